// Provides the building blocks of the text summary: colours, and the lines of metrics in k6's layout.

import { styleText } from "node:util";
import type { Metric, Trend } from "../../core/summary-type.ts";
import { clipped, MAX_COLUMNS, packed, padded, widthOf } from "../columns.ts";
import { percent } from "../format.ts";
import { baseName, figuresOf, isTrend, trendValue } from "../metrics.ts";
import { leftOutText, select, type Selection } from "../selection.ts";

/** Metric names are padded with dots to this width. */
const NAME_WIDTH = 30;
/** A list shows this many entries, which is about half a screen. */
const MAX_ENTRIES = 20;
/** The compact summary fits a terminal of the usual width, and has shorter lists. */
const COMPACT = { columns: 80, entries: 10 };
/** A longer name is shortened, so that it takes at most two lines. */
const MAX_NAME_COLUMNS = 160;

/** The statistics of a trend take two lines, because one would be wider than the summary. */
const STATISTICS = [
  ["avg", "min", "med", "max"],
  ["p(90)", "p(95)", "p(99)"],
] as const;

export interface Style {
  good(text: string): string;
  warn(text: string): string;
  bad(text: string): string;
  strong(text: string): string;
  faint(text: string): string;
  /** Shortens a long name, unless everything is to be listed. */
  name(text: string): string;
  /** A list shows at most this many entries. */
  readonly limit: number;
  /** No line is wider than this. */
  readonly columns: number;
  /** If set, this formats a trend's statistics instead of the default columns. */
  readonly trendCells?: ((selector: string, trend: Trend) => string[]) | undefined;
  /** The command that shows the run's examples in full, if one can. */
  readonly failuresCommand?: string | undefined;
}

export function styleOf(colour: boolean, listsAll: boolean, isCompact: boolean): Style {
  const styled = (format: Parameters<typeof styleText>[0]) => (text: string) =>
    colour ? styleText(format, text, { validateStream: false }) : text;
  return {
    good: styled("green"),
    warn: styled("yellow"),
    bad: styled("red"),
    strong: styled("bold"),
    faint: styled("dim"),
    name: (text) => (listsAll ? text : clipped(text, MAX_NAME_COLUMNS)),
    limit: listsAll ? Number.POSITIVE_INFINITY : isCompact ? COMPACT.entries : MAX_ENTRIES,
    columns: isCompact ? COMPACT.columns : MAX_COLUMNS,
  };
}

export function leftOutLines({ leftOut }: Selection<unknown>, noun: string, style: Style): string[] {
  return leftOut === 0 ? [] : [`    ${style.faint(leftOutText(leftOut, noun))}`];
}

/** Returns the lines of a name and its figures. A long name gets a line of its own, so that the figures stay aligned. */
export function line(name: string, ...figures: readonly string[]): string[] {
  if (widthOf(name) <= NAME_WIDTH) return packed(`    ${padded(name, NAME_WIDTH, ".")}: `, figures);
  return [`    ${name}`, ...packed(`    ${"  ".padEnd(NAME_WIDTH, ".")}: `, figures)];
}

export type NamedMetric = readonly [selector: string, metric: Metric];

/**
 * Returns the lines for metrics of any type. As in k6, a submetric (a selection by tags) is indented below its metric.
 * `parent` names the metric on the line above these lines.
 */
export function metricLines(metrics: readonly NamedMetric[], style: Style, parent = ""): string[] {
  const measured = metrics.filter(([, metric]) => !isTrend(metric) || metric.count > 0);
  const grouped = [...Map.groupBy(measured, ([name]) => baseName(name)).values()].flatMap((group) =>
    group.toSorted(([a], [b]) => Number(a.includes("{")) - Number(b.includes("{"))),
  );
  const selection = select(grouped, 2 * style.limit, ([name]) => Number(!name.includes("{")));
  const cells = selection.shown.map(([name, metric]) => (isTrend(metric) ? trendCells(name, metric) : []));
  const widths = STATISTICS[0].map((_, i) => Math.max(0, ...cells.flat().map((row) => row[i]?.length ?? 0)));
  const lines = selection.shown.flatMap(([selector, metric], i) => {
    const base = baseName(selector);
    const tags = selector.slice(base.length).trim().slice(1, -1);
    const name = style.name(tags !== "" && base === parent ? `  { ${tags} }` : selector);
    if (tags === "" || base !== parent) parent = tags === "" ? base : "";
    if (!isTrend(metric)) return line(name, ...figuresOf(selector, metric));
    if (style.trendCells !== undefined) return line(name, ...style.trendCells(selector, metric));
    const [first, second] = cells[i]!.map((row) => row.map((cell, at) => cell.padEnd(widths[at]!)).join(" "));
    return [...line(name, first!.trimEnd()), `${" ".repeat(NAME_WIDTH + 6)}${second!.trimEnd()}`];
  });
  return [...lines, ...leftOutLines(selection, "metric", style)];
}

function trendCells(selector: string, trend: Trend): string[][] {
  return STATISTICS.map((row) => row.map((name) => `${name}=${trendValue(selector, trend, name)}`));
}

export function shareOf(part: number, whole: number): string {
  return `${percent(whole === 0 ? 0 : part / whole)}   ${part} out of ${whole}`;
}
