// Converts sketches to OpenTelemetry exponential histograms. These have the buckets of a native histogram but store
// them densely, so the limit applies to the span from the first bucket to the last.
// https://opentelemetry.io/docs/specs/otel/metrics/data-model/#exponentialhistogram

import { sketchCount, type SketchData } from "../sketch.ts";
import { finestIndex, FINEST } from "./native.ts";

/** The maximum number of buckets matches the default of the OpenTelemetry SDK's own instruments. */
export const MAX_SPAN = 160;

export interface ExponentialHistogram {
  /** Each doubling of the value is divided into 2^scale buckets. */
  readonly scale: number;
  /** The number of observations below one microsecond. */
  readonly zeroCount: number;
  readonly count: number;
  /** The sum, the minimum and the maximum are in seconds. */
  readonly sum: number;
  readonly min: number;
  readonly max: number;
  /** Bucket i of `counts` holds the values in (base^(offset + i), base^(offset + i + 1)], base = 2^(2^-scale). */
  readonly offset: number;
  readonly counts: number[];
}

export function exponentialHistogram(sketch: SketchData): ExponentialHistogram {
  const first = sketch.index[0] === 0 ? 1 : 0;
  // Prometheus indexes a bucket by its upper bound, and OpenTelemetry by its lower bound.
  const at = (i: number): number => finestIndex(sketch.index[i]!) - 1;
  const last = sketch.index.length - 1;
  let steps = 0;
  if (last >= first) while ((at(last) >> steps) - (at(first) >> steps) >= MAX_SPAN) steps++;
  const offset = last >= first ? at(first) >> steps : 0;
  const counts: number[] = last >= first ? new Array((at(last) >> steps) - offset + 1).fill(0) : [];
  for (let i = first; i <= last; i++) counts[(at(i) >> steps) - offset]! += sketch.count[i]!;
  return {
    scale: FINEST - steps,
    zeroCount: first === 1 ? sketch.count[0]! : 0,
    count: sketchCount(sketch),
    sum: sketch.sum / 1000,
    min: sketch.min / 1000,
    max: sketch.max / 1000,
    offset,
    counts,
  };
}
