// Projects series onto the positional fields of a report, in which agents of the previous release report simple plans.

import { emptyTotals } from "../../node/metrics/merge.ts";
import { type CheckTotals, ERROR_KINDS, type StepTotals, type Totals } from "../../node/metrics/results.ts";
import { CHECKS, type Requests, type Series } from "../../node/metrics/series/series.ts";
import { mergeSketch } from "../../node/metrics/sketch.ts";
import type { PlannedRequest } from "../../node/plan/requests.ts";

export type Positional = Pick<Totals, "steps" | "checks" | "status" | "errors">;

/** Status codes at or above this value, which HTTP does not define, are counted as 0. */
const STATUS_CODES = 600;

const NONE = emptyTotals({ scenarios: 0, steps: 1, checks: 1 });

/** Returns what the series say about the plan's requests and checks, by position. */
export function toPositional(requests: readonly PlannedRequest[], series: readonly Series[]): Positional {
  const byName = new Map(requests.map((request) => [request.step.name, request]));
  const steps: StepTotals[] = requests.map(() => NONE.steps[0]!);
  const checks: CheckTotals[] = requests.flatMap(({ step }) => step.checks.map(() => NONE.checks[0]!));
  const status = new Map<number, number>();
  const errors = ERROR_KINDS.map(() => 0);
  for (const one of series) {
    const request = byName.get(tagOf(one, "name"));
    if (request === undefined) continue;
    const { value } = one;
    const { index, firstCheck, step } = request;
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
