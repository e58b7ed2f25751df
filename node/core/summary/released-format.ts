// Reads positional results, which have one entry for each step and check of the plan. Agents of the previous release
// report simple plans in this form. This is the only file of the summary that knows positions.

import { ERROR_KINDS, type StepTotals, type Totals } from "../../metrics/results.ts";
import { CHECKS, REQUESTS, type Series } from "../../metrics/series/series.ts";
import { EMPTY_SKETCH } from "../../metrics/sketch.ts";
import { builtInTags, type PlannedRequest, type Tags } from "../../plan/requests.ts";
import { reservedTags } from "./series-table.ts";

export interface Released {
  readonly series: readonly Series[];
  /** The positional counts by status and by error kind belong to no step, so no series can hold them exactly. */
  readonly status: ReadonlyMap<number, number>;
  readonly errors: ReadonlyMap<string, number>;
}

/**
 * Returns the positional results as series. These lack the tag `status`, and a step's timings and bytes are not divided
 * by `expected_response`. No threshold can tell, because a plan that selects by those tags is reported as series.
 */
export function fromPositional(requests: readonly PlannedRequest[], totals: Totals): Released {
  const series: Series[] = [];
  for (const { scenario, step, index, firstCheck } of requests) {
    const counts = totals.steps[index];
    if (counts !== undefined) series.push(...requestSeries(builtInTags(scenario, step), counts));
    step.checks.forEach(({ name }, position) => {
      const check = totals.checks[firstCheck + position];
      if (check === undefined) return;
      const value = { type: "rate", hits: check.passed, total: check.passed + check.failed } as const;
      series.push({ metric: CHECKS, tags: reservedTags({ ...builtInTags(scenario, step), check: name }), value });
    });
  }
  const errors = new Map(ERROR_KINDS.map((kind, index) => [kind, totals.errors[index] ?? 0]));
  return { series, status: new Map(totals.status), errors };
}

const NOTHING = {
  type: "requests",
  count: 0,
  unanswered: 0,
  bytesSent: 0,
  bytesReceived: 0,
  duration: EMPTY_SKETCH,
  latency: EMPTY_SKETCH,
  waiting: EMPTY_SKETCH,
} as const;

function requestSeries(tags: Tags, totals: StepTotals): Series[] {
  const { requests, failed, unanswered, bytesSent, bytesReceived, duration, latency, waiting } = totals;
  const rest = { count: requests - failed, unanswered, bytesSent, bytesReceived, duration, latency, waiting };
  const seriesOf = (expected_response: string, value: Series["value"]): Series => ({
    metric: REQUESTS,
    tags: reservedTags({ ...tags, expected_response }),
    value,
  });
  const expected = seriesOf("true", { type: "requests", ...rest });
  return failed === 0 ? [expected] : [expected, seriesOf("false", { ...NOTHING, count: failed })];
}
