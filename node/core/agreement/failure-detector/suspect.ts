// This file defines the record of one suspected member: the latest message of each observer, and cached results.

import type { Suspicion, ViewMember } from "../../frame.ts";
import { WITHDRAWAL_GOSSIP_MS } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import type { Tally } from "./tally.ts";

export interface Entry {
  readonly suspicion: Suspicion;
  /** The suspected member's incarnation (as in SWIM) when it was suspected. A newer incarnation voids the suspicion. */
  readonly incarnation: number;
  readonly heardMs: number;
}

/** A member that at least one observer has suspected. */
export interface Suspect {
  /** The suspect's position in the current view, or -1 if it has been removed. */
  position: number;
  /** Maps the id of each observer to its latest suspicion or withdrawal. */
  readonly entries: Map<MemberId, Entry>;
  /** Counts the suspecting observers for the current view and for the views just before it. Null until first needed. */
  tallies: readonly Tally[] | null;
  /** True if the first pass of `Suspicions.#fixpoint` excluded this member. Further suspicions of it can then be skipped. */
  isExcludedInFirstPass: boolean;
  /**
   * Caches whether the member's links count as closed, and until when that holds without new input. Null until first
   * needed.
   */
  closed: { readonly isClosed: boolean; readonly untilMs: number } | null;
  /** Caches the messages about this member that are sent to new neighbours. Null until first needed. */
  backlog: Backlog | null;
}

export interface Backlog {
  readonly list: readonly Suspicion[];
  /** The cached `list` expires at this time, because a withdrawn suspicion in it then no longer needs to be sent. */
  readonly untilMs: number;
}

export function suspects(entry: Entry | undefined, target: ViewMember | undefined): boolean {
  return entry !== undefined && entry.suspicion.kind !== "none" && entry.incarnation >= (target?.incarnation ?? 0);
}

/** Returns true if any observer suspects the member's current incarnation as "closed" and has not withdrawn that. */
export function isSuspectedClosed({ entries }: Suspect, member: ViewMember): boolean {
  for (const entry of entries.values()) if (entry.suspicion.kind === "closed" && suspects(entry, member)) return true;
  return false;
}

/** Returns the time until which the entry is sent to new neighbours. Only withdrawals expire. */
export function backlogUntilMs({ suspicion, heardMs }: Entry): number {
  return suspicion.kind === "none" ? heardMs + WITHDRAWAL_GOSSIP_MS : Number.POSITIVE_INFINITY;
}

export function backlogOf({ entries }: Suspect, nowMs: number): Backlog {
  const list: Suspicion[] = [];
  let untilMs = Number.POSITIVE_INFINITY;
  for (const entry of entries.values()) {
    const until = backlogUntilMs(entry);
    if (nowMs >= until) continue;
    list.push(entry.suspicion);
    untilMs = Math.min(untilMs, until);
  }
  return { list, untilMs };
}
