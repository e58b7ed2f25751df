// This file counts the observers of a member and decides whether enough of them suspect it.

import type { Bitset } from "../../frame.ts";
import type { MemberId } from "../../records.ts";
import { bitsOf, has } from "../../view/bitset.ts";
import type { AgreedView } from "../../view/view.ts";

/**
 * With at least this many observers, suspicions from exactly half of them exclude a member. A member with fewer
 * observers needs more than half, because two simultaneous false suspicions are too likely.
 */
const MIN_OBSERVERS_FOR_HALF = 6;

/** Records which of one member's observers suspect it, in one view. A member has at most ten observers. */
export interface Tally {
  /** Holds each observer's position in the current view, or -1 if it has been removed. */
  readonly positions: readonly number[];
  /** Bit i is set if the observer at `positions[i]` suspects the member. */
  suspectingBits: number;
}

/** Builds the tally for the member at `position` in `view`, which may be the current view or an older one. */
export function tally(
  view: AgreedView,
  position: number,
  current: AgreedView,
  isSuspecting: (observer: MemberId) => boolean,
): Tally {
  const observers = view.neighboursOf(position);
  const currentPositions = view === current ? null : view.positionsIn(current);
  let suspectingBits = 0;
  observers.forEach((one, i) => {
    if (isSuspecting(view.memberAt(one).id)) suspectingBits |= 1 << i;
  });
  return {
    positions: currentPositions === null ? observers : observers.map((one) => currentPositions[one]!),
    suspectingBits,
  };
}

/**
 * Records whether the observer at a position of the current view suspects the member. Returns true if the tally
 * changed.
 */
export function note(counted: Tally, observer: number, isSuspecting: boolean): boolean {
  const i = counted.positions.indexOf(observer);
  if (i < 0 || ((counted.suspectingBits >>> i) & 1) === (isSuspecting ? 1 : 0)) return false;
  counted.suspectingBits ^= 1 << i;
  return true;
}

/**
 * Returns true if none of the observers of the member at `position` in `view` is in `counting`. Returns false for a
 * member that had no observers there, because it was alone or not in that view (-1).
 */
export function isUnobserved(view: AgreedView, position: number, current: AgreedView, counting: Bitset): boolean {
  if (position < 0) return false;
  const currentPositions = view.positionsIn(current);
  const observers = view.neighboursOf(position);
  return (
    observers.length > 0 &&
    observers.every((one) => currentPositions[one]! < 0 || !has(counting, currentPositions[one]!))
  );
}

/** Returns true if there are too few suspicions to exclude the member, no matter which observers count. */
export function areTooFew({ positions, suspectingBits }: Tally, isAbsent = false): boolean {
  return bitsOf(suspectingBits) < (isAbsent ? 1 : Math.min(2, positions.length));
}

/**
 * Returns true if at least half of the observers in `counting` suspect the member. `counting` holds the members that
 * are present and not excluded (null means all), so that the majority side of a partition can decide alone.
 *
 * With few observers more than half are required; otherwise two of four would evict healthy members at 20 % packet
 * loss. A single suspicion suffices only if the member is also absent, because its missing heartbeats confirm it.
 */
export function isOutvoted(counted: Tally, counting: Bitset | null, isAbsent = false): boolean {
  if (areTooFew(counted, isAbsent)) return false;
  const { positions, suspectingBits } = counted;
  let observers = 0;
  let suspecting = 0;
  for (let i = 0; i < positions.length; i++) {
    const position = positions[i]!;
    if (position < 0 || (counting !== null && !has(counting, position))) continue;
    observers++;
    suspecting += (suspectingBits >>> i) & 1;
  }
  const half = observers >= MIN_OBSERVERS_FOR_HALF ? Math.ceil(observers / 2) : Math.floor(observers / 2) + 1;
  const minSuspecting = isAbsent ? 1 : Math.min(2, positions.length);
  return suspecting >= Math.max(minSuspecting, half);
}
