// What is kept of one member that somebody has accused: the newest word of each accuser, and what follows from these.

import type { Suspicion, ViewMember } from "../../frame.ts";
import { WITHDRAWAL_TOLD_MS } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import type { Tally } from "./tally.ts";

export interface Entry {
  readonly suspicion: Suspicion;
  /** Of the target, when it was accused: a newer one voids it. */
  readonly incarnation: number;
  readonly heardMs: number;
}

/** A member that somebody has accused. */
export interface Suspect {
  /** In the current view; -1 if it is in it no longer. */
  position: number;
  /** Accuser -> the newest of it. */
  readonly entries: Map<MemberId, Entry>;
  /** Who accuses it of those who observe it in the current view, and in those just before; null until that is asked for. */
  tallies: readonly Tally[] | null;
  /** Whether it was excluded in the first pass over all: one more accuser changes nothing then. */
  isClear: boolean;
  /** Whether it is closed, and how long that is so if nothing more is heard; null until that is asked for. */
  closed: { readonly is: boolean; readonly untilMs: number } | null;
  /** What new neighbours are told of it; null until that is asked for. */
  told: Told | null;
}

export interface Told {
  readonly list: readonly Suspicion[];
  /** Then something of it need not be told any more. */
  readonly untilMs: number;
}

export function suspects(entry: Entry | undefined, target: ViewMember | undefined): boolean {
  return entry !== undefined && entry.suspicion.kind !== "none" && entry.incarnation >= (target?.incarnation ?? 0);
}

/** By anybody who has not taken it back, and since it last came in. */
export function isSaidClosed({ entries }: Suspect, member: ViewMember): boolean {
  for (const entry of entries.values()) if (entry.suspicion.kind === "closed" && suspects(entry, member)) return true;
  return false;
}

/** Until when new neighbours are told of it: of what was taken back not for ever. */
export function toldUntilMs({ suspicion, heardMs }: Entry): number {
  return suspicion.kind === "none" ? heardMs + WITHDRAWAL_TOLD_MS : Number.POSITIVE_INFINITY;
}

export function toldOf({ entries }: Suspect, nowMs: number): Told {
  const list: Suspicion[] = [];
  let untilMs = Number.POSITIVE_INFINITY;
  for (const entry of entries.values()) {
    const until = toldUntilMs(entry);
    if (nowMs >= until) continue;
    list.push(entry.suspicion);
    untilMs = Math.min(untilMs, until);
  }
  return { list, untilMs };
}
