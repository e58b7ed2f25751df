// Decides whether agents of the first release can run a plan and report its results.

import { requestsOf } from "./requests.ts";
import type { Plan } from "./types.ts";

/** The first release has these limits. */
const RELEASED = { stepsPerFlow: 100, requests: 500 } as const;

/** Returns false if the positional results of the first release can carry everything that the plan asks for. */
export function needsSeries(plan: Plan): boolean {
  const requests = requestsOf(plan);
  return (
    requests.length > RELEASED.requests ||
    requests.some(({ step }) => step.tags !== undefined) ||
    plan.scenarios.some(({ flow }) => flow.length > RELEASED.stepsPerFlow) ||
    plan.thresholds.some(({ tags }) => Object.keys(tags).some((tag) => tag !== "scenario" && tag !== "name"))
  );
}
