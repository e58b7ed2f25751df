// Converts sketches to OpenTelemetry exponential histograms. These have the buckets of a native histogram but store
// them densely, so the limit applies to the span from the first bucket to the last.
// https://opentelemetry.io/docs/specs/otel/metrics/data-model/#exponentialhistogram

import type { SketchData } from "../sketch.ts";
import { bucketsOf, FINEST, type Side } from "./buckets.ts";

/** The maximum number of buckets matches the default of the OpenTelemetry SDK's own instruments. */
export const MAX_SPAN = 160;

export interface ExponentialHistogram extends DenseBuckets {
  /** Each doubling of the value is divided into 2^scale buckets. */
  readonly scale: number;
  /** The number of latencies below one microsecond, or of zeros in a trend. */
  readonly zeroCount: number;
  readonly count: number;
  /** The sum, the minimum and the maximum of latencies are in seconds. */
  readonly sum: number;
  readonly min: number;
  readonly max: number;
  /** The buckets of the negative values. The inherited `offset` and `counts` hold the positive values. */
  readonly negative: DenseBuckets;
}

export interface DenseBuckets {
  /** Bucket i of `counts` holds the values in (base^(offset + i), base^(offset + i + 1)], base = 2^(2^-scale). */
  readonly offset: number;
  readonly counts: number[];
}

export function exponentialHistogram(sketch: SketchData, isTrend = false): ExponentialHistogram {
  const { positive, negative, zeroCount, count, sum, min, max } = bucketsOf(sketch, isTrend);
  let steps = 0;
  while (Math.max(spanOf(positive, steps), spanOf(negative, steps)) > MAX_SPAN) steps++;
  const sides = { ...dense(positive, steps), negative: dense(negative, steps) };
  return { scale: FINEST - steps, zeroCount, count, sum, min, max, ...sides };
}

/**
 * Converts a Prometheus bucket index to an OpenTelemetry index, after halving the resolution `steps` times. Prometheus
 * numbers a bucket by its upper bound, whereas OpenTelemetry uses the lower bound.
 */
function positionOf(index: number, steps: number): number {
  return (index - 1) >> steps;
}

function spanOf({ index }: Side, steps: number): number {
  return index.length === 0 ? 0 : positionOf(index.at(-1)!, steps) - positionOf(index[0]!, steps) + 1;
}

function dense(side: Side, steps: number): DenseBuckets {
  const offset = side.index.length === 0 ? 0 : positionOf(side.index[0]!, steps);
  const counts = new Array<number>(spanOf(side, steps)).fill(0);
  side.index.forEach((index, i) => (counts[positionOf(index, steps) - offset]! += side.count[i]!));
  return { offset, counts };
}
