// Evaluates thresholds against the merged results of the whole swarm.

import { INTERNAL_PREFIX, type Counter } from "../../metrics/series/series.ts";
import { bucketOf, sketchCount, type SketchData } from "../../metrics/sketch.ts";
import type { Tags } from "../../plan/requests.ts";
import { isOnTarget } from "../../plan/syntax/thresholds.ts";
import type { Aggregator, Threshold } from "../../plan/types.ts";
import type { Crossing } from "../records.ts";
import type { ThresholdResult } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { countOf, type Quantile, type Reading, type Readings, type RequestSeries } from "./readings.ts";
import { tagOf } from "./series-table.ts";

/** The data against which a threshold is evaluated. */
export interface ThresholdInput {
  readonly merged: Merged;
  /** The time so far by which the threshold's count is divided, in seconds. */
  readonly seconds: number;
  /**
   * The fraction of the true counts that has certainly been reported. It is below 1 during a run, because reports lag,
   * and 1 once the run has ended.
   */
  readonly reportedFraction: number;
  /** True if a stop has interrupted the run, so that requests without a response say nothing about the target. */
  readonly isInterrupted?: boolean;
  /** If true, a trend or a gauge without samples ends with the value 0, as in k6. */
  readonly countsAsK6?: boolean | undefined;
  /** These rates get a sample only for a failure, so without one they are 0, like a count. */
  readonly failureRates?: readonly string[];
}

export function evaluateThreshold(threshold: Threshold, input: ThresholdInput): ThresholdResult {
  const { metric, tags, expression, aggregator, level } = threshold;
  const readings = input.merged.readingsFor(tags);
  const source = sourceOf(threshold, readings);
  const reading = readings.read(source, tags);
  // A custom metric that was never recorded has no known type, but a count of it is 0 in any case.
  const isCounter = (readings.typeOf(metric) ?? (aggregator === "count" ? "counter" : null)) === "counter";
  const value = valueOf(
    reading ?? (isCounter ? { type: "counter", sum: 0 } : null),
    aggregator,
    input.seconds,
    quantileOf(threshold, readings),
  );
  // If the metric's type has no such aggregator, the threshold can never be checked, so it must not pass.
  const isMistyped =
    reading !== null && value === null && valueOf(reading, aggregator, 1, readings.quantileFor(metric)) === null;
  const ok = !isMistyped && holds(threshold, value, isCounter, input);
  const hadNoFailure = ok && input.failureRates?.includes(metric) && compare(0, threshold);
  const result = { metric: selectorOf(threshold), expression, ok, value: value ?? (hadNoFailure ? 0 : null) };
  return { ...result, ...(reading === null ? { noData: true } : {}), ...(level === "warn" && { level }) };
}

/** Returns the result of a threshold whose window has aborted the run. The whole run may well be within it. */
export function crossedInWindow(threshold: Threshold, { value, windowMs }: Crossing): ThresholdResult {
  const { expression } = threshold;
  return { metric: selectorOf(threshold), expression, ok: false, value, windowSeconds: windowMs / 1000 };
}

/** Returns the name of the series that a threshold reads. */
export function sourceOf(threshold: Threshold, readings: Readings): string {
  const { metric, tags, aggregator } = threshold;
  // A gauge of the target is also recorded as a trend. Every aggregator except `value` reads that trend.
  const isHistory = isOnTarget(threshold) && aggregator !== "value";
  return isHistory ? INTERNAL_PREFIX + metric : readings.sourceOf(metric, tags);
}

/** A gauge of the target is often a number of things, such as pods. The sketch's error must not turn 3 into more than 3. */
export function quantileOf(threshold: Threshold, readings: Readings): Quantile {
  const quantile = readings.quantileFor(sourceOf(threshold, readings));
  if (!isOnTarget(threshold)) return quantile;
  return (sketch, fraction) => {
    const value = quantile(sketch, fraction);
    const whole = Math.round(value);
    const mayBeWhole = Number.isInteger(sketch.sum) && bucketOf(Math.abs(whole)) === bucketOf(Math.abs(value));
    return mayBeWhole ? whole : value;
  };
}

/**
 * Returns true if a threshold passes. A threshold without data passes, except at the end of a run in which no
 * request got a response, or if k6 would compare it with 0. A counter threshold also passes if the counts not yet
 * reported could make it pass, so that reporting lag never aborts a run.
 */
function holds(threshold: Threshold, value: number | null, isCounter: boolean, input: ThresholdInput): boolean {
  const { merged, reportedFraction } = input;
  // A threshold without data passes during the run, because its scenario may not have started yet.
  if (reportedFraction < 1 && (value === null || (isCounter && value === 0))) return true;
  // A gauge of the target says nothing without readings, which unseen.ts points out.
  if (value === null && isOnTarget(threshold)) return true;
  if (value === null && alwaysHolds(threshold)) return true;
  const isZero = input.countsAsK6 === true && threshold.aggregator !== "rate";
  if (value === null) {
    const readings = merged.readingsFor(threshold.tags);
    const isExcused = input.isInterrupted === true && countOf(readings.requests.all, "failed") === 0;
    return (isExcused || !isUnanswered(threshold, readings)) && (!isZero || compare(0, threshold));
  }
  return compare(value, threshold) || (isCounter && compare(value / reportedFraction, threshold));
}

/** Returns true for an expression with which a test gets a row in the summary, or accepts all failures. */
export function alwaysHolds({ metric, comparison, bound }: Threshold): boolean {
  return (comparison === ">=" && bound === 0) || (metric.endsWith("_failed") && comparison === "<=" && bound === 1);
}

/** Returns the selector of a threshold as `metric` or `metric{tag:value}`. */
export function selectorOf(threshold: Pick<Threshold, "metric" | "tags">): string {
  const tags = Object.entries(threshold.tags).map(([name, value]) => `${name}:${value}`);
  return tags.length === 0 ? threshold.metric : `${threshold.metric}{${tags.join(",")}}`;
}

export function compare(value: number, { comparison, bound }: Threshold): boolean {
  switch (comparison) {
    case "<":
      return value < bound;
    case "<=":
      return value <= bound;
    case ">":
      return value > bound;
    case ">=":
      return value >= bound;
    case "==":
      return value === bound;
    case "!=":
      return value !== bound;
  }
}

/** The tags that describe a request's outcome. They cannot be used to select requests that got no response. */
const OUTCOME_TAGS = ["status", "expected_response", "check"];

/**
 * Returns true if the requests that a threshold depends on got no response. It checks the requests with the threshold's
 * tags, and also all requests of the same scenario and step, because a tag's value may come from a response.
 */
function isUnanswered({ metric, tags }: Threshold, readings: Readings): boolean {
  if (tags["zone"] !== undefined && zoneHasNoResponses(tags["zone"], readings)) return true;
  const only = (isKept: (name: string) => boolean): Tags =>
    Object.fromEntries(Object.entries(tags).filter(([name]) => isKept(name)));
  return [only((name) => !OUTCOME_TAGS.includes(name)), only((name) => name === "scenario" || name === "name")].some(
    (kept) => hasNoResponses(readings.requestsOf(metric, kept)),
  );
}

/** Returns true if requests were made but none got a response: all were refused, timed out or were interrupted. */
function hasNoResponses(series: RequestSeries): boolean {
  // Locust and JMeter report a status, but no time to the first byte.
  if (series.some((one) => one.waiting.index.length > 0 || Number(tagOf(one, "status")) > 0)) return false;
  const count = countOf(series, "count");
  return count + countOf(series, "unanswered") > 0 && count === countOf(series, "failed");
}

function zoneHasNoResponses(zone: string, readings: Readings): boolean {
  const read = (field: string): Reading | null => readings.ofZone(INTERNAL_PREFIX + field, { zone });
  const count = (field: string): number => (read(field) as Counter | null)?.sum ?? 0;
  return read("waiting") === null && count("count") + count("unanswered") > 0 && count("count") === count("failed");
}

/** Returns the value to compare, or null if there is no data or the metric's type has no such aggregator. */
export function valueOf(
  reading: Reading | null,
  aggregator: Aggregator,
  seconds: number,
  quantile: Quantile,
): number | null {
  switch (reading?.type) {
    case undefined:
      return null;
    case "counter":
      if (aggregator === "rate") return seconds === 0 ? null : reading.sum / seconds;
      return aggregator === "count" ? reading.sum : null;
    case "gauge":
      return aggregator === "value" || aggregator === "min" || aggregator === "max" ? reading[aggregator] : null;
    case "rate":
      return aggregator === "rate" ? reading.hits / reading.total : null;
    case "trend":
      return ofTrend(reading.sketch, aggregator, quantile);
  }
}

function ofTrend(sketch: SketchData, aggregator: Aggregator, quantile: Quantile): number | null {
  const count = sketchCount(sketch);
  if (typeof aggregator === "object") return quantile(sketch, aggregator.percentile / 100);
  switch (aggregator) {
    case "avg":
      return sketch.sum / count;
    case "min":
      return sketch.min;
    case "max":
      return sketch.max;
    case "med":
      return quantile(sketch, 0.5);
    case "count":
      return count;
    case "rate":
    case "value":
      return null;
  }
}
