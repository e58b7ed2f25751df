// Computes the value of a threshold with a `window` from the results of that time alone.
//
// Each member subtracts its own earlier results from its latest ones, and the monitor adds up what the members have. The sums of
// the swarm could not be subtracted: they jump when a member misses a query, or comes back with the results of a minute.
//
// A few users of a target that hangs finish so few requests that a window never has enough to judge. So a window is doubled
// until it has.

import { mergeValues } from "../../metrics/series/merge.ts";
import type { Series, Trend } from "../../metrics/series/series.ts";
import { differenceOf, EMPTY_SKETCH, type SketchData, sketchCount } from "../../metrics/sketch.ts";
import { isOnTarget } from "../../plan/syntax/thresholds.ts";
import type { Plan, Threshold } from "../../plan/types.ts";
import type { Crossing } from "../records.ts";
import type { Reading, Readings } from "./readings.ts";
import { reservedTags, tagOf } from "./series-table.ts";
import { compare, quantileOf, valueOf } from "./thresholds.ts";

/** With fewer samples in a window, a single slow or failed request could abort a run. A counter has no such noise. */
const MIN_SAMPLES = 20;
const MAX_DOUBLINGS = 8;
const NO_COUNT: Reading = { type: "counter", sum: 0 };

/** These series exist only in the responses to a poll. Their tags are the threshold's index in the plan and the window's length. */
const IN_WINDOW = "loadswarm.window";
const PARTIAL = "loadswarm.window_partial";
const HANGS = "loadswarm.window_hangs";

/** What one member has for one threshold. */
export interface WindowPart {
  readonly reading: Reading | null;
  /** The member was out of the swarm lately, and may still get the timeouts of that time. */
  readonly hasReturned: boolean;
  /** Some load of that time may be in no member's part. */
  readonly isPartial: boolean;
  /** Some requests have hung for the whole window, so a longer one would only add the time before that. */
  readonly hangs: boolean;
}

/** Returns the lengths that a threshold's window may take, shortest first. */
export function lengthsMsOf({ windowMs, aggregator }: Threshold): number[] {
  const count = aggregator === "count" ? 1 : MAX_DOUBLINGS + 1;
  return Array.from({ length: count }, (_, doublings) => windowMs! * 2 ** doublings);
}

/** A gauge of the target has one sample for each interval, and half of those are enough. */
export function hasEnough(reading: Reading | null, threshold: Threshold, { observe }: Plan): boolean {
  if (reading?.type === "counter" || threshold.aggregator === "count") return true;
  const expected = isOnTarget(threshold) && observe ? threshold.windowMs! / observe.intervalMs : Infinity;
  return samplesIn(reading) >= Math.min(MIN_SAMPLES, Math.ceil(expected / 2));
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

/** The values of a query may be negative, which `differenceOf` does not expect of a sum or of the extremes. */
function sketchDifference(later: SketchData, earlier: SketchData): SketchData {
  const part = differenceOf(later, earlier);
  return part === EMPTY_SKETCH ? part : { ...part, sum: later.sum - earlier.sum, min: later.min, max: later.max };
}

export function seriesOfPart(
  index: number,
  lengthMs: number,
  { reading, hasReturned, isPartial, hangs }: WindowPart,
): Series[] {
  const window = { length: String(lengthMs), threshold: String(index) };
  const tags = reservedTags({ length: window.length, returned: String(hasReturned), threshold: window.threshold });
  const marks = [...(isPartial ? [PARTIAL] : []), ...(hangs ? [HANGS] : [])].map((metric): Series => ({
    metric,
    tags: reservedTags(window),
    value: { type: "counter", sum: 1 },
  }));
  return [...(reading === null ? [] : [{ metric: IN_WINDOW, tags, value: reading }]), ...marks];
}

/**
 * Judges a threshold by the shortest of its windows that has enough samples, and returns null unless that crosses it. `series` is
 * the sum of the members' parts, and `isWhole` says that all have responded. `readings` tells the types of the run's metrics.
 */
export function crossingOf(
  plan: Plan,
  index: number,
  series: readonly Series[],
  isWhole: boolean,
  readings: Readings,
): Crossing | null {
  const threshold = plan.thresholds[index]!;
  const ofThreshold = series.filter((one) => tagOf(one, "threshold") === String(index));
  for (const windowMs of lengthsMsOf(threshold)) {
    const own = ofThreshold.filter((one) => tagOf(one, "length") === String(windowMs));
    const parts = own.filter(({ metric }) => metric === IN_WINDOW);
    const all = sumOf(parts) ?? (readings.typeOf(threshold.metric) === "counter" ? NO_COUNT : null);
    if (!hasEnough(all, threshold, plan) && !own.some(({ metric }) => metric === HANGS)) continue;
    const steady = sumOf(parts.filter((one) => tagOf(one, "returned") === "false"));
    // Too small a count may only mean that a part is missing.
    const isCount = all?.type === "counter" || threshold.aggregator === "count";
    const needsAll = isCount && !threshold.comparison.startsWith("<");
    const reading = !needsAll && steady !== null && hasEnough(steady, threshold, plan) ? steady : all;
    const value = valueOf(reading, threshold.aggregator, windowMs / 1000, quantileOf(threshold, readings));
    if (value === null || compare(value, threshold)) return null;
    const mayLackParts = !isWhole || own.some(({ metric }) => metric === PARTIAL);
    return needsAll && value <= threshold.bound && mayLackParts ? null : { threshold: index, value, windowMs };
  }
  return null;
}

function sumOf(series: readonly Series[]): Reading | null {
  const [first, ...others] = series.map(({ value }) => value);
  if (first === undefined) return null;
  return others.filter(({ type }) => type === first.type).reduce(mergeValues, first) as Reading;
}

function samplesIn(reading: Reading | null): number {
  return reading?.type === "rate" ? reading.total : reading?.type === "trend" ? sketchCount(reading.sketch) : 0;
}
