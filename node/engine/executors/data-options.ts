// Builds what a scenario needs in one load thread to number a script's iterations and to use unique rows.

import { createRequire } from "node:module";
import type { Ownership, OwnershipOptions } from "../../plan/schedule/ownership.ts";
import type { RangeTable } from "../../plan/schedule/range-table.ts";
import type { Plan } from "../../plan/types.ts";
import type { UniqueRows } from "../data/unique-rows.ts";
import type { ScriptNumbers } from "./script-numbers.ts";

const require = createRequire(import.meta.url);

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

/** A thread calls this before a run starts, so that loading does not delay the first iterations. */
export function loadDataModules(plan: Plan): void {
  if (!plan.numbersIterations && !hasUniqueRows(plan)) return;
  require("../../plan/schedule/ownership.ts");
  if (plan.numbersIterations) require("./script-numbers.ts");
  else require("../data/unique-rows.ts");
}

function hasUniqueRows({ data }: Plan): boolean {
  return Object.values(data).some(({ order }) => order === "unique");
}

/** Builds the options of one scenario. Their modules are loaded lazily, because most scenarios need none. */
export function dataOptionsOf(plan: Plan, index: number, owned: Owned, nowMs: () => number): DataOptions {
  const { thread, tables } = owned;
  const none = { ownership: null, uniqueRows: null, scriptNumbers: null, tables, deal: null };
  // Skip the tables of scenarios with a fixed iteration count, because their executor fills those tables itself.
  const dealt = tables.filter(({ pool }) => pool.kind !== "iterations");
  if (!plan.numbersIterations && !hasUniqueRows(plan)) return none;
  const owners = require("../../plan/schedule/ownership.ts") as typeof import("../../plan/schedule/ownership.ts");
  const ownership = new owners.Ownership(owned);
  const deal = (): void => {
    for (const table of dealt) if (!table.hasDealt(thread)) table.deal(thread, ownership.firstStripe());
  };
  if (plan.numbersIterations) {
    if (dealt.length === 0) return { ...none, ownership };
    const numbers = require("./script-numbers.ts") as typeof import("./script-numbers.ts");
    return { ...none, ownership, deal, scriptNumbers: new numbers.ScriptNumbers(dealt[0]!) };
  }
  const rows = require("../data/unique-rows.ts") as typeof import("../data/unique-rows.ts");
  return { ...none, ownership, deal, uniqueRows: new rows.UniqueRows(plan, index, ownership, nowMs, dealt) };
}
