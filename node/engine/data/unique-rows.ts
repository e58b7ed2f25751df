// Hands out the rows of the `unique` tables that one scenario reads in one load thread, each at most once in the run.

import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import type { Ownership } from "../../plan/schedule/ownership.ts";
import type { RangeTable } from "../../plan/schedule/range-table.ts";
import { type RowRange, rowRangesOf } from "../../plan/schedule/row-ranges.ts";
import { hasVuTime } from "../../plan/schedule/vu-time.ts";
import type { Plan } from "../../plan/types.ts";
import { NO_ROW, RowSupply } from "./row-supply.ts";

interface Source extends RowRange {
  /** Null if the iteration number or VU number serves as the row index. That requires unique numbers without gaps. */
  readonly supply: RowSupply | null;
  /** The rows that were set aside for VUs before they started an iteration. */
  readonly held: Map<number, number>;
}

export class UniqueRows {
  readonly #sources = new Map<string, Source>();
  /** The VUs that found no row in their latest iteration. */
  readonly #starved = new Set<number>();

  /** Each of `tables` tracks this agent's rows of one data table whose unused rows can move to other agents. */
  constructor(
    plan: Plan,
    scenario: number,
    ownership: Ownership,
    nowMs: () => number,
    tables: readonly RangeTable[] = [],
  ) {
    const { executor } = plan.scenarios[scenario]!;
    for (const [name, { order }] of Object.entries(plan.data)) {
      const range = order === "unique" ? rowRangesOf(plan, name)[scenario]! : null;
      if (range === null) continue;
      const isNumbered = range.isPerVu ? hasFixedIterations(executor) : !hasVuTime(executor);
      const table = tables.find(({ pool }) => pool.table === name);
      const supply = isNumbered ? null : new RowSupply(range.count, plan.scenarios[scenario]!, ownership, nowMs, table);
      this.#sources.set(name, { ...range, supply, held: new Map() });
    }
  }

  /** Returns the index of a row for the iteration with this number, or NO_ROW. */
  take(table: string, number: number, vu: number): number {
    const source = this.#sources.get(table);
    if (source === undefined) return NO_ROW;
    const { first, count, supply, held, isPerVu } = source;
    const row = supply === null ? (isPerVu ? vu : number) : (held.get(vu) ?? supply.take());
    held.delete(vu);
    if (row !== NO_ROW && row < count) return first + row;
    this.#starved.add(vu);
    return NO_ROW;
  }

  /**
   * Returns true if a VU should wait, because its thread has joined the scenario late and the rows that it needs are
   * still to come. Otherwise every new agent would report that the table has run out.
   */
  mustWait(vu: number, isFirstIteration: boolean): boolean {
    for (const { supply, held, isPerVu } of this.#sources.values()) {
      if (supply === null || !supply.isFillingUp || held.has(vu) || (isPerVu && !isFirstIteration)) continue;
      const row = supply.take();
      if (row === NO_ROW) return true;
      held.set(vu, row);
    }
    return false;
  }

  /** Returns true if the VU found no row in its latest iteration, and clears that flag. */
  wasStarved(vu: number): boolean {
    return this.#starved.delete(vu);
  }
}
