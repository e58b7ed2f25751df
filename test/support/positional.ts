// Converts between series and counts by the position of a step or a check, which are easier to write and to assert.

import { reservedTags } from "../../node/core/aggregation/series-table.ts";
import { ERROR_KINDS } from "../../node/metrics/results.ts";
import { compareSeries } from "../../node/metrics/series/merge.ts";
import { CHECKS, REQUESTS, type Requests, type Series } from "../../node/metrics/series/series.ts";
import { EMPTY_SKETCH, mergeSketch, type SketchData } from "../../node/metrics/sketch.ts";
import { builtInTags, type PlannedRequest } from "../../node/plan/requests.ts";

export interface StepTotals {
  readonly requests: number;
  readonly failed: number;
  readonly unanswered: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly duration: SketchData;
  readonly latency: SketchData;
  readonly waiting: SketchData;
}

export interface CheckTotals {
  readonly passed: number;
  readonly failed: number;
}

export type Positional = ReturnType<typeof toPositional>;

/** Status codes at or above this value, which HTTP does not define, are counted as 0. */
const STATUS_CODES = 600;

const TIMES = { duration: EMPTY_SKETCH, latency: EMPTY_SKETCH, waiting: EMPTY_SKETCH };
const NO_STEP: StepTotals = { requests: 0, failed: 0, unanswered: 0, bytesSent: 0, bytesReceived: 0, ...TIMES };

/** Returns the series of these counts. They lack the tag `status`, and the failed requests have no times and bytes. */
export function fromPositional(
  planned: readonly PlannedRequest[],
  steps: Partial<StepTotals>[],
  checks: CheckTotals[] = [],
) {
  const series: Series[] = [];
  for (const { scenario, step, index } of planned.slice(0, steps.length)) {
    const firstCheck = checksBefore(planned, index);
    const add = (metric: string, tags: object, value: Series["value"]) =>
      series.push({ metric, tags: reservedTags({ ...builtInTags(scenario, step), ...tags }), value });
    const valueOf = ({ requests, failed, ...rest }: StepTotals) => ({
      type: "requests" as const,
      count: requests - failed,
      ...rest,
    });
    const counts = { ...NO_STEP, ...steps[index] };
    add(REQUESTS, { expected_response: "true" }, valueOf(counts));
    if (counts.failed > 0)
      add(REQUESTS, { expected_response: "false" }, valueOf({ ...NO_STEP, requests: counts.failed }));
    for (const [i, { passed, failed }] of checks.slice(firstCheck, firstCheck + step.checks.length).entries())
      add(CHECKS, { check: step.checks[i]!.name }, { type: "rate", hits: passed, total: passed + failed });
  }
  return series.sort(compareSeries);
}

/** Returns what the series say about the plan's requests and checks, by position. */
export function toPositional(requests: readonly PlannedRequest[], series: readonly Series[]) {
  const byName = new Map(requests.map((request) => [request.step.name, request]));
  const steps: StepTotals[] = requests.map(() => NO_STEP);
  const checks: CheckTotals[] = requests.flatMap(({ step }) => step.checks.map(() => ({ passed: 0, failed: 0 })));
  const status = new Map<number, number>();
  const errors = ERROR_KINDS.map(() => 0);
  for (const one of series) {
    const request = byName.get(tagOf(one, "name"));
    if (request === undefined) continue;
    const { value } = one;
    const { index, step } = request;
    const firstCheck = checksBefore(requests, index);
    if (value.type === "requests") {
      steps[index] = withRequests(steps[index]!, value, tagOf(one, "expected_response") === "false");
      const code = Number(tagOf(one, "status"));
      const known = code < STATUS_CODES ? code : 0;
      if (code > 0 && value.count > 0) status.set(known, (status.get(known) ?? 0) + value.count);
    } else if (value.type === "rate" && one.metric === CHECKS) {
      const position = step.checks.findIndex(({ name }) => name === tagOf(one, "check"));
      if (position < 0) continue;
      const { passed, failed } = checks[firstCheck + position]!;
      checks[firstCheck + position] = { passed: passed + value.hits, failed: failed + value.total - value.hits };
    } else if (value.type === "failures") {
      const error = (ERROR_KINDS as readonly string[]).indexOf(tagOf(one, "kind"));
      if (error >= 0) errors[error]! += value.count;
    }
  }
  return { steps, checks, status: [...status].sort(([a], [b]) => a - b), errors };
}

function checksBefore(requests: readonly PlannedRequest[], index: number): number {
  return requests.slice(0, index).reduce((count, { step }) => count + step.checks.length, 0);
}

function tagOf({ tags }: Series, name: string): string {
  return tags.find((tag) => tag.name === name)?.value ?? "";
}

function withRequests(step: StepTotals, value: Requests, hasFailed: boolean): StepTotals {
  return {
    ...step,
    requests: step.requests + value.count,
    failed: step.failed + (hasFailed ? value.count : 0),
    unanswered: step.unanswered + value.unanswered,
    bytesSent: step.bytesSent + value.bytesSent,
    bytesReceived: step.bytesReceived + value.bytesReceived,
    duration: mergeSketch(step.duration, value.duration),
    latency: mergeSketch(step.latency, value.latency),
    waiting: mergeSketch(step.waiting, value.waiting),
  };
}
