// Describes late arrivals as ranges, so that they move between agents as fixed iterations do (core/handover).
//
// Each scenario has a pool of arrivals, whose index follows those of `poolsOf`. No table holds such a pool: an engine
// gives back single arrivals that it cannot make up, and puts those that it gets into a backlog.

import type { Plan } from "../types.ts";
import { MAX_SCRIPT_NUMBER, type Pool, poolsOf, type Range } from "./pools.ts";

/** Arrival `k` of a scenario has missed its time, and has been neither started nor dropped. */
export interface LateArrival {
  readonly scenario: number;
  readonly k: number;
}

export function latePoolsOf(plan: Plan): Pool[] {
  return plan.scenarios.map(({ executor }, scenario) => ({
    kind: "arrivals",
    scenario,
    vus: vusOf(plan, scenario),
    total: MAX_SCRIPT_NUMBER,
    isMovable: "curve" in executor,
  }));
}

export function rangeOfArrival(plan: Plan, { scenario, k }: LateArrival): Range {
  const vus = vusOf(plan, scenario);
  const from = Math.floor(k / vus);
  return { pool: poolsOf(plan).length + scenario, vu: k % vus, from, to: from + 1 };
}

export function arrivalOfRange(plan: Plan, { pool, vu, from }: Range): LateArrival {
  const scenario = pool - poolsOf(plan).length;
  return { scenario, k: vu + vusOf(plan, scenario) * from };
}

/** With `connections` an arrival must go to the owner of its connection. Otherwise each one counts as a VU of its own. */
function vusOf(plan: Plan, scenario: number): number {
  const { executor } = plan.scenarios[scenario]!;
  return ("curve" in executor ? executor.connections : undefined) ?? MAX_SCRIPT_NUMBER;
}
