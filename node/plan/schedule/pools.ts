// Names the sequences of numbers that a run hands out at most once each, and the ranges in which agents hold them.
//
// Number n of a pool belongs to VU n mod V, and is that VU's round floor(n / V). When its scenario starts, each load
// thread gets all rounds of the VUs in its stripe, which needs no message. Later the rounds that are left follow their VU
// from agent to agent (core/handover).

import type { Executor, Plan, Scenario } from "../types.ts";
import { hasFixedIterations, iterationsDue } from "./iteration-shares.ts";
import { rowRangesOf } from "./row-ranges.ts";
import { plannedVus } from "./vu-ids.ts";
import { hasVuTime } from "./vu-time.ts";

/** The ranges of a script's iteration numbers end at this one, which is more than any plan may have iterations. */
export const MAX_SCRIPT_NUMBER = 2 ** 40;
/** Up to this many rows have no reserve. A lower value would make small tables trickle out over the whole scenario. */
const MAX_ROWS_WITHOUT_RESERVE = 100;

export interface Pool {
  /**
   * The numbers are fixed iterations, the `iterationInTest` of a script's VUs, rows of the `unique` table, late
   * arrivals (late-pools.ts), or one of `Scenario.sequences`.
   */
  readonly kind: "iterations" | "numbers" | "rows" | "arrivals" | "sequence";
  readonly scenario: number;
  readonly table?: string;
  readonly vus: number;
  readonly total: number;
  /** If this is false, the ranges never go to another agent. */
  readonly isMovable: boolean;
  /** True if a VU logs in with a row of a `unique` table. It takes that row along, and moves only if its agent goes. */
  readonly hasVuRows?: boolean;
}

/** The rounds from <= r < to of one VU. `pool` is an index into `poolsOf`. */
export interface Range {
  readonly pool: number;
  readonly vu: number;
  readonly from: number;
  readonly to: number;
}

/** The engine applies the parts of an order in this sequence, and each order once. */
export interface Order {
  readonly sequence: number;
  /** The engine gives back whatever it has left of these VUs. */
  readonly release: readonly Pick<Range, "pool" | "vu">[];
  /** The engine gives back the next rounds of these VUs, as many as the range is long, and keeps the rest. */
  readonly lend?: readonly Range[];
  /** For each pool, the first round that may not begin. It is Infinity if there is no limit. */
  readonly limits: readonly number[];
  readonly add: readonly Range[];
}

/** This is the part of an assignment that moves ranges. */
export interface RangeOrders {
  /** The engine has not confirmed these orders yet. */
  readonly orders: readonly Order[];
  /** True if the assignment ends because the agent leaves. What is left is then given back instead of dropped. */
  readonly handsOver: boolean;
  /** True if there are other members. An engine that has run out of iterations then stays open until the end. */
  readonly isInSwarm: boolean;
  readonly late?: LateOrders | undefined;
}

/** Tells the backlogs of late arrivals who leaves. */
export interface LateOrders {
  /** True if this agent leaves, and gives back the arrivals that it has not made up by then. */
  readonly handsOver: boolean;
  /** An agent that leaves may send arrivals until this swarm time, so the scenario must not be over before. */
  readonly expectsUntilMs: number;
}

/** This part of a snapshot tells the core which ranges its engine has. It never leaves the agent. */
export interface RangeReport {
  /** The sequence of the last order that was applied. */
  readonly applied: number;
  readonly held: readonly Range[];
  /** These VUs have used up their own shared iterations, and take those of the agent's other VUs. Their ranges are empty. */
  readonly usedUp?: readonly Range[];
  /** Each range is listed here once, after which the engine knows nothing of it. */
  readonly released: readonly Range[];
  /** For each pool, whether a thread has run into its limit or has no numbers left. */
  readonly isLimited: readonly boolean[];
  /** True if the engine is done, unless it gets more iterations. */
  readonly isIdle: boolean;
}

/** The engine adds its report to a snapshot in this field. */
export interface WithRanges {
  readonly ranges?: RangeReport | undefined;
}

const pools = new WeakMap<Plan, readonly Pool[]>();

export function poolsOf(plan: Plan): readonly Pool[] {
  return pools.getOrInsertComputed(plan, () =>
    plan.scenarios.flatMap((scenario, i) => [...poolsOfScenario(plan, scenario, i), ...sequencesOf(scenario, i)]),
  );
}

function sequencesOf({ executor, sequences = 0 }: Scenario, scenario: number): Pool[] {
  const vus = plannedVus(executor);
  const pool: Pool = { kind: "sequence", scenario, vus, total: MAX_SCRIPT_NUMBER, isMovable: true };
  return Array.from({ length: sequences }, () => pool);
}

function poolsOfScenario(plan: Plan, { executor, exec, vuTables = [] }: Scenario, scenario: number): Pool[] {
  const vus = plannedVus(executor);
  if (hasFixedIterations(executor)) {
    const hasVuRows = vuTables.some((table) => plan.data[table]?.order === "unique");
    return [{ kind: "iterations", scenario, vus, total: iterationsDue(executor), isMovable: true, hasVuRows }];
  }
  if (!hasVuTime(executor) || vus === 0) return [];
  if (exec !== undefined) return [{ kind: "numbers", scenario, vus, total: MAX_SCRIPT_NUMBER, isMovable: true }];
  return Object.entries(plan.data).flatMap(([table, { order }]) => {
    const rows = order === "unique" ? rowRangesOf(plan, table)[scenario]! : null;
    if (rows === null) return [];
    return [{ kind: "rows", scenario, table, vus, total: firstRowCount(rows.count, executor), isMovable: true }];
  });
}

/** Returns how many of a scenario's `unique` rows are divided at its start. The others are the reserve. */
export function firstRowCount(count: number, executor: Executor): number {
  const hasReserve = count > MAX_ROWS_WITHOUT_RESERVE && !hasFixedIterations(executor);
  return hasReserve ? Math.min(count, Math.max(plannedVus(executor), Math.ceil(count / 2))) : count;
}

/** Returns a string that is equal for the ranges of one VU in one pool. */
export function keyOf({ pool, vu }: Pick<Range, "pool" | "vu">): string {
  return `${pool} ${vu}`;
}
