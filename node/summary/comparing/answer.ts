// Defines what a comparison of two runs or two searches shows. The terminal, Markdown, the page and the console draw it.

import type { MovedSeries } from "../../core/summary-type.ts";
import type { Tone } from "../change-view.ts";
import type { ChartProps } from "../chart.ts";

export type Pair<T> = readonly [before: T, after: T];

export interface Side {
  readonly role: "before" | "after";
  readonly name: string;
  readonly facts: string;
  readonly warnings: readonly string[];
}

/** The first cell of a row is the user's text. `tone` is that of the last cell. */
export interface ComparisonTable {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly { readonly cells: readonly string[]; readonly tone: Tone }[];
}

export interface Answer {
  readonly tone: Tone | "warn";
  /** Says which is better. */
  readonly verdict: string;
  /** Says by how much. */
  readonly evidence: string;
}

export interface Comparison {
  readonly title: string;
  readonly answer: Answer;
  /** What makes the two hard to compare. */
  readonly caveats: readonly string[];
  readonly sides: readonly Side[];
  readonly charts: readonly ChartProps[];
  readonly tables: readonly ComparisonTable[];
  /** The figures that `tables` leaves out. Only pages have room for them. */
  readonly details?: ComparisonTable;
  /** One line that counts what the tables leave out, or an empty text. */
  readonly leftOut: string;
  readonly moved: readonly MovedSeries[];
}

export const ROLES = ["before", "after"] as const;
export const COLOURS = ["amber", "blue"] as const;

/** A comparison lists this many endpoints, those that changed most. */
export const MAX_ENDPOINTS = 3;

export const answerText = ({ verdict, evidence }: Answer): string => `${verdict}: ${evidence}.`;

/** Returns what the charts call the two. */
export const legendOf = (names: Pair<string>): Pair<string> => (names[0] === names[1] ? ROLES : names);

export function titleOf([before, after]: Pair<string>): string {
  return before === after ? `${after}, before and after` : `${after} against ${before}`;
}

/** `relation` is a phrase such as `better than`. */
export function verdictOf([before, after]: Pair<string>, relation: string): string {
  if (before !== after) return `"${after}" is ${relation} "${before}"`;
  return `${relation[0]!.toUpperCase()}${relation.slice(1)} before`;
}

export function endpointsTitle(count: number): string {
  return count === 1 ? "The endpoint that changed most" : `The ${count} endpoints that changed most`;
}
