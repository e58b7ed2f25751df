// Chooses the steps, checks and failures that matter most, when a summary has more than a person can read.

import type { Failure, Summary, ThresholdResult } from "../core/summary-type.ts";
import { OTHER } from "../metrics/series/series.ts";

export interface Selection<T> {
  readonly shown: readonly T[];
  readonly leftOut: number;
}

/**
 * Keeps `limit` entries, in their given order. Each function in `scores` ranks the entries, ignoring those that score
 * 0, and the rankings take turns to pick their best entry. Any remaining places go to the first entries.
 * A single entry beyond the limit is kept too, because the line that counts it would take as much room.
 */
export function select<T>(all: readonly T[], limit: number, ...scores: ((entry: T) => number)[]): Selection<T> {
  if (all.length <= limit + 1) return { shown: all, leftOut: 0 };
  const rankings = scores.map((score) => all.filter((each) => score(each) > 0).sort((a, b) => score(b) - score(a)));
  const turns = Array.from({ length: limit }, (_, rank) => rankings.flatMap((each) => each.slice(rank, rank + 1)));
  const chosen = new Set([...new Set([...turns.flat(), ...all.slice(0, limit)])].slice(0, limit));
  return { shown: all.filter((each) => chosen.has(each)), leftOut: all.length - limit };
}

/** Returns the first lines, and one that counts the others. `noun` is in the singular. */
export function firstLines(all: readonly string[], limit: number, noun: string): string[] {
  const { shown, leftOut } = select(all, limit);
  return leftOut === 0 ? [...shown] : [...shown, `and ${leftOut} more ${noun}s`];
}

/** Puts the thresholds that fail the run first, and then those that only warn. */
export function byGravity(thresholds: readonly ThresholdResult[]): ThresholdResult[] {
  const rank = ({ ok, level }: ThresholdResult): number => (ok ? 2 : Number(level === "warn"));
  return thresholds.toSorted((a, b) => rank(a) - rank(b));
}

export type NamedStep = [name: string, step: Summary["steps"][string]];

const ROWS = new WeakMap<Summary["steps"], Summary["steps"]>();

/** Returns the rows that every output and the gate go by. An endpoint with several methods has one for each. */
export function endpointsOf({ steps, endpoints = steps }: Pick<Summary, "steps" | "endpoints">): Summary["steps"] {
  const split = ([name, step]: NamedStep): NamedStep[] =>
    step.methods ? Object.entries(step.methods).map(([method, own]) => [`${method} ${name}`, own]) : [[name, step]];
  if (!ROWS.has(endpoints)) ROWS.set(endpoints, Object.fromEntries(Object.entries(endpoints).flatMap(split)));
  return ROWS.get(endpoints)!;
}

/** Leaves the origin out of the URLs in a name if the run has only that one, which every report names as its target. */
export function rowName(name: string, { targets = [] }: Pick<Summary, "targets">): string {
  if (targets.length !== 1) return name;
  const words = name.split(" ");
  return words.map((word) => (word.startsWith(`${targets[0]}/`) ? word.slice(targets[0]!.length) : word)).join(" ");
}

/** Selects the steps that failed most, the slowest and the busiest. */
export function selectSteps(summary: Summary, limit: number): Selection<NamedStep> {
  return select(
    Object.entries(endpointsOf(summary)),
    limit,
    ([, step]) => step.failed,
    ([, step]) => step.duration["p(95)"],
    ([, step]) => step.requests,
  );
}

/** Selects the checks that failed most, and then those that ran most. */
export function selectChecks({ checks }: Summary, limit: number): Selection<[string, Summary["checks"][string]]> {
  return select(Object.entries(checks), limit, ([, { passes, fails }]) => fails + passes / (passes + 1));
}

/** Selects the most frequent failures, but first one of each cause, so that a common cause cannot hide a rare one. */
export function selectFailures({ failures = [] }: Summary, limit: number): Selection<Failure> {
  // Sort the entry for "other reasons" last, because it can be the largest but explains nothing.
  const isRest = ({ reason }: Failure): number => Number(reason === OTHER);
  const sorted = failures.toSorted((a, b) => isRest(a) - isRest(b) || b.count - a.count);
  const causes = Map.groupBy(sorted, ({ kind, status }) => `${kind} ${status}`);
  const firsts = new Set([...causes.values()].map(([first]) => first));
  return select(sorted, limit, (failure) => (firsts.has(failure) ? failure.count : 0));
}

export function selectCaptures({ failedCaptures = {} }: Summary, limit: number): Selection<[string, number]> {
  return select(Object.entries(failedCaptures), limit, ([, count]) => count);
}

/** Says how many entries were left out and how to see them. `noun` is in the singular. */
export function leftOutText(count: number, noun: string): string {
  return `… and ${count} more ${noun}s; --all-steps lists everything`;
}
