// Defines the bounds that the scenarios check. They are those of docs/guarantees.md, or are derived from them.

import { ZOMBIE_LINK_MS } from "../../node/core/limits.ts";
import { MAX_SERIES } from "../../node/metrics/series/series.ts";
import type { MarkKind, Guarantee } from "./scenario.ts";

/** The takeover bound if the other agents see the failed agent's connections close. */
export const CLOSED_MS = 3000;
/**
 * The takeover bound for closed connections while other membership changes are being agreed, which takes several
 * commits.
 */
export const CLOSED_IN_CHURN_MS = 5500;
/** The takeover target if an agent falls silent and its connections stay open. */
export const SILENT_MS = 7000;
/**
 * The guaranteed takeover bound for a silent agent. It applies where the target cannot be met: a swarm of two uses a
 * longer timeout, and in an asymmetric partition the silence begins later.
 */
export const SILENT_AT_WORST_MS = 8000;
/**
 * The takeover bound for agents that can send but not receive. They fall silent only once they close their dead links.
 */
export const CANNOT_RECEIVE_MS = ZOMBIE_LINK_MS + SILENT_AT_WORST_MS;
/** A paused process carries its share again within this time after it resumes. */
const RESUMED_MS = 3000;
/**
 * The recovery bound after a partition heals. TCP resumes only at its next retransmission, which can take as long as
 * the partition lasted.
 */
export const HEALED_MS = 10_000;

export function takesOver(after: MarkKind | readonly MarkKind[], withinMs: number): Guarantee {
  return { name: "takes over", after: typeof after === "string" ? [after] : after, withinMs };
}

export const AFTER_HEAL = takesOver("heal", HEALED_MS);
export const AFTER_RESUME = takesOver("resume", RESUMED_MS);
export const SEAMLESS: Guarantee = { name: "seamless", within: 0.01 };
export const NEWCOMERS: Guarantee = { name: "newcomers", withinMs: 5000 };
export const CONSERVES: Guarantee = { name: "conserves" };
/** A run with this many tag values overflows even if a quarter of the agents report nothing. */
export const TOO_MANY_USERS = 1.4 * MAX_SERIES;
export const SAME_SUMMARY: Guarantee = { name: "same summary" };
export const NO_FALSE_STOPS: Guarantee = { name: "no false stops" };
export const NO_FALSE_LOSSES: Guarantee = { name: "no false losses" };
export const STOPS: Guarantee = { name: "stops", withinMs: 1000, isolatedMs: 10_000 };
