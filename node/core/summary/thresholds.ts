// Thresholds judged on the merged results of the whole swarm.

import { PHASES, type SketchData } from "../../metrics/results.ts";
import { quantile } from "../../metrics/sketch.ts";
import { OF_PROTOCOL } from "../../plan/syntax/thresholds.ts";
import type { RequestStep, Threshold } from "../../plan/types.ts";
import type { ThresholdResult } from "../summary-type.ts";
import { type Merged, mergeAll, sum } from "./merge-reports.ts";

/** What a threshold looks at. */
export interface Evidence {
  readonly merged: Merged;
  /** How long the run has lasted so far. */
  readonly seconds: number;
  /** Of what counters count now, the part that has certainly been told: reports are some time old while a run lasts. 1 once it is over. */
  readonly told: number;
}

export function judge(threshold: Threshold, evidence: Evidence): ThresholdResult {
  const { metric, expression } = threshold;
  const part = restrict(evidence.merged, threshold);
  const looked = { ...threshold, metric: OF_PROTOCOL[metric]?.as ?? metric };
  const value = valueOf(looked, part, evidence.seconds);
  return { metric: metricName(threshold), expression, ok: holds(looked, value, part, evidence.told), value };
}

/**
 * A threshold that has nothing to be judged by holds (as in k6), at the end unless that is so because no request was ever answered. So does
 * one that would if all that may have been counted meanwhile were known: no run is aborted for reports under way.
 */
function holds(threshold: Threshold, value: number | null, part: Merged, told: number): boolean {
  const isCounter = COUNTERS[threshold.metric] !== undefined;
  // Its scenario may have yet to begin.
  if (told < 1 && (value === null || (isCounter && value === 0))) return true;
  if (value === null) return !isUnanswered(part);
  return compare(value, threshold) || (isCounter && compare(value / told, threshold));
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

/** Requests were made, and not one was answered: all were refused, or given up before they ended. */
function isUnanswered({ steps }: Merged): boolean {
  const isMade = steps.some(({ totals }) => totals.requests + totals.unanswered > 0);
  return isMade && steps.every(({ totals }) => totals.requests === totals.failed && totals.waiting.count.length === 0);
}

/** `part`: the results that carry its tags. */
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

/** The results that carry its tags, `scenario`, and `name` for a step; and of its protocol, where the metric is of one. */
function restrict(merged: Merged, { metric, tags }: Threshold): Merged {
  const inScenario = (name: string) => tags["scenario"] === undefined || tags["scenario"] === name;
  const isStep = (name: string) => tags["name"] === undefined || tags["name"] === name;
  const isMeant = (step: RequestStep) => isStep(step.name) && OF_PROTOCOL[metric]?.has(step) !== false;
  return {
    ...merged,
    scenarios: merged.scenarios.filter(({ scenario }) => inScenario(scenario.name)),
    steps: merged.steps.filter(({ scenario, step }) => inScenario(scenario.name) && isMeant(step)),
    checks: merged.checks.filter(({ scenario, step }) => inScenario(scenario.name) && isStep(step.name)),
  };
}

/** Every trend a plan can name, and the sketch behind it. Also what the summary lists under `metrics`. */
export const TRENDS: Readonly<Record<string, (merged: Merged) => SketchData>> = {
  http_req_duration: (m) => mergeAll(m.steps.map((step) => step.totals.duration)),
  http_req_latency: (m) => mergeAll(m.steps.map((step) => step.totals.latency)),
  ...Object.fromEntries(PHASES.map((phase, i) => [`http_req_${phase}`, (m: Merged) => phaseOf(m, i)])),
  http_req_waiting: (m) => mergeAll(m.steps.map((step) => step.totals.waiting)),
  iteration_duration: (m) => mergeAll(m.scenarios.map((scenario) => scenario.totals.iterationDuration)),
  pacing_error: (m) => mergeAll(m.scenarios.map((scenario) => scenario.totals.pacing)),
};

/** A list of phases from the wire may be shorter than PHASES. */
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
