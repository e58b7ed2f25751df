// Breaks down each step's series by status class and error kind, for the exporters.

import { ERROR_KINDS, outcomeIndex, OUTCOMES, type StepDetail } from "../../metrics/results.ts";
import type { Series } from "../../metrics/series/series.ts";
import { EMPTY_SKETCH, mergeSketch } from "../../metrics/sketch.ts";
import type { PlannedRequest } from "../../plan/requests.ts";
import { tagOf } from "./released-format.ts";

export function detailsOf(requests: readonly PlannedRequest[], series: readonly Series[]): StepDetail[] {
  const details = requests.map(() => ({
    outcomes: new Array<number>(OUTCOMES).fill(0),
    errors: ERROR_KINDS.map(() => 0),
    failedDuration: EMPTY_SKETCH,
  }));
  const byName = new Map(requests.map(({ step, index }) => [step.name, details[index]!]));
  for (const one of series) {
    const detail = byName.get(tagOf(one, "name"));
    if (detail === undefined) continue;
    const { value } = one;
    if (value.type === "requests") {
      const hasFailed = tagOf(one, "expected_response") === "false";
      detail.outcomes[outcomeIndex(Number(tagOf(one, "status")), hasFailed)]! += value.count;
      if (hasFailed) detail.failedDuration = mergeSketch(detail.failedDuration, value.duration);
    } else if (value.type === "failures") {
      const error = (ERROR_KINDS as readonly string[]).indexOf(tagOf(one, "kind"));
      if (error >= 0) detail.errors[error]! += value.count;
    }
  }
  return details;
}
