// Builds what a scenario needs in one load thread to number a script's iterations and to use unique rows.

import { Ownership, type OwnershipOptions } from "../../plan/schedule/ownership.ts";
import type { RangeTable } from "../../plan/schedule/range-table.ts";
import type { Plan } from "../../plan/types.ts";
import { UniqueRows } from "../data/unique-rows.ts";
import { ScriptNumbers } from "./script-numbers.ts";

export interface DataOptions {
  /** Tracks this thread's part of the load over time. Pass it every change, and call its `followLease` in each `turn`. */
  readonly ownership: Ownership | null;
  readonly uniqueRows: UniqueRows | null;
  readonly scriptNumbers: ScriptNumbers | null;
  /** The tables of the iteration numbers and data rows that this agent owns in the scenario. */
  readonly tables: readonly RangeTable[];
  /** Adds the thread's initial numbers and rows to `tables`. Call it once the scenario has begun and may send load. */
  readonly deal: (() => void) | null;
}

interface Owned extends OwnershipOptions {
  readonly thread: number;
  readonly tables: readonly RangeTable[];
}

export function dataOptionsOf(plan: Plan, index: number, owned: Owned, nowMs: () => number): DataOptions {
  const { thread, tables } = owned;
  const none = { ownership: null, uniqueRows: null, scriptNumbers: null, tables, deal: null };
  if (!plan.numbersIterations && !Object.values(plan.data).some(({ order }) => order === "unique")) return none;
  const ownership = new Ownership(owned);
  // Skip the tables of scenarios with a fixed iteration count, because their executor fills those tables itself.
  const dealt = tables.filter(({ pool }) => pool.kind !== "iterations");
  const deal = (): void => {
    for (const table of dealt) if (!table.hasDealt(thread)) table.deal(thread, ownership.firstStripe());
  };
  if (!plan.numbersIterations)
    return { ...none, ownership, deal, uniqueRows: new UniqueRows(plan, index, ownership, nowMs, dealt) };
  return { ...none, ownership, ...(dealt.length > 0 && { deal, scriptNumbers: new ScriptNumbers(dealt[0]!) }) };
}
