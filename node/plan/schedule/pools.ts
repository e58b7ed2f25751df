// Defines pools, the sequences of numbers that a run uses at most once each, and the ranges of them that agents hold.
//
// With V VUs, number n of a pool belongs to VU n mod V, and is that VU's round floor(n / V). When a scenario starts,
// each load thread gets all rounds of the VUs in its stripe, without any message. If a VU later moves to another agent,
// its remaining rounds move with it (core/handover).

import type { Executor, Plan, Scenario } from "../types.ts";
import { hasFixedIterations, iterationsDue } from "./iteration-shares.ts";
import { rowRangesOf } from "./row-ranges.ts";
import { plannedVus } from "./vu-ids.ts";
import { hasVuTime } from "./vu-time.ts";

/** The upper bound of a script's iteration numbers. It exceeds the iterations that any plan may have. */
export const MAX_SCRIPT_NUMBER = 2 ** 40;
/** A `unique` table this small is divided in full at the start. Holding rows in reserve would hand them out too slowly. */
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
  /** True if each VU logs in with a row of a `unique` table. Such a VU keeps its row, and moves only if its agent goes. */
  readonly hasVuRows?: boolean;
}

/** The rounds from <= r < to of one VU. `pool` is an index into `poolsOf`. */
export interface Range {
  readonly pool: number;
  readonly vu: number;
  readonly from: number;
  readonly to: number;
}

/** An instruction from the core to the engine about ranges. Each is applied once, in the order of its fields. */
export interface Order {
  readonly sequence: number;
  /** The engine returns all remaining rounds of these VUs to the core. */
  readonly release: readonly Pick<Range, "pool" | "vu">[];
  /** For each range, the engine returns that many of the VU's next rounds to the core, and keeps the rest. */
  readonly lend?: readonly Range[];
  /** For each pool, the first round that may not begin. It is Infinity if there is no limit. */
  readonly limits: readonly number[];
  readonly add: readonly Range[];
}

/** This is the part of an assignment that moves ranges. */
export interface RangeOrders {
  /** The engine has not confirmed these orders yet. */
  readonly orders: readonly Order[];
  /** True if the agent is leaving. The engine then returns its remaining rounds to the core instead of dropping them. */
  readonly handsOver: boolean;
  /** True if there are other members. An engine that has run out of iterations then stays open until the end. */
  readonly isInSwarm: boolean;
  readonly late?: LateOrders | undefined;
}

/** Tells the backlogs of late arrivals whether this agent or another agent is leaving. */
export interface LateOrders {
  /** True if this agent is leaving. It then hands over the late arrivals that it has not made up. */
  readonly handsOver: boolean;
  /** A leaving agent may hand over late arrivals until this swarm time, so the scenario must stay open until then. */
  readonly expectsUntilMs: number;
}

/** This part of a snapshot tells the core which ranges its engine has. It never leaves the agent. */
export interface RangeReport {
  /** The sequence of the last order that was applied. */
  readonly applied: number;
  readonly held: readonly Range[];
  /** VUs that have used up their own shared iterations and now take from the agent's other VUs. The ranges are empty. */
  readonly usedUp?: readonly Range[];
  /** The ranges that the engine returns to the core. Each is reported once, and the engine then forgets it. */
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

/** Returns how many of a scenario's `unique` rows are divided at its start. The remaining rows are kept in reserve. */
export function firstRowCount(count: number, executor: Executor): number {
  const hasReserve = count > MAX_ROWS_WITHOUT_RESERVE && !hasFixedIterations(executor);
  return hasReserve ? Math.min(count, Math.max(plannedVus(executor), Math.ceil(count / 2))) : count;
}

/** Returns a string that is equal for the ranges of one VU in one pool. */
export function keyOf({ pool, vu }: Pick<Range, "pool" | "vu">): string {
  return `${pool} ${vu}`;
}
