// Defines pools, the sequences of numbers that a run uses at most once each, and the ranges of them that agents hold.
//
// With V VUs, number n of a pool belongs to VU n mod V, and floor(n / V) is called its round. When a scenario starts,
// each load thread gets all rounds of the VUs that it runs, without any message. If a VU later moves to another agent,
// its remaining rounds move with it (core/handover).

import type { Executor, Plan, Scenario } from "../types.ts";
import { hasFixedIterations, iterationsDue } from "./iteration-shares.ts";
import { rowRangesOf } from "./row-ranges.ts";
import { plannedVus } from "./vu-ids.ts";
import { hasVuTime } from "./vu-time.ts";

/** The upper bound of a script's iteration numbers. It exceeds the iterations that any plan may have. */
export const MAX_SCRIPT_NUMBER = 2 ** 40;
/** A `unique` table of up to this many rows is divided fully at the start. Handing out rows later would be too slow. */
const MAX_ROWS_WITHOUT_RESERVE = 100;

export interface Pool {
  /** "numbers" are a script's `iterationInTest`, "rows" a `unique` table's, and "sequence" is of `Scenario.sequences`. */
  readonly kind: "iterations" | "numbers" | "rows" | "sequence";
  readonly scenario: number;
  readonly table?: string;
  readonly vus: number;
  /** The place of VU 0, which is 0 by default. */
  readonly firstPlace?: number | undefined;
  readonly total: number;
  /** If false, the unused numbers of this pool never move to another agent. */
  readonly isMovable: boolean;
  /** True if each VU logs in with its own row of a `unique` table. Such a VU changes agent only if its agent leaves. */
  readonly hasVuRows?: boolean;
}

/** A slice of one VU's numbers in a pool, from its `from`-th to before its `to`-th. `pool` indexes `poolsOf`. */
export interface Range {
  readonly pool: number;
  readonly vu: number;
  readonly from: number;
  readonly to: number;
}

/** An instruction from core/ to the load engine to move `Range`s. The engine applies each field once, top to bottom. */
export interface Order {
  readonly sequence: number;
  /** The load engine gives back all unused numbers of these VUs. */
  readonly release: readonly Pick<Range, "pool" | "vu">[];
  /** For each range, the load engine gives back the VU's next `to - from` numbers, and keeps the rest. */
  readonly lend?: readonly Range[];
  /** For each pool, a VU may use only its first `limit` numbers. Infinity means no limit. */
  readonly limits: readonly number[];
  readonly add: readonly Range[];
}

/** The part of an `Assignment` that moves unused iterations and data rows between agents. */
export interface RangeOrders {
  /** The engine has not confirmed these orders yet. */
  readonly orders: readonly Order[];
  /** True if the agent is leaving. The load engine then gives back its unused numbers instead of dropping them. */
  readonly handsOver: boolean;
  /** True if the swarm has other agents. A load engine that has run out of iterations then waits, as it may get more. */
  readonly isInSwarm: boolean;
}

/** The load engine's report to the swarm logic (core/) about its unused numbers. It never leaves the agent. */
export interface RangeReport {
  /** The `sequence` of the last `Order` that was applied. */
  readonly applied: number;
  readonly held: readonly Range[];
  /** Lists, as empty ranges, the VUs that have used up their shared iterations and may take those of other local VUs. */
  readonly usedUp?: readonly Range[];
  /** The ranges that the load engine gives back. Each is reported once, and the engine then forgets it. */
  readonly released: readonly Range[];
  /** For each pool, true if a load thread has reached the limit in `Order.limits` or has no numbers left. */
  readonly isLimited: readonly boolean[];
  /** True if the engine is done, unless it gets more iterations. */
  readonly isIdle: boolean;
}

/** The load engine attaches these to a snapshot of the results. They never leave the agent. */
export interface WithRanges {
  readonly ranges?: RangeReport | undefined;
  /** True in the report after the engine's process has died. Its replacement does not know what was already sent. */
  readonly hasDied?: true;
}

const pools = new WeakMap<Plan, readonly Pool[]>();

export function poolsOf(plan: Plan): readonly Pool[] {
  return pools.getOrInsertComputed(plan, () =>
    plan.scenarios.flatMap((scenario, i) => {
      const { firstPlace } = scenario;
      const all = [...poolsOfScenario(plan, scenario, i), ...sequencesOf(scenario, i)];
      return firstPlace ? all.map((pool) => ({ ...pool, firstPlace })) : all;
    }),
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

/** Returns how many of a pool's numbers belong to a VU. */
export function roundCountOf({ vus, total }: Pool, vu: number): number {
  return Math.max(0, Math.ceil((total - vu) / vus));
}

export function placeOfRange(all: readonly Pool[], { pool, vu }: Pick<Range, "pool" | "vu">): number {
  return (all[pool]!.firstPlace ?? 0) + vu;
}

/** Returns a string that is equal for the ranges of one VU in one pool. */
export function keyOf({ pool, vu }: Pick<Range, "pool" | "vu">): string {
  return `${pool} ${vu}`;
}
