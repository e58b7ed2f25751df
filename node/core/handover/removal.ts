// Tells which of two members a view has removed first. Views are agreed, so both members come to the same answer.

import type { Agreement } from "../agreement/agreement.ts";
import { startOf } from "../limits.ts";
import type { LineageId, MemberId } from "../records.ts";

/** If the agent `primary` crashes, its neighbour `backup` takes over its iterations. Both were members of `view`. */
export interface Pair {
  readonly primary: MemberId;
  readonly backup: MemberId;
  readonly lineage: LineageId;
  view: number;
}

/**
 * Returns "primary" once a view that has the backup but not the primary is in effect, "backup" if the backup was
 * removed first or at the same time, and "unknown" if this agent has missed views. Otherwise it advances `pair.view` to
 * the newest view with both members, and returns "neither".
 */
export function firstRemoved(
  pair: Pair,
  agreement: Agreement,
  nowMs: number,
): "primary" | "backup" | "neither" | "unknown" {
  if (agreement.lineage.id !== pair.lineage) return "unknown";
  for (; pair.view < agreement.view.number; pair.view++) {
    const next = agreement.chain.at(pair.view + 1);
    if (next === undefined) return "unknown";
    if (!next.has(pair.backup)) return "backup";
    if (!next.has(pair.primary)) return nowMs >= startOf(next.fromWindow) ? "primary" : "neither";
  }
  return "neither";
}
