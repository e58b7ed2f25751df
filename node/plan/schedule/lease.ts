// Describes when an agent was allowed to send load. The load threads and the simulator check past instants against it.

/** The time until which an agent may send load, and the latest gap in which it could not. All times use one clock. */
export interface Lease {
  readonly untilMs: number;
  /** The number of times the lease was renewed after it had lapsed. If it is 0, there has been no gap. */
  readonly generation: number;
  /** The latest gap lies between `lapsedAtMs` and `renewedAtMs`. The agent sent nothing in it. */
  readonly lapsedAtMs: number;
  readonly renewedAtMs: number;
  /**
   * When the lease was renewed, no other agent could have taken over what this agent's segments gave it since this time.
   */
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

/** Returns the end of that part of the latest gap in which other agents may have owned this agent's share. */
export function ownedAgainFromMs({ renewedAtMs, shareKeptSinceMs }: Lease): number {
  return Math.min(renewedAtMs, shareKeptSinceMs);
}

/**
 * The arrivals of a gap up to this length are made up if they were still this agent's. Together with the second for which
 * a lease outlasts a stall, a larger value would overflow the backlog of late arrivals.
 */
const MAX_KEPT_GAP_MS = 1000;

/** Returns true if the lease has lapsed so recently that the arrivals since then should wait for its renewal. */
export function awaitsRenewal({ untilMs }: Lease, nowMs: number): boolean {
  return nowMs - untilMs <= MAX_KEPT_GAP_MS;
}

/** Returns the end of that part of the latest gap whose arrivals this agent must skip. */
export function skippedUntilMs(lease: Lease): number {
  return lease.renewedAtMs - lease.lapsedAtMs <= MAX_KEPT_GAP_MS ? ownedAgainFromMs(lease) : lease.renewedAtMs;
}

/** Returns true if the agent is known to have owned its share at a past instant. Only the latest gap is known. */
export function ownedShareAt(lease: Lease, atMs: number): boolean {
  return atMs <= lease.untilMs && (atMs <= lease.lapsedAtMs || atMs >= ownedAgainFromMs(lease));
}

/** Returns for how long the lease allowed load between two past instants. Only the latest gap is known. */
export function leasedMs({ untilMs, lapsedAtMs, renewedAtMs }: Lease, fromMs: number, toMs: number): number {
  const endMs = Math.min(toMs, untilMs);
  const gapMs = Math.max(0, Math.min(endMs, renewedAtMs) - Math.max(fromMs, lapsedAtMs));
  return Math.max(0, endMs - fromMs - gapMs);
}
