// Computes what is left of a scenario's totals and of the time series after the warm-up.

import { DROP_REASONS, type Interval, intervalMs, PHASES, type ScenarioTotals } from "../../metrics/results.ts";
import type { Series } from "../../metrics/series/series.ts";
import { TREND_BUCKET_OF_ONE, trendSketch } from "../../metrics/series/trend.ts";
import { afterWarmUp, DROPPED_IN_WARM_UP } from "../../metrics/series/warm-up.ts";
import { BUCKETS, EMPTY_SKETCH, PROMETHEUS_OFFSET, sketchCount, type SketchData } from "../../metrics/sketch.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import type { Plan } from "../../plan/types.ts";
import { Readings } from "./readings.ts";

/** Returns a function that gives a scenario's totals as thresholds and tables see them. The ledger keeps the whole. */
export function totalsAfterWarmUp(
  series: readonly Series[],
): (totals: ScenarioTotals, index: number) => ScenarioTotals {
  const readings = new Readings(series.filter(({ value }) => value.type === "trend" || value.type === "counter"));
  return (totals, index) => {
    const scenario = String(index);
    const sketchOf = (metric: string): SketchData => {
      const reading = readings.read(afterWarmUp(metric), { scenario });
      return reading?.type === "trend" ? withLatencyBuckets(reading.sketch) : EMPTY_SKETCH;
    };
    const dropped = DROP_REASONS.map((reason, i) => {
      const early = readings.read(DROPPED_IN_WARM_UP, { scenario, reason });
      // The series are read after the totals, so they can be ahead while the run is running.
      return Math.max(0, (totals.dropped[i] ?? 0) - (early?.type === "counter" ? early.sum : 0));
    });
    const iterationDuration = sketchOf("iteration_duration");
    const [completed, pacing, phases] = [sketchCount(iterationDuration), sketchOf("pacing"), PHASES.map(sketchOf)];
    return { ...totals, completed, dropped, iterationDuration, pacing, phases };
  };
}

/** Returns the intervals that end after the warm-up. */
export function intervalsAfterWarmUp(plan: Plan, intervals: readonly Interval[]): readonly Interval[] {
  if (plan.warmUpMs === undefined) return intervals;
  const first = Math.floor(plan.warmUpMs / intervalMs(maxDurationMs(plan)));
  const at = intervals.findIndex(({ index }) => index >= first);
  return intervals.slice(at < 0 ? intervals.length : at);
}

/** Both kinds of histogram have the same bounds, but a trend's range is wider. */
function withLatencyBuckets({ index, count, sum, min, max }: SketchData): SketchData {
  const bucketOf = (i: number): number =>
    Math.min(BUCKETS - 1, Math.max(0, i - TREND_BUCKET_OF_ONE - PROMETHEUS_OFFSET));
  return trendSketch(
    index.map((bucket, i) => [bucketOf(bucket), count[i]!]),
    sum,
    min,
    max,
  );
}
