// Represents late arrivals as `Range`s, so that they can move between agents like fixed iterations (core/handover).
//
// Each scenario's arrival numbers form a `Pool`, indexed after those of `poolsOf`. These pools have no `RangeTable`: a
// load engine gives up single arrivals that it cannot start, and queues the arrivals that it receives.

import type { Plan } from "../types.ts";
import { MAX_SCRIPT_NUMBER, type Pool, poolsOf, type Range } from "./pools.ts";
import { EMPTY_STRIPE } from "./stripe.ts";
import { placeOf, turnsIn, turnsOf } from "./vu-turns.ts";

/** A late arrival. Arrival number `k` of the scenario is overdue, and has been neither started nor dropped. */
export interface LateArrival {
  readonly scenario: number;
  readonly k: number;
}

export function latePoolsOf(plan: Plan): Pool[] {
  return plan.scenarios.map(({ executor, firstPlace }, scenario) => ({
    kind: "arrivals",
    scenario,
    vus: vusOf(plan, scenario),
    firstPlace: turnsOf(plan, scenario) ? 0 : firstPlace,
    total: turnsOf(plan, scenario) ? MAX_SCRIPT_NUMBER ** 2 : MAX_SCRIPT_NUMBER,
    isMovable: "curve" in executor,
  }));
}

/**
 * If arrivals follow their VUs, the range has the VU's place, and its round is the arrival's number. `stripe` is the
 * agent's present one, which says whether the run has spread.
 */
export function rangeOfArrival(plan: Plan, { scenario, k }: LateArrival, stripe = EMPTY_STRIPE): Range {
  const vus = vusOf(plan, scenario);
  const turns = turnsIn(stripe, turnsOf(plan, scenario));
  const vu = turns ? placeOf(k % turns.vus, turns) : k % vus;
  const from = turns ? k : Math.floor(k / vus);
  return { pool: poolsOf(plan).length + scenario, vu, from, to: from + 1 };
}

export function arrivalOfRange(plan: Plan, { pool, vu, from }: Range): LateArrival {
  const scenario = pool - poolsOf(plan).length;
  return { scenario, k: turnsOf(plan, scenario) ? from : vu + vusOf(plan, scenario) * from };
}

/** Returns how many VUs share the arrivals: the connections, those that every stage allows, or one for each arrival. */
function vusOf(plan: Plan, scenario: number): number {
  const { executor } = plan.scenarios[scenario]!;
  if (!("curve" in executor)) return MAX_SCRIPT_NUMBER;
  const limits = executor.hasStageTurns ? [executor, ...executor.stageVUs!] : [];
  return executor.connections ?? Math.min(MAX_SCRIPT_NUMBER, ...limits.map(({ maxVUs }) => maxVUs ?? Infinity));
}
