// Describes when an agent was allowed to send load.

/**
 * The main thread must renew the load threads' permission to send (their lease) within this time. Otherwise they stop,
 * because the main thread may be stalled.
 */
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
export function ownedAgainFromMs({ renewedAtMs, shareKeptSinceMs }: Lease): number {
  return Math.min(renewedAtMs, shareKeptSinceMs);
}

/**
 * The longest lease lapse whose missed arrivals are still started late, unless another agent has taken them. A higher
 * value would overflow the queue of late arrivals, because a stall can last a second longer than the lapse.
 */
const MAX_KEPT_GAP_MS = 1000;

/** Returns true if the lease has lapsed so recently that the arrivals since then should wait for its renewal. */
export function awaitsRenewal({ untilMs }: Lease, nowMs: number): boolean {
  return nowMs - untilMs <= MAX_KEPT_GAP_MS;
}

/** Returns the time until which this agent must skip the arrivals of the latest gap in its lease. */
export function skippedUntilMs(lease: Lease): number {
  return lease.renewedAtMs - lease.lapsedAtMs <= MAX_KEPT_GAP_MS ? ownedAgainFromMs(lease) : lease.renewedAtMs;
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
