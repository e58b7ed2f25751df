// Converts sketches to classic histograms with a few cumulative buckets. These are used on /metrics and for receivers
// that do not support native histograms.

import { BOUNDS, sketchCount, type SketchData } from "../sketch.ts";

/** The upper bounds of the buckets in seconds range from a fast cache hit to a timeout. A +Inf bucket follows them. */
export const CLASSIC_BOUNDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5] as const;

/** A classic histogram has one series per bound, plus the +Inf bucket, the sum and the count. */
export const CLASSIC_SERIES = CLASSIC_BOUNDS.length + 3;

/** Returns the series of a classic histogram, each with its name suffix and its `le` label. The sum is in seconds. */
export function classicHistogram(
  sketch: SketchData,
): { suffix: "_bucket" | "_sum" | "_count"; le: string | null; value: number }[] {
  const count = sketchCount(sketch);
  let next = 0;
  let below = 0;
  const buckets = CLASSIC_BOUNDS.map((bound) => {
    // A sketch bucket that straddles a bound counts as above it, which shifts the bound by at most 1.1 %.
    while (next < sketch.index.length && BOUNDS[sketch.index[next]!]! <= bound * 1000) below += sketch.count[next++]!;
    return { suffix: "_bucket" as const, le: Number.isInteger(bound) ? `${bound}.0` : String(bound), value: below };
  });
  return [
    ...buckets,
    { suffix: "_bucket", le: "+Inf", value: count },
    { suffix: "_sum", le: null, value: sketch.sum / 1000 },
    { suffix: "_count", le: null, value: count },
  ];
}
