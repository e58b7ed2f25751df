// Computes the figures of Artillery's report from a run's totals.

import type { ArtilleryTotals } from "../../../metrics/series/artillery.ts";
import { trendQuantile } from "../../../metrics/series/trend.ts";
import { sketchCount, type SketchData } from "../../../metrics/sketch.ts";

export const PERIOD_MS = 10_000;
const QUANTILES = { p50: 0.5, median: 0.5, p75: 0.75, p90: 0.9, p95: 0.95, p99: 0.99, p999: 0.999 };

export type Statistics = Record<"min" | "max" | "count" | "mean" | keyof typeof QUANTILES, number>;

/** The metrics of the whole run, or of one period of it. Times are in milliseconds since the epoch. */
export interface Period {
  readonly counters: Readonly<Record<string, number>>;
  readonly rates: Readonly<Record<string, number>>;
  readonly summaries: Readonly<Record<string, Statistics>>;
  readonly histograms: Readonly<Record<string, Statistics>>;
  readonly firstMetricAt: number;
  readonly lastMetricAt: number;
  /** The start time of the period. In the report's `intermediate` list, Artillery writes this number as a string. */
  readonly period: number | string;
}

export function periodOf({ counters, rates, histograms }: ArtilleryTotals, fromMs: number, toMs: number): Period {
  const seconds = Math.max(1, (toMs - fromMs) / 1000);
  const filled = Object.entries(histograms).filter(([, sketch]) => sketchCount(sketch) > 0);
  const summaries = Object.fromEntries(filled.map(([name, sketch]) => [name, statisticsOf(sketch)]));
  const times = { firstCounterAt: fromMs, firstHistogramAt: fromMs, lastCounterAt: toMs, lastHistogramAt: toMs };
  return {
    counters,
    rates: Object.fromEntries(Object.entries(rates).map(([name, count]) => [name, Math.round(count / seconds)])),
    ...times,
    firstMetricAt: fromMs,
    lastMetricAt: toMs,
    period: toMs - (toMs % PERIOD_MS),
    summaries,
    histograms: summaries,
  };
}

function statisticsOf(sketch: SketchData): Statistics {
  const round = (value: number): number => Math.round(value * 10) / 10;
  const count = sketchCount(sketch);
  const quantiles = Object.entries(QUANTILES).map(([name, q]) => [name, round(trendQuantile(sketch, q))]);
  return {
    min: round(sketch.min),
    max: round(sketch.max),
    count,
    mean: round(sketch.sum / count),
    ...Object.fromEntries(quantiles),
  };
}

/** Returns the score of the apdex plugin, or NaN if the plugin is not in use. */
export function apdexOf({ counters }: Period): number {
  const [satisfied = 0, tolerated = 0, frustrated = 0] = ["satisfied", "tolerated", "frustrated"].map(
    (name) => counters[`apdex.${name}`],
  );
  return (satisfied + tolerated / 2) / (satisfied + tolerated + frustrated);
}
