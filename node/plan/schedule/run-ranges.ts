// Applies `Order`s, which move unused iterations and data rows between agents, to a run's `RangeTable`s, and reports
// what the tables contain.

import type { Plan } from "../types.ts";
import { keyOf, poolsOf, type Range, type RangeOrders, type RangeReport } from "./pools.ts";
import { allocateRanges, RangeTable } from "./range-table.ts";

export class RunRanges {
  /** Both lists are in the order of `poolsOf`. */
  readonly memories: readonly SharedArrayBuffer[];
  readonly tables: readonly RangeTable[];
  readonly #threads: number;
  /** For each pool of numbers, true if it holds the iterations of a `shared-iterations` scenario. */
  readonly #isShared: readonly boolean[];
  #applied: number;
  #limits: readonly number[] = [];
  #released: Range[] = [];
  /** Counts the added ranges, to assign them to the threads in round-robin order. */
  #added = 0;
  /** The threads of the VUs that were released, by `keyOf`. */
  readonly #formerThreads = new Map<string, number>();

  /** Orders with a sequence number up to `applied` are skipped, because an earlier process may have applied them. */
  constructor(plan: Plan, threads: number, applied = 0) {
    const pools = poolsOf(plan);
    this.memories = pools.map((pool) => allocateRanges(pool, threads));
    this.tables = pools.map((pool, i) => new RangeTable(pool, this.memories[i]!));
    this.#threads = threads;
    this.#isShared = pools.map(
      ({ kind, scenario }) => kind === "iterations" && plan.scenarios[scenario]!.executor.kind === "shared-iterations",
    );
    this.#applied = applied;
  }

  /** Applies new orders. Returns true if a report must confirm them. An order that only raises a limit needs no report. */
  apply(ranges: RangeOrders): boolean {
    for (const table of this.tables) table.follow(ranges);
    let isAwaited = false;
    for (const { sequence, release, lend = [], limits, add } of ranges.orders) {
      if (sequence <= this.#applied) continue;
      this.#applied = sequence;
      for (const { pool, vu } of release) this.#release(pool, vu);
      for (const { pool, vu, from, to } of lend) {
        const rounds = this.tables[pool]!.lend(vu, to - from);
        if (rounds !== null) this.#released.push({ pool, vu, ...rounds });
      }
      const isLowered = limits.some((limit, pool) => limit < (this.#limits[pool] ?? Number.POSITIVE_INFINITY));
      this.#limits = limits;
      limits.forEach((limit, pool) => this.tables[pool]!.setLimit(limit));
      isAwaited ||= isLowered || release.length + lend.length + add.length > 0;
      for (const range of add)
        if (!this.tables[range.pool]!.add(range, this.#threadFor(range))) this.#released.push(range);
    }
    return isAwaited;
  }

  /** Gives up numbers that are in no table, so that the next `report` offers them to other agents. */
  giveUp(range: Range): void {
    this.#released.push(range);
  }

  /** True if other agents may still send iterations. */
  get expectsMore(): boolean {
    return this.tables.some(({ pool, isInSwarm }) => isInSwarm && pool.isMovable && pool.kind === "iterations");
  }

  /** Returns true if a VU of this thread has fixed iterations left. */
  hasIterationsFor(thread: number): boolean {
    return this.tables.some(
      (table) =>
        table.pool.kind === "iterations" &&
        table.vus().some((vu) => table.threadOf(vu) === thread && table.left(vu) > 0),
    );
  }

  /** Reports the unused numbers on this agent. The last report of a run, with the state "done", gives them all back. */
  report(state: "busy" | "idle" | "done"): RangeReport {
    const held: Range[] = [];
    const usedUp: Range[] = [];
    this.tables.forEach((table, pool) => {
      for (const vu of table.pool.isMovable ? table.vus() : []) {
        const rounds = table.roundsOf(vu);
        if (state === "done") this.#release(pool, vu);
        else if (rounds.from < rounds.to) held.push({ pool, vu, ...rounds });
        else if (this.#isShared[pool]) usedUp.push({ pool, vu, ...rounds });
      }
    });
    const isLimited = this.tables.map((table) => table.isLimited);
    const released = this.#released.splice(0);
    const isIdle = state === "idle";
    return { applied: this.#applied, held, ...(usedUp.length > 0 && { usedUp }), released, isLimited, isIdle };
  }

  /** A VU keeps the thread that it has had on this agent, because its latest iteration may still be running there. */
  #threadFor(range: Range): number {
    const thread = this.tables[range.pool]!.threadOf(range.vu);
    return thread >= 0 ? thread : (this.#formerThreads.get(keyOf(range)) ?? this.#added++ % this.#threads);
  }

  #release(pool: number, vu: number): void {
    const thread = this.tables[pool]!.threadOf(vu);
    if (thread >= 0) this.#formerThreads.set(keyOf({ pool, vu }), thread);
    const rounds = this.tables[pool]!.release(vu);
    if (rounds !== null) this.#released.push({ pool, vu, ...rounds });
  }
}
