// Converts sketches to classic histograms with a few cumulative buckets. These are used on /metrics and for receivers
// that do not support native histograms.

import { trendBucketOf } from "../series/trend.ts";
import { BOUNDS, sketchCount, type SketchData } from "../sketch.ts";

/** The upper bounds of the buckets in seconds range from a fast cache hit to a timeout. A +Inf bucket follows them. */
export const CLASSIC_BOUNDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5, 10, 30, 60] as const;

/**
 * Custom trends have no known unit, so these bounds suit counts, sizes and milliseconds alike. The list must be as long
 * as `CLASSIC_BOUNDS`.
 */
const TREND_BOUNDS = [0, 1, 5, 10, 50, 100, 500, 1000, 2500, 5000, 10_000, 30_000, 60_000, 100_000] as const;

/** A classic histogram has one series per bound, plus the +Inf bucket, the sum and the count. */
export const CLASSIC_SERIES = CLASSIC_BOUNDS.length + 3;

/** Returns the series of a classic histogram, each with its name suffix and its `le` label. Latencies are in seconds. */
export function classicHistogram(
  sketch: SketchData,
  isTrend = false,
): { suffix: "_bucket" | "_sum" | "_count"; le: string | null; value: number }[] {
  const count = sketchCount(sketch);
  const { index, count: counts } = sketch;
  let next = 0;
  let below = 0;
  // One of our fine buckets may straddle a bound, which causes an error of at most 1.1 %. For latencies, that bucket
  // counts as above the bound. For custom trends it counts as below, because their values often equal the bound
  // exactly.
  const isBelow = (bucket: number, bound: number): boolean =>
    isTrend ? bucket <= trendBucketOf(bound) : BOUNDS[bucket]! <= bound * 1000;
  const buckets = (isTrend ? TREND_BOUNDS : CLASSIC_BOUNDS).map((bound) => {
    while (next < index.length && isBelow(index[next]!, bound)) below += counts[next++]!;
    return { suffix: "_bucket" as const, le: Number.isInteger(bound) ? `${bound}.0` : String(bound), value: below };
  });
  return [
    ...buckets,
    { suffix: "_bucket", le: "+Inf", value: count },
    { suffix: "_sum", le: null, value: sketch.sum / (isTrend ? 1 : 1000) },
    { suffix: "_count", le: null, value: count },
  ];
}
