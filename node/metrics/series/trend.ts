// Maps any finite value to a bucket of a trend's sketch, and reads quantiles back.
//
// Bucket 0 holds zero. Bucket i > 0 holds the values in (2^((i - 1 - ONE) / 64), 2^((i - ONE) / 64)], and bucket -i
// holds their negatives, so buckets ascend with their values. The bounds are those of the latency sketch.

import { BOUNDS, bucketOf, EMPTY_SKETCH, positionOfQuantile, PROMETHEUS_OFFSET, type SketchData } from "../sketch.ts";
import { finite } from "./exact-sum.ts";

const PER_OCTAVE = 64;

/** The bucket whose upper bound is 1. Subtracting this from a positive bucket gives its Prometheus index at schema 6. */
export const TREND_BUCKET_OF_ONE = 1074 * PER_OCTAVE + 1;

/** A trend's bucket indexes range from `-MAX_TREND_BUCKET` to `MAX_TREND_BUCKET`. */
export const MAX_TREND_BUCKET = TREND_BUCKET_OF_ONE + 1024 * PER_OCTAVE;

const MIN_NORMAL = 2 ** -1022;
const view = new DataView(new ArrayBuffer(8));

/** Returns the bucket of a finite value. It allocates nothing. */
export function trendBucketOf(value: number): number {
  if (value === 0) return 0;
  const magnitude = Math.abs(value);
  // A subnormal number has no exponent of its own, so it is scaled up first.
  const shift = magnitude < MIN_NORMAL ? 64 : 0;
  view.setFloat64(0, shift === 0 ? magnitude : magnitude * 2 ** 64);
  const high = view.getUint16(0);
  const octave = (high >>> 4) - 1023 - shift;
  // Replace the exponent to scale the value into [1, 2), so that the lookup table of `bucketOf` can be reused.
  view.setUint16(0, (high & 0xf) | 0x3ff0);
  const bucket = TREND_BUCKET_OF_ONE + octave * PER_OCTAVE + bucketOf(view.getFloat64(0)) + PROMETHEUS_OFFSET;
  return value < 0 ? -bucket : bucket;
}

/** Builds a trend's sketch from pairs of bucket and count, which may come in any order and may repeat a bucket. */
export function trendSketch(
  buckets: Iterable<readonly [bucket: number, count: number]>,
  sum: number,
  min: number,
  max: number,
): SketchData {
  const index: number[] = [];
  const count: number[] = [];
  for (const [bucket, times] of [...buckets].sort((a, b) => a[0] - b[0])) {
    if (times === 0) continue;
    if (index.at(-1) === bucket) count[count.length - 1]! += times;
    else {
      index.push(bucket);
      count.push(times);
    }
  }
  return index.length === 0 ? EMPTY_SKETCH : { index, count, sum: finite(sum), min: finite(min), max: finite(max) };
}

/** Returns the q-quantile (0 <= q <= 1) of a trend by nearest rank, at most 0.54 % off, or 0 for an empty sketch. */
export function trendQuantile(data: SketchData, q: number): number {
  if (data.index.length === 0) return 0;
  if (q <= 0) return data.min;
  const position = positionOfQuantile(data, q);
  if (position < 0) return data.max;
  return Math.min(data.max, Math.max(data.min, trendValueOf(data.index[position]!)));
}

/** Returns the value that represents a bucket: it has the same relative distance to both of the bucket's bounds. */
export function trendValueOf(bucket: number): number {
  if (bucket === 0) return 0;
  const steps = Math.abs(bucket) - TREND_BUCKET_OF_ONE - 1;
  const octave = Math.floor(steps / PER_OCTAVE);
  const lower = BOUNDS[steps - octave * PER_OCTAVE - PROMETHEUS_OFFSET]!;
  const middle = (2 * lower) / (1 + 2 ** (-1 / PER_OCTAVE));
  // Multiply by 2^octave in two steps, because for the lowest bucket 2^octave alone would underflow to 0.
  return Math.sign(bucket) * middle * 2 ** (octave >> 1) * 2 ** (octave - (octave >> 1));
}
