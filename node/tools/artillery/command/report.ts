// Builds Artillery's report of a run: the printed text, and the JSON of `--output` with its ten-second periods.

import type { Companion, RunSource } from "../../../cli/follow/follow.ts";
import { printable } from "../../../common/printable.ts";
import type { Summary } from "../../../core/summary-type.ts";
import type { ArtilleryTotals } from "../../../metrics/series/artillery.ts";
import { trendValueOf } from "../../../metrics/series/trend.ts";
import { differenceOf, type SketchData } from "../../../metrics/sketch.ts";
import { endpointPrefix } from "../plan/names.ts";
import { mapOf } from "../plan/values.ts";
import type { Result } from "../runtime/conditions.ts";
import { apdexOf, type Period, PERIOD_MS, periodOf } from "../runtime/period.ts";
import type { TestFile } from "./totals.ts";

/** How long to wait after a period ends before reading its totals, because agents report only once a second. */
const REPORT_LAG_MS = 500;
const LINE_WIDTH = 79;
const RANKS = [
  [0.94, "excellent"],
  [0.85, "good"],
  [0.7, "fair"],
  [0.49, "poor"],
  [0, "unacceptable"],
] as const;

/** Collects the report's `intermediate` periods. Each holds the increase in the totals since the previous period. */
export class Periods {
  readonly #totalsOf: (summary: Summary) => ArtilleryTotals;
  readonly #periods: Period[] = [];
  #before: ArtilleryTotals = { counters: {}, rates: {}, histograms: {} };
  #fromMs = 0;
  #isOver = false;

  constructor(totalsOf: (summary: Summary) => ArtilleryTotals) {
    this.#totalsOf = totalsOf;
  }

  follow(source: RunSource): Companion {
    let timer: NodeJS.Timeout;
    const schedule = (): void => {
      const endMs = Math.ceil((Date.now() + 1) / PERIOD_MS) * PERIOD_MS;
      timer = setTimeout(
        async () => {
          // Ignore errors, because the command reports unresponsive agents elsewhere. The metrics of a skipped period
          // are counted in the next period.
          const summary = await source.summary().catch(() => null);
          if (this.#isOver) return;
          if (summary?.state === "running") this.#add(summary, endMs - 1);
          schedule();
        },
        endMs + REPORT_LAG_MS - Date.now(),
      );
    };
    schedule();
    return {
      end: () => {
        this.#isOver = true;
        clearTimeout(timer);
      },
    };
  }

  end(summary: Summary): readonly Period[] {
    this.#add(summary, Math.max(this.#fromMs, summary.endedAt === null ? Date.now() : Date.parse(summary.endedAt)));
    return this.#periods;
  }

  #add(summary: Summary, toMs: number): void {
    const [now, before] = [this.#totalsOf(summary), this.#before];
    const added = (kind: "counters" | "rates"): Record<string, number> => {
      const entries = Object.entries(now[kind]).map(
        ([name, count]) => [name, count - (before[kind][name] ?? 0)] as const,
      );
      return Object.fromEntries(entries.filter(([name, count]) => count !== 0 || before[kind][name] === undefined));
    };
    const histograms = Object.entries(now.histograms).map(([name, all]) => [name, since(all, before.histograms[name])]);
    const totals = { counters: added("counters"), rates: added("rates"), histograms: Object.fromEntries(histograms) };
    if (Object.keys(totals.counters).length === 0) return;
    const startMs = summary.startedAt === null ? toMs : Date.parse(summary.startedAt);
    const period = periodOf(totals, Math.min(toMs, Math.max(this.#fromMs, startMs)), toMs);
    this.#periods.push({ ...period, period: String(period.period) });
    this.#before = now;
    this.#fromMs = toMs + 1;
  }
}

/**
 * Subtracts histogram `earlier` from `later`. If the min or max is the same in both, the result's min or max is
 * estimated from the buckets that remain.
 */
function since(later: SketchData, earlier: SketchData | undefined): SketchData {
  if (earlier === undefined) return later;
  const { index, count } = differenceOf(later, earlier);
  const valueOf = (bucket = 0): number => Math.min(later.max, Math.max(later.min, trendValueOf(bucket)));
  return {
    index,
    count,
    sum: later.sum - earlier.sum,
    min: later.min < earlier.min ? later.min : valueOf(index[0]),
    max: later.max > earlier.max ? later.max : valueOf(index.at(-1)),
  };
}

/** Returns the report in the form that Artillery prints. Endpoints are listed only if the file asks for them. */
export function reportText(aggregate: Period, results: readonly Result[], { values }: TestFile): string {
  const plugins = mapOf(mapOf(values["config"])["plugins"]);
  const silent = Object.keys(plugins).filter((name) => mapOf(plugins[name])["suppressOutput"]);
  const hidden = [
    ...silent.map((name) => `plugins.${name}`),
    ...(plugins["metrics-by-endpoint"] ? [] : [endpointPrefix({})]),
  ];
  const line = (name: string, value: number | string): string =>
    `${`${printable(name)}: `.padEnd(LINE_WIDTH, ".")} ${value}\n`;
  const { counters, rates, summaries } = aggregate;
  const entries = [
    ...Object.entries(counters).map(([name, count]) => [name, line(name, count)] as const),
    ...Object.entries(rates).map(([name, rate]) => [name, line(name, `${rate}/sec`)] as const),
    ...Object.entries(summaries).map(([name, all]) => {
      const lines = (["min", "max", "mean", "median", "p95", "p99"] as const).map((key) => line(`  ${key}`, all[key]));
      return [name, `${printable(name)}:\n${lines.join("")}`] as const;
    }),
  ].filter(([name]) => !hidden.some((prefix) => name.startsWith(prefix)));
  const metrics = entries.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, text]) => text);
  const score = apdexOf(aggregate);
  const checks = results.map(
    ({ text, isMet, isStrict }) =>
      `${isMet ? "ok" : "fail"}: ${printable(text)}${isMet || isStrict ? "" : " (optional)"}\n`,
  );
  return [
    `\nSummary report\n\n${metrics.join("")}`,
    ...(Number.isNaN(score) ? [] : [`Apdex score: ${score} (${RANKS.find(([least]) => score >= least)![1]})\n`]),
    ...(checks.length === 0 ? [] : [`Checks:\n${checks.join("")}`]),
    "",
  ].join("\n");
}
