// Evaluates thresholds against the merged results of the whole swarm.

import { PHASES } from "../../metrics/results.ts";
import { quantile, type SketchData } from "../../metrics/sketch.ts";
import { PROTOCOL_METRICS } from "../../plan/syntax/thresholds.ts";
import type { RequestStep, Threshold } from "../../plan/types.ts";
import type { ThresholdResult } from "../summary-type.ts";
import { type Merged, mergeAll, sum } from "./merge-reports.ts";

/** The data against which a threshold is evaluated. */
export interface ThresholdInput {
  readonly merged: Merged;
  /** The duration of the run so far, in seconds. */
  readonly seconds: number;
  /**
   * The fraction of the true counts that has certainly been reported. It is below 1 during a run, because reports lag,
   * and 1 once the run has ended.
   */
  readonly reportedFraction: number;
}

export function evaluateThreshold(threshold: Threshold, input: ThresholdInput): ThresholdResult {
  const { metric, expression } = threshold;
  const part = restrict(input.merged, threshold);
  const resolved = { ...threshold, metric: PROTOCOL_METRICS[metric]?.as ?? metric };
  const value = valueOf(resolved, part, input.seconds);
  return { metric: metricName(threshold), expression, ok: holds(resolved, value, part, input.reportedFraction), value };
}

/**
 * Returns true if a threshold passes. As in k6, a threshold without data passes, except at the end of a run in which no
 * request got a response. A counter threshold also passes if the counts not yet reported could make it pass, so that
 * reporting lag never aborts a run.
 */
function holds(threshold: Threshold, value: number | null, part: Merged, reportedFraction: number): boolean {
  const isCounter = COUNTERS[threshold.metric] !== undefined;
  // A threshold without data passes during the run, because its scenario may not have started yet.
  if (reportedFraction < 1 && (value === null || (isCounter && value === 0))) return true;
  if (value === null) return !hasNoResponses(part);
  return compare(value, threshold) || (isCounter && compare(value / reportedFraction, threshold));
}

function metricName(threshold: Threshold): string {
  const tags = Object.entries(threshold.tags).map(([name, value]) => `${name}:${value}`);
  return tags.length === 0 ? threshold.metric : `${threshold.metric}{${tags.join(",")}}`;
}

function compare(value: number, { comparison, bound }: Threshold): boolean {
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

/** Returns true if requests were made but none got a response: all were refused, timed out or were interrupted. */
function hasNoResponses({ steps }: Merged): boolean {
  const isMade = steps.some(({ totals }) => totals.requests + totals.unanswered > 0);
  return isMade && steps.every(({ totals }) => totals.requests === totals.failed && totals.waiting.count.length === 0);
}

/** Returns the value that a threshold compares, or null without data. `part` holds the results that match its tags. */
function valueOf(threshold: Threshold, part: Merged, seconds: number): number | null {
  const trend = TRENDS[threshold.metric];
  if (trend !== undefined) return ofTrend(trend(part), threshold.aggregator);
  const share = SHARES[threshold.metric];
  if (share !== undefined) {
    const { hits, of } = share(part);
    return of === 0 ? null : hits / of;
  }
  const count = COUNTERS[threshold.metric]?.(part);
  if (count === undefined) return null;
  if (threshold.aggregator !== "rate") return count;
  return seconds === 0 ? null : count / seconds;
}

/**
 * Returns the results that match a threshold's `scenario` and `name` (step) tags and, if its metric has one, its
 * protocol.
 */
function restrict(merged: Merged, { metric, tags }: Threshold): Merged {
  const inScenario = (name: string) => tags["scenario"] === undefined || tags["scenario"] === name;
  const isStep = (name: string) => tags["name"] === undefined || tags["name"] === name;
  const isMeant = (step: RequestStep) => isStep(step.name) && PROTOCOL_METRICS[metric]?.has(step) !== false;
  return {
    ...merged,
    scenarios: merged.scenarios.filter(({ scenario }) => inScenario(scenario.name)),
    steps: merged.steps.filter(({ scenario, step }) => inScenario(scenario.name) && isMeant(step)),
    checks: merged.checks.filter(({ scenario, step }) => inScenario(scenario.name) && isStep(step.name)),
  };
}

/** Maps each trend metric that a plan can name to its sketch. The summary lists the same metrics under `metrics`. */
export const TRENDS: Readonly<Record<string, (merged: Merged) => SketchData>> = {
  http_req_duration: (m) => mergeAll(m.steps.map((step) => step.totals.duration)),
  http_req_latency: (m) => mergeAll(m.steps.map((step) => step.totals.latency)),
  ...Object.fromEntries(PHASES.map((phase, i) => [`http_req_${phase}`, (m: Merged) => phaseOf(m, i)])),
  http_req_waiting: (m) => mergeAll(m.steps.map((step) => step.totals.waiting)),
  iteration_duration: (m) => mergeAll(m.scenarios.map((scenario) => scenario.totals.iterationDuration)),
  pacing_error: (m) => mergeAll(m.scenarios.map((scenario) => scenario.totals.pacing)),
};

/** Merges one request phase over all scenarios. A peer's list of phases may be shorter than PHASES. */
function phaseOf({ scenarios }: Merged, index: number): SketchData {
  return mergeAll(scenarios.flatMap(({ totals }) => totals.phases[index] ?? []));
}

const SHARES: Readonly<Record<string, (merged: Merged) => { hits: number; of: number }>> = {
  http_req_failed: (m) => ({
    hits: sum(m.steps.map((step) => step.totals.failed)),
    of: sum(m.steps.map((step) => step.totals.requests)),
  }),
  checks: (m) => {
    const hits = sum(m.checks.map((check) => check.totals.passed));
    return { hits, of: hits + sum(m.checks.map((check) => check.totals.failed)) };
  },
};

const COUNTERS: Readonly<Record<string, (merged: Merged) => number>> = {
  http_reqs: (m) => sum(m.steps.map((step) => step.totals.requests)),
  iterations: (m) => sum(m.scenarios.map((scenario) => scenario.totals.completed)),
  dropped_iterations: (m) => sum(m.scenarios.flatMap((scenario) => scenario.totals.dropped)),
  data_sent: (m) => sum(m.steps.map((step) => step.totals.bytesSent)),
  data_received: (m) => sum(m.steps.map((step) => step.totals.bytesReceived)),
};

function ofTrend(sketch: SketchData, aggregator: Threshold["aggregator"]): number | null {
  const count = sum(sketch.count);
  if (count === 0) return null;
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
