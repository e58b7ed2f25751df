// Computes the value of a threshold with a `window` from the results of that time alone.
//
// Each member subtracts its own earlier results from its latest ones, and the monitor adds up what the members have. The sums of
// the swarm could not be subtracted: they jump when a member misses a query, or comes back with the results of a minute.

import { mergeValues } from "../../metrics/series/merge.ts";
import type { Series, Trend } from "../../metrics/series/series.ts";
import { EMPTY_SKETCH, type SketchData, sketchCount } from "../../metrics/sketch.ts";
import { MIN_WINDOW_SAMPLES } from "../../plan/syntax/thresholds.ts";
import type { Threshold } from "../../plan/types.ts";
import type { Reading, Readings } from "./readings.ts";
import { reservedTags, tagOf } from "./series-table.ts";
import { compare, sourceOf, valueOf } from "./thresholds.ts";

/** These series exist only in the responses to a poll. Both have the tag `threshold`, which is its index in the plan. */
const IN_WINDOW = "loadswarm.window";
const PARTIAL = "loadswarm.window_partial";

/** What one member has for one threshold. */
export interface WindowPart {
  readonly reading: Reading | null;
  /** The member was out of the swarm lately, and may still get the timeouts of that time. */
  readonly hasReturned: boolean;
  /** Some load of that time may be in no member's part. */
  readonly isPartial: boolean;
}

export function difference(later: Reading | null, earlier: Reading | null): Reading | null {
  if (later === null || earlier?.type !== later.type) return later;
  if (later.type === "counter") return { type: "counter", sum: later.sum - (earlier as typeof later).sum };
  if (later.type === "trend")
    return { type: "trend", sketch: sketchDifference(later.sketch, (earlier as Trend).sketch) };
  if (later.type !== "rate") return later;
  const { hits, total } = earlier as typeof later;
  return { type: "rate", hits: Math.max(0, later.hits - hits), total: Math.max(0, later.total - total) };
}

/** The least and the greatest value cannot be subtracted, so they remain as bounds. */
function sketchDifference(later: SketchData, earlier: SketchData): SketchData {
  const [laterCounts, earlierCounts] = [later.count, earlier.count];
  const before = new Map(earlier.index.map((bucket, i) => [bucket, earlierCounts[i]!]));
  const buckets = later.index
    .map((bucket, i) => ({ bucket, count: laterCounts[i]! - (before.get(bucket) ?? 0) }))
    .filter(({ count }) => count > 0);
  if (buckets.length === 0) return EMPTY_SKETCH;
  const [index, count] = [buckets.map((one) => one.bucket), buckets.map((one) => one.count)];
  return { index, count, sum: later.sum - earlier.sum, min: later.min, max: later.max };
}

export function seriesOfPart(index: number, { reading, hasReturned, isPartial }: WindowPart): Series[] {
  const threshold = String(index);
  const tags = reservedTags({ returned: String(hasReturned), threshold });
  const partial: Series = { metric: PARTIAL, tags: reservedTags({ threshold }), value: { type: "counter", sum: 1 } };
  return [...(reading === null ? [] : [{ metric: IN_WINDOW, tags, value: reading }]), ...(isPartial ? [partial] : [])];
}

/**
 * Returns the threshold's value in its window if that crosses it, and otherwise null. `series` is the sum of the members' parts,
 * and `isWhole` says that all have responded. `readings` tells the types of the run's metrics.
 */
export function crossingOf(
  threshold: Threshold,
  index: number,
  series: readonly Series[],
  isWhole: boolean,
  readings: Readings,
): number | null {
  const own = series.filter((one) => tagOf(one, "threshold") === String(index));
  const parts = own.filter(({ metric }) => metric === IN_WINDOW);
  const steady = sumOf(parts.filter((one) => tagOf(one, "returned") === "false"));
  const isCounter = (sumOf(parts)?.type ?? readings.typeOf(threshold.metric)) === "counter";
  // Too small a count may only mean that a part is missing.
  const needsAll = (isCounter || threshold.aggregator === "count") && !threshold.comparison.startsWith("<");
  const isTooLow = (value: number): boolean => needsAll && value <= threshold.bound;
  const reading =
    !needsAll && steady !== null && (isCounter || samplesIn(steady) >= MIN_WINDOW_SAMPLES) ? steady : sumOf(parts);
  if (!isCounter && samplesIn(reading) < MIN_WINDOW_SAMPLES) return null;
  const quantile = readings.quantileFor(sourceOf(threshold, readings));
  const value = valueOf(
    reading ?? { type: "counter", sum: 0 },
    threshold.aggregator,
    threshold.windowMs! / 1000,
    quantile,
  );
  if (value === null || compare(value, threshold)) return null;
  return isTooLow(value) && (!isWhole || own.some(({ metric }) => metric === PARTIAL)) ? null : value;
}

function sumOf(series: readonly Series[]): Reading | null {
  const [first, ...others] = series.map(({ value }) => value);
  if (first === undefined) return null;
  return others.filter(({ type }) => type === first.type).reduce(mergeValues, first) as Reading;
}

function samplesIn(reading: Reading | null): number {
  return reading?.type === "rate" ? reading.total : reading?.type === "trend" ? sketchCount(reading.sketch) : 0;
}
