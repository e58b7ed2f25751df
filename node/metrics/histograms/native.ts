// Converts sketches to Prometheus native histograms, lowering the resolution until the buckets fit within the limit.

import { PROMETHEUS_OFFSET, sketchCount, type SketchData } from "../sketch.ts";

export interface NativeHistogram {
  /** Each doubling of the value is divided into 2^schema buckets. */
  readonly schema: number;
  /** This value is in seconds. */
  readonly zeroThreshold: number;
  readonly zeroCount: number;
  readonly count: number;
  /** This value is in seconds. */
  readonly sum: number;
  /**
   * Each span is a sequence of adjacent buckets. `offset` is the gap after the previous span, or the index of the first
   * bucket in the case of the first span.
   */
  readonly spans: readonly { readonly offset: number; readonly length: number }[];
  /** Each delta is the count of a bucket minus the count of the previous bucket. */
  readonly deltas: readonly number[];
}

/** Receivers limit the number of buckets (160 in Mimir and Grafana Cloud), as do Prometheus' own client libraries. */
export const MAX_BUCKETS = 160;

/** Sketches use this schema, so it is the finest resolution that can be exported. */
export const FINEST = 6;
/** This is the lowest schema that receivers support. */
const COARSEST = -4;
/**
 * Sketches count milliseconds and metrics count seconds. A factor of 1000 is 637.81 buckets at schema 6, so rounding to
 * 638 shifts every bucket by a fifth of its width, which is 0.2 % of its values.
 */
const TO_SECONDS = -638;
/** Converts the index of a sketch bucket to the index of a native bucket at schema 6 in seconds. */
export const finestIndex = (bucket: number): number => bucket + PROMETHEUS_OFFSET + TO_SECONDS;

/**
 * The zero threshold lies below the second bucket of every sketch and is a bucket bound in all non-negative schemas.
 */
const ZERO_THRESHOLD = 2 ** -20;

/**
 * Converts a sketch to a native histogram with at most `maxBuckets` non-empty buckets. The count of a bucket never
 * decreases as the sketch grows.
 */
export function nativeHistogram(sketch: SketchData, maxBuckets = MAX_BUCKETS): NativeHistogram {
  // The lowest bucket of a sketch holds all values below one microsecond.
  const hasZero = sketch.index[0] === 0;
  const zeroCount = hasZero ? sketch.count[0]! : 0;
  const first = hasZero ? 1 : 0;
  const finest: number[] = [];
  for (let i = first; i < sketch.index.length; i++) finest.push(finestIndex(sketch.index[i]!));
  const counts = hasZero ? sketch.count.slice(1) : sketch.count;
  let schema = FINEST;
  while (schema > COARSEST && distinct(finest, FINEST - schema) > maxBuckets) schema--;
  const sum = sketch.sum / 1000;
  return {
    schema,
    zeroThreshold: ZERO_THRESHOLD,
    zeroCount,
    count: sketchCount(sketch),
    sum,
    ...layOut(finest, counts, FINEST - schema),
  };
}

/** Returns the index of a bucket after the resolution is halved `steps` times. Each halving merges pairs of buckets. */
function coarser(index: number, steps: number): number {
  return ((index - 1) >> steps) + 1;
}

function distinct(ascending: readonly number[], steps: number): number {
  let count = 0;
  let last = Number.NaN;
  for (const index of ascending) {
    const bucket = coarser(index, steps);
    if (bucket !== last) count++;
    last = bucket;
  }
  return count;
}

function layOut(
  ascending: readonly number[],
  counts: readonly number[],
  steps: number,
): Pick<NativeHistogram, "spans" | "deltas"> {
  const spans: { offset: number; length: number }[] = [];
  const deltas: number[] = [];
  let last = 0;
  let total = 0;
  let before = 0;
  for (let i = 0; i < ascending.length; i++) {
    const index = coarser(ascending[i]!, steps);
    if (i > 0 && index === last) {
      total += counts[i]!;
      continue;
    }
    if (i > 0) deltas.push(total - before);
    before = i > 0 ? total : 0;
    total = counts[i]!;
    if (i > 0 && index === last + 1) spans[spans.length - 1]!.length++;
    else spans.push({ offset: i === 0 ? index : index - last - 1, length: 1 });
    last = index;
  }
  if (ascending.length > 0) deltas.push(total - before);
  return { spans, deltas };
}
