// Describes when an agent was allowed to send load. The load threads and the simulator check past instants against it.

/** The time until which an agent may send load, and the latest gap in which it could not. All times use one clock. */
export interface Lease {
  readonly untilMs: number;
  /** The number of times the lease was renewed after it had lapsed. If it is 0, there has been no gap. */
  readonly generation: number;
  /** The latest gap lies between `lapsedAtMs` and `renewedAtMs`. No arrivals in that gap belong to this agent. */
  readonly lapsedAtMs: number;
  readonly renewedAtMs: number;
  /**
   * When the lease was renewed, the agent's share had not changed since this time, so no other agent has taken it over
   * in the gap. It is Infinity if the share was moving.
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
