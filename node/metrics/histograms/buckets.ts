// Converts our histograms (sketches) of latencies and custom trends to buckets for native and exponential histograms.

import { TREND_BUCKET_OF_ONE } from "../series/trend.ts";
import { PROMETHEUS_OFFSET, sketchCount, type SketchData } from "../sketch.ts";

/** Our histograms have 2^6 buckets per doubling, which is Prometheus's schema 6. No finer schema can be exported. */
export const FINEST = 6;

/** The buckets of one sign, in ascending order. `count[i]` values fall in the bucket that ends at 2^(index[i] / 64). */
export interface Side {
  readonly index: readonly number[];
  readonly count: readonly number[];
}

export interface Buckets {
  readonly positive: Side;
  readonly negative: Side;
  /** Values whose magnitude is at most `zeroThreshold` are counted in `zeroCount`. */
  readonly zeroThreshold: number;
  readonly zeroCount: number;
  readonly count: number;
  readonly sum: number;
  readonly min: number;
  readonly max: number;
}

/**
 * Adding this to a bucket index converts milliseconds to seconds. A factor of 1000 is 637.81 buckets at 64 buckets per
 * doubling, so rounding to 638 is off by a fifth of a bucket's width, or 0.2 % of a value.
 */
const TO_SECONDS = -638;

/** Latencies up to this many seconds (1 µs) count as zero. A power of two is a bucket bound in all Prometheus schemas >= 0. */
const ZERO_THRESHOLD = 2 ** -20;

/** Converts a histogram to export buckets. Latencies are converted to seconds, while a custom trend keeps its unit. */
export function bucketsOf(sketch: SketchData, isTrend: boolean): Buckets {
  const offset = isTrend ? -TREND_BUCKET_OF_ONE : PROMETHEUS_OFFSET + TO_SECONDS;
  const unit = isTrend ? 1 : 1000;
  const positive = { index: [] as number[], count: [] as number[] };
  const negative = { index: [] as number[], count: [] as number[] };
  // Bucket 0 holds a trend's zeros, and the latencies below one microsecond.
  let zeroCount = 0;
  const { index, count } = sketch;
  index.forEach((bucket, i) => {
    if (bucket === 0) return void (zeroCount = count[i]!);
    const side = bucket > 0 ? positive : negative;
    side.index.push(Math.abs(bucket) + offset);
    side.count.push(count[i]!);
  });
  return {
    positive,
    negative: { index: negative.index.reverse(), count: negative.count.reverse() },
    zeroThreshold: isTrend ? 0 : ZERO_THRESHOLD,
    zeroCount,
    count: sketchCount(sketch),
    sum: sketch.sum / unit,
    min: sketch.min / unit,
    max: sketch.max / unit,
  };
}
