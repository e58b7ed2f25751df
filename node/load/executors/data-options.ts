// Builds what a scenario needs in one load thread to number a script's iterations and to use unique rows.

import { createRequire } from "node:module";
import type { Ownership, OwnershipOptions } from "../../plan/schedule/ownership.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import type { Plan } from "../../plan/types.ts";
import type { UniqueRows } from "../data/unique-rows.ts";
import type { ScriptNumbers } from "./script-numbers.ts";

const require = createRequire(import.meta.url);

export interface DataOptions {
  /** The thread must tell it of each change of the segments, and let it follow the lease in each turn. */
  readonly ownership: Ownership | null;
  readonly uniqueRows: UniqueRows | null;
  readonly scriptNumbers: ScriptNumbers | null;
}

/** A thread calls this before a run starts, so that loading does not delay the first iterations. */
export function loadDataModules(plan: Plan): void {
  if (plan.script === undefined && !hasUniqueRows(plan)) return;
  require("../../plan/schedule/ownership.ts");
  if (plan.script === undefined) require("../data/unique-rows.ts");
  else require("./script-numbers.ts");
}

function hasUniqueRows({ data }: Plan): boolean {
  return Object.values(data).some(({ order }) => order === "unique");
}

/** Most scenarios need none of this, so the modules are loaded only for those that do. */
export function dataOptionsOf(plan: Plan, index: number, owned: OwnershipOptions, nowMs: () => number): DataOptions {
  const { exec, executor } = plan.scenarios[index]!;
  if (exec === undefined && !hasUniqueRows(plan)) return { ownership: null, uniqueRows: null, scriptNumbers: null };
  const owners = require("../../plan/schedule/ownership.ts") as typeof import("../../plan/schedule/ownership.ts");
  const ownership = new owners.Ownership(owned);
  if (exec !== undefined) {
    const numbers = require("./script-numbers.ts") as typeof import("./script-numbers.ts");
    return { ownership, uniqueRows: null, scriptNumbers: new numbers.ScriptNumbers(ownership, plannedVus(executor)) };
  }
  const rows = require("../data/unique-rows.ts") as typeof import("../data/unique-rows.ts");
  return { ownership, uniqueRows: new rows.UniqueRows(plan, index, ownership, nowMs), scriptNumbers: null };
}
