// Converts sketches to Prometheus native histograms, lowering the resolution until the buckets fit within the limit.

import type { SketchData } from "../sketch.ts";
import { bucketsOf, FINEST, type Side } from "./buckets.ts";

export interface NativeHistogram extends NativeBuckets {
  /** Each doubling of the value is divided into 2^schema buckets. */
  readonly schema: number;
  readonly zeroThreshold: number;
  readonly zeroCount: number;
  readonly count: number;
  /** The sum of latencies is in seconds. */
  readonly sum: number;
  /** The buckets of the negative values, if any. The inherited `spans` and `deltas` hold the positive values. */
  readonly negative?: NativeBuckets;
}

export interface NativeBuckets {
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

/** The lowest native histogram schema (the coarsest resolution) that receivers support. */
const COARSEST = -4;

/**
 * Converts a sketch to a native histogram with at most `maxBuckets` non-empty buckets. The count of a bucket never
 * decreases as the sketch grows.
 */
export function nativeHistogram(sketch: SketchData, maxBuckets = MAX_BUCKETS, isTrend = false): NativeHistogram {
  const { positive, negative, zeroThreshold, zeroCount, count, sum } = bucketsOf(sketch, isTrend);
  let steps = 0;
  while (FINEST - steps > COARSEST && distinct(positive.index, steps) + distinct(negative.index, steps) > maxBuckets)
    steps++;
  return {
    schema: FINEST - steps,
    zeroThreshold,
    zeroCount,
    count,
    sum,
    ...layOut(positive, steps),
    ...(negative.index.length > 0 && { negative: layOut(negative, steps) }),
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

function layOut({ index: ascending, count: counts }: Side, steps: number): NativeBuckets {
  const spans: { offset: number; length: number }[] = [];
  const totals: number[] = [];
  let last = 0;
  for (let i = 0; i < ascending.length; i++) {
    const index = coarser(ascending[i]!, steps);
    if (i > 0 && index === last) {
      totals[totals.length - 1]! += counts[i]!;
      continue;
    }
    totals.push(counts[i]!);
    if (i > 0 && index === last + 1) spans.at(-1)!.length++;
    else spans.push({ offset: i === 0 ? index : index - last - 1, length: 1 });
    last = index;
  }
  return { spans, deltas: totals.map((total, i) => (i === 0 ? total : total - totals[i - 1]!)) };
}
