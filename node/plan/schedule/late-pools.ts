// Represents late arrivals as `Range`s, so that they can move between agents like fixed iterations (core/handover).
//
// Each scenario's arrival numbers form a `Pool`, indexed after those of `poolsOf`. These pools have no `RangeTable`: a
// load engine gives up single arrivals that it cannot start, and queues the arrivals that it receives.

import type { Plan } from "../types.ts";
import { MAX_SCRIPT_NUMBER, type Pool, poolsOf, type Range } from "./pools.ts";
import { turnsOf } from "./vu-turns.ts";

/** A late arrival. Arrival number `k` of the scenario is overdue, and has been neither started nor dropped. */
export interface LateArrival {
  readonly scenario: number;
  readonly k: number;
}

/** In all these functions, `level` is the protocol level of the run. */
export function latePoolsOf(plan: Plan, level?: number): Pool[] {
  return plan.scenarios.map(({ executor }, scenario) => ({
    kind: "arrivals",
    scenario,
    vus: vusOf(plan, scenario, level),
    total: MAX_SCRIPT_NUMBER,
    isMovable: "curve" in executor,
  }));
}

export function rangeOfArrival(plan: Plan, { scenario, k }: LateArrival, level?: number): Range {
  const vus = vusOf(plan, scenario, level);
  const from = Math.floor(k / vus);
  return { pool: poolsOf(plan).length + scenario, vu: k % vus, from, to: from + 1 };
}

export function arrivalOfRange(plan: Plan, { pool, vu, from }: Range, level?: number): LateArrival {
  const scenario = pool - poolsOf(plan).length;
  return { scenario, k: vu + vusOf(plan, scenario, level) * from };
}

/** Returns the number of VUs that share a scenario's arrivals: one per connection or group, or else per arrival. */
function vusOf(plan: Plan, scenario: number, level?: number): number {
  const { executor } = plan.scenarios[scenario]!;
  const connections = "curve" in executor ? executor.connections : undefined;
  return connections ?? turnsOf(plan, scenario, level)?.groups ?? MAX_SCRIPT_NUMBER;
}
