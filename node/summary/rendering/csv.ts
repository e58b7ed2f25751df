// Writes a summary as CSV (RFC 4180) for spreadsheets: its steps, its points over time, or its failures.

import { withoutFormula } from "../../common/csv-formula.ts";
import { printable } from "../../common/printable.ts";
import type { SeriesPoint, Summary, Trend } from "../../core/summary-type.ts";
import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import { briefFacts, commonText } from "../examples.ts";
import { durationsOfRun, protocolOf, trendOf } from "../metrics.ts";
import { queriedAt, queryNamesIn } from "../queried.ts";
import { measuredSeconds } from "../warm-up.ts";

type Cell = string | number | undefined;

const STATISTICS = ["avg", "min", "med", "max", "p(90)", "p(95)", "p(99)", "p(99.9)"] as const;

/** Returns one row for each step, and a last one named "Aggregated" for the whole run. */
export function csv(summary: Summary): string {
  const { requests, steps } = summary;
  const seconds = measuredSeconds(summary);
  const rateOf = (count: number): number => (seconds === 0 ? 0 : Math.round((count / seconds) * 1000) / 1000);
  const figures = (count: number, failed: number, duration: Trend | undefined, latency: Trend | undefined): Cell[] => [
    count,
    failed,
    rateOf(count),
    rateOf(failed),
    ...STATISTICS.map((one) => (duration?.count ? duration[one] : undefined)),
    latency?.count ? latency["p(99)"] : undefined,
  ];
  const [duration, latency] = [durationsOfRun(summary), trendOf(summary, "http_req_latency")];
  return linesOf([
    [
      "Protocol",
      "Name",
      "Requests",
      "Failures",
      "Requests/s",
      "Failures/s",
      ...STATISTICS.map((one) => `${one} ms`),
      "latency p(99) ms",
    ],
    ...Object.entries(steps).map(([name, step]) => [
      protocolOf(step),
      name,
      ...figures(step.requests, step.failed, step.duration, step.latency),
    ]),
    ["", "Aggregated", ...figures(requests.total, requests.failed, duration ?? undefined, latency ?? undefined)],
  ]);
}

const SERIES_COLUMNS: readonly (readonly [string, Exclude<keyof SeriesPoint, "queried">])[] = [
  ["Seconds", "t"],
  ["Planned iterations/s", "target"],
  ["Iterations/s", "started"],
  ["Requests/s", "requests"],
  ["Failures/s", "failed"],
  ["VUs", "vus"],
  ["med ms", "p50"],
  ["p(95) ms", "p95"],
  ["p(99) ms", "p99"],
  ["Agents", "agents"],
  ["Generator", "generator"],
  ["Target CPU %", "targetCpu"],
  ["Target memory bytes", "targetMemory"],
];

export function seriesCsv({ series }: Summary): string {
  const names = queryNamesIn(series);
  const rows = series.map((point) => [
    ...SERIES_COLUMNS.map(([, field]) => point[field]),
    ...names.map((name) => queriedAt(point, name)),
  ]);
  return linesOf([[...SERIES_COLUMNS.map(([title]) => title), ...names.map((name) => TARGET_PREFIX + name)], ...rows]);
}

export function failuresCsv({ failures = [] }: Summary): string {
  return linesOf([
    ["Name", "Kind", "Status", "Reason", "Count", "Sample", "First", "Last", "In common", "First example"],
    ...failures.map((failure) => {
      const { name, kind, status, reason, count, sample, firstAt, lastAt, examples: [first] = [] } = failure;
      const example = first && briefFacts(first, {}).join(", ");
      return [name, kind, status, reason, count, sample, firstAt, lastAt, commonText(failure) ?? "", example];
    }),
  ]);
}

function linesOf(rows: readonly (readonly Cell[])[]): string {
  return rows.map((cells) => `${cells.map(fieldOf).join(",")}\r\n`).join("");
}

function fieldOf(cell: Cell): string {
  if (typeof cell !== "string") return String(cell ?? "");
  const text = withoutFormula(cell.replace(/[^\t]+/g, printable));
  return /[",;\t]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
