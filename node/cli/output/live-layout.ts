// Lays out the live figures and the busiest endpoints in the room that a terminal has below the progress bars.

import { styleText } from "node:util";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { padded, widthOf, wrapped } from "../../summary/columns.ts";
import { duration, percent } from "../../summary/format.ts";
import { nounOf } from "../../summary/metrics.ts";
import { endpointsOf, rowName } from "../../summary/selection.ts";
import { type Figure, liveName } from "./live-figures.ts";

export interface Room {
  readonly columns: number;
  readonly rows: number;
}

const MAX_ENDPOINTS = 5;
/** The figures of an endpoint take this many columns each. */
const CELL_COLUMNS = 11;
const MAX_NAME_COLUMNS = 60;

/** Wraps each row of figures. If the terminal is too low for that, the longest rows lose their last lines. */
export function figureLines(rows: readonly (readonly Figure[])[], room: Room, hasColour: boolean): string[] {
  const all = rows.map((row) => linesOf(row, room.columns - " …".length, hasColour));
  for (let excess = all.flat().length - Math.max(room.rows, all.length); excess > 0; excess--) {
    const longest = all.reduce((a, b) => (b.length >= a.length ? b : a));
    longest.pop();
    longest.push(`${longest.pop()} …`);
  }
  return all.flat();
}

/** A figure is split only if it is longer than a line. */
function linesOf(row: readonly Figure[], columns: number, hasColour: boolean): string[] {
  const lines: string[] = [];
  for (const [i, { text, tone }] of row.entries()) {
    const painted = (part: string): string =>
      hasColour && tone !== "plain"
        ? styleText(tone === "bad" ? "red" : "yellow", part, { validateStream: false })
        : part;
    const whole = printable(text) + (i < row.length - 1 ? "," : "");
    if (i > 0 && widthOf(`${lines.at(-1)} ${whole}`) <= columns) lines.push(`${lines.pop()} ${painted(whole)}`);
    else
      for (const part of wrapped(whole, columns - 4, 0))
        lines.push((lines.length === 0 ? "  " : "    ") + painted(part));
  }
  return lines;
}

/** Returns a table with the totals so far. The figures above it already describe a single endpoint. */
export function endpointLines(summary: Summary, room: Room): string[] {
  const all = Object.entries(endpointsOf(summary)).filter(([, { requests }]) => requests > 0);
  const head = ["busiest so far", `${nounOf(summary)}s`, "failed", "p95"];
  const columns = Math.min(MAX_NAME_COLUMNS, room.columns - 2 - 3 * CELL_COLUMNS);
  const count = Math.min(MAX_ENDPOINTS, room.rows - 2, all.length);
  if (count < 2 || columns < head[0]!.length) return [];
  const rows = all
    .sort(([, a], [, b]) => b.requests - a.requests)
    .slice(0, count)
    .map(([name, { requests, failed, duration: took }]) => [
      liveName(rowName(name, summary), columns),
      String(requests),
      failed === 0 ? "-" : percent(failed / requests),
      took.count === 0 ? "-" : duration(took["p(95)"]),
    ]);
  const width = Math.max(...[head, ...rows].map(([name]) => widthOf(name!)));
  const lineOf = ([name, ...cells]: string[]): string =>
    `  ${padded(name!, width)}${cells.map((cell) => cell.padStart(CELL_COLUMNS)).join("")}`;
  return ["", ...[head, ...rows].map(lineOf)];
}
