// Collects the inputs of a capacity estimate from a plan and its tool, and lists the estimate's assumptions.

import { requestsOf } from "../../plan/requests.ts";
import type { Plan } from "../../plan/types.ts";
import type { Workload } from "./capacity.ts";
import type { Cost } from "./cost.ts";
import { peakDemand } from "./demand.ts";
import { type Given, iterationAssumptionsOf } from "./iteration.ts";

export function workloadOf(plan: Plan, cost: Cost, latencyMs: number, given: Given = {}): Workload {
  return {
    demand: peakDemand(plan, latencyMs, cost.pool, given),
    cost,
    steps: Math.max(requestsOf(plan).length, plan.scenarios.length),
    scenarios: plan.scenarios.length,
    maxWorkers: cost.processes?.maxPerAgent(plan) ?? null,
  };
}

/** Returns a sentence for each figure that had to be assumed because neither the test nor the user gave it. */
export function assumptionsOf(
  plan: Plan,
  { benchmark, requestsPerCore }: Cost,
  given: Given & { readonly requestsPerCore?: number | null } = {},
): string[] {
  const speed = `a core is assumed to send ${requestsPerCore.toLocaleString("en-US")} requests/s`;
  return [
    ...(plan.hasLiveVus
      ? ["the test decides its VUs while it runs, so none are counted; size a copy that has a fixed number of VUs"]
      : []),
    ...iterationAssumptionsOf(plan, given),
    given.requestsPerCore
      ? `memory is assumed from the benchmark of ${benchmark}`
      : `${speed}; this and the memory come from the benchmark of ${benchmark}; measure your test, and give --requests-per-core`,
  ];
}
