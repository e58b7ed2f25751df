// Describes when an agent was allowed to send load.

/** The load threads stop if the main thread has not renewed their lease within this time, since it may be stalled. */
export const LEASE_RENEWAL_MS = 1000;

/** The time until which an agent may send load, and the latest gap in that permission. All times use the same clock. */
export interface Lease {
  readonly untilMs: number;
  /** The number of times the lease was renewed after it had lapsed. If it is 0, there has been no gap. */
  readonly generation: number;
  /** The latest gap lies between `lapsedAtMs` and `renewedAtMs`. The agent sent nothing in it. */
  readonly lapsedAtMs: number;
  readonly renewedAtMs: number;
  /** As of the last renewal, no other agent can have taken over this agent's part of the load since this time. */
  readonly shareKeptSinceMs: number;
}

/** A lease that never expires, used for runs with `onMinority: hold`. */
export const UNBOUNDED: Lease = {
  untilMs: Number.POSITIVE_INFINITY,
  generation: 0,
  lapsedAtMs: Number.NEGATIVE_INFINITY,
  renewedAtMs: Number.NEGATIVE_INFINITY,
  shareKeptSinceMs: Number.POSITIVE_INFINITY,
};

/** Returns the time after a lease lapse from which no other agent can have held this agent's part of the load. */
function ownedAgainFromMs({ renewedAtMs, shareKeptSinceMs }: Lease): number {
  return Math.min(renewedAtMs, shareKeptSinceMs);
}

/**
 * Arrivals wait this long for a lease that has lapsed. After that the lease counts as lost, and they are never sent. A lower
 * value would lose the arrivals of a stall, and with a higher one an agent would send old ones when its quorum is back.
 */
export const MAX_KEPT_GAP_MS = 1000;

/**
 * Returns the period in which others may have held this agent's part of the load, if the lease has lapsed since it was
 * `seen`. A lease records only its latest expiry, so after several the period begins where `seen` ended.
 */
export function gapSince(seen: Lease, lease: Lease): { readonly fromMs: number; readonly toMs: number } | null {
  if (lease.generation === seen.generation) return null;
  const fromMs = lease.generation === seen.generation + 1 ? lease.lapsedAtMs : seen.untilMs;
  return fromMs < ownedAgainFromMs(lease) ? { fromMs, toMs: ownedAgainFromMs(lease) } : null;
}

/** Returns true if this agent certainly held its part of the load at `atMs`. Only the lease's latest lapse is known. */
export function ownedShareAt(lease: Lease, atMs: number): boolean {
  return atMs <= lease.untilMs && (atMs <= lease.lapsedAtMs || atMs >= ownedAgainFromMs(lease));
}

/** Returns for how long the lease allowed load between two past instants. Only the latest gap is known. */
export function leasedMs({ untilMs, lapsedAtMs, renewedAtMs }: Lease, fromMs: number, toMs: number): number {
  const endMs = Math.min(toMs, untilMs);
  const gapMs = Math.max(0, Math.min(endMs, renewedAtMs) - Math.max(fromMs, lapsedAtMs));
  return Math.max(0, endMs - fromMs - gapMs);
}
