// Hands an agent's numbers of iterations and data rows to a child process in short batches. The ranges stay in the agent,
// so a process that crashes loses only what it had fetched. The simulator uses this code too.

import type { VuLists } from "./schedule/moving-vus.ts";
import type { Range, RangeOrders } from "./schedule/pools.ts";
import { RunRanges } from "./schedule/run-ranges.ts";
import type { Plan } from "./types.ts";

export type Taken = readonly [pool: number, number: number];

/** A process wants the next numbers of one VU, or with `vu` null the lowest numbers that any of `pools` has. */
export interface Want {
  readonly pools: readonly number[];
  readonly vu: number | null;
  readonly count: number;
}

export class NumberBatches {
  readonly ranges: RunRanges;
  /** For each pool, the VUs that are in the lowest round, the first one last. This saves a search for each number. */
  readonly #fronts: { version: number; vus: number[] }[];
  #limits: readonly number[] = [];
  #applied = 0;

  constructor(plan: Plan) {
    this.ranges = new RunRanges(plan, 1);
    this.#fronts = this.ranges.tables.map(() => ({ version: -1, vus: [] }));
  }

  /** Returns the lowest number of a pool that is still here, or Infinity. */
  lowest(pool: number): number {
    const table = this.ranges.tables[pool]!;
    const front = this.#fronts[pool]!;
    if (front.vus.length === 0 || front.version !== table.version) {
      const open = table.vus().filter((vu) => table.left(vu) > 0);
      const round = open.reduce((least, vu) => Math.min(least, table.roundsOf(vu).from), Number.POSITIVE_INFINITY);
      front.vus = open.filter((vu) => table.roundsOf(vu).from === round).reverse();
      front.version = table.version;
    }
    const vu = front.vus.at(-1);
    return vu === undefined ? Number.POSITIVE_INFINITY : vu + table.pool.vus * table.roundsOf(vu).from;
  }

  /** Returns fewer than `count` numbers if the rest are not here, or are not reserved for this agent yet. */
  take({ pools, vu, count }: Want): Taken[] {
    const { tables } = this.ranges;
    const roundOf = (pool: number): number => Math.floor(this.lowest(pool) / tables[pool]!.pool.vus);
    const taken: Taken[] = [];
    while (taken.length < count) {
      const pool = pools.reduce((a, b) => (roundOf(b) < roundOf(a) ? b : a));
      const next = vu ?? this.lowest(pool);
      const number = Number.isFinite(next) ? tables[pool]!.takeOf(next % tables[pool]!.pool.vus) : -1;
      if (number < 0) break;
      this.#fronts[pool]!.vus.pop();
      taken.push([pool, number]);
    }
    return taken;
  }

  /** Puts unused numbers back. An iteration whose range has moved meanwhile follows it, and a row leaves a gap. */
  giveBack(numbers: readonly Taken[]): void {
    for (const [pool, number] of numbers.toSorted((a, b) => b[1] - a[1])) {
      const table = this.ranges.tables[pool]!;
      const [vu, round] = [number % table.pool.vus, Math.floor(number / table.pool.vus)];
      const { from, to } = table.roundsOf(vu);
      if (from === round + 1) {
        table.release(vu);
        table.add({ pool, vu, from: round, to }, 0);
      } else if (table.pool.kind === "iterations") this.ranges.giveUp({ pool, vu, from: round, to: round + 1 });
    }
  }

  newOrders({ orders }: RangeOrders): RangeOrders["orders"] {
    return orders.filter(({ sequence }) => sequence > this.#applied);
  }

  /**
   * Applies orders, and returns true if a report must confirm them at once. The VUs that are `running` keep their rows
   * to finish their iteration, and the core asks again later. Rows beyond the limit go at once, because the backup may
   * have taken them over.
   */
  apply(ranges: RangeOrders, running: VuLists): boolean {
    const sets = running.map((vus) => new Set(vus));
    const mayGo = ({ pool, vu, from = 0 }: Pick<Range, "pool" | "vu"> & Partial<Range>): boolean => {
      const { kind, scenario } = this.ranges.tables[pool]!.pool;
      return (
        kind !== "sequence" || !sets[scenario]?.has(vu) || from >= (this.#limits[pool] ?? Number.POSITIVE_INFINITY)
      );
    };
    const orders = this.newOrders(ranges).map((order) => {
      const release = order.release.filter(mayGo);
      this.#limits = order.limits;
      this.#applied = order.sequence;
      if (order.lend?.length) for (const front of this.#fronts) front.vus = [];
      return { ...order, release };
    });
    return this.ranges.apply({ ...ranges, orders });
  }
}
