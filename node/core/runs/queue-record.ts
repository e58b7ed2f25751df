// Provides pure functions on the order in which runs with `start.queue` take turns.
//
// Clocks cannot give that order, because an agent that has not joined yet may be minutes off. So a member gives each
// queued run a place above that of every unfinished run that it knows, as in Lamport's bakery algorithm. Runs that are
// published at the same moment may get the same place, and then their ids decide.

import type { RunControl, RunRecord } from "../records.ts";

/** Returns whether a run is queued and has not had its turn. Until then, no agent prepares it or runs its setup. */
export function awaitsTurn({ spec, control }: RunRecord): boolean {
  return spec.plan.start.queue === true && control.turnAtMs === undefined;
}

/** Returns the place for a run that is queued now. It is at least the swarm's time, to be comparable with other runs. */
export function nextPlace(unfinished: readonly RunRecord[], nowMs: number): number {
  const places = unfinished.map(placeOf).filter(Number.isFinite);
  return Math.floor(Math.max(nowMs, ...places)) + 1;
}

/** A queued run is last until it has a place. A start time comes from the swarm's clock, so it corrects the publisher's. */
function placeOf({ spec, control }: RunRecord): number {
  if (spec.plan.start.queue === true) return control.place ?? Number.POSITIVE_INFINITY;
  return Math.min(spec.publishedAtMs, control.startAtMs ?? Number.POSITIVE_INFINITY);
}

/** Orders runs by their turns. A run that has had its turn stays ahead, even of an earlier one that became known late. */
export function byTurn(a: RunRecord, b: RunRecord): number {
  const rankOf = (run: RunRecord): number => (run.control.turnAtMs === undefined ? placeOf(run) : 0);
  if (rankOf(a) !== rankOf(b)) return rankOf(a) < rankOf(b) ? -1 : 1;
  return a.spec.id < b.spec.id ? -1 : Number(a.spec.id > b.spec.id);
}

/** Returns whether `queued` has had its turn after waiting for `earlier`. */
export function hasWaitedFor(queued: RunRecord, earlier: RunRecord): boolean {
  const { turnAtMs, lineage } = queued.control;
  if (turnAtMs === undefined || lineage !== earlier.control.lineage) return false;
  const ofEarlier = earlier.control.turnAtMs;
  return ofEarlier === undefined ? placeOf(earlier) < placeOf(queued) : ofEarlier < turnAtMs;
}

/** Returns `winner`, which is `a` or `b`, with the lower place of both. A turn counts only in the swarm that gave it. */
export function withTurn(winner: RunControl, a: RunControl, b: RunControl): RunControl {
  const place = Math.min(a.place ?? Infinity, b.place ?? Infinity);
  const turnAtMs = Math.min(...[a, b].map((one) => (one.lineage === winner.lineage && one.turnAtMs) || Infinity));
  if (place === (winner.place ?? Infinity) && turnAtMs === (winner.turnAtMs ?? Infinity)) return winner;
  return { ...winner, ...(place < Infinity && { place }), ...(turnAtMs < Infinity && { turnAtMs }) };
}

/** Returns "" for a run that is not queued. Agents compare the digest of this text, so it is part of the protocol. */
export function turnText({ place, turnAtMs }: RunControl): string {
  return place === undefined ? "" : `|${place} ${turnAtMs}`;
}
