// When load might be offered: what the load threads and the simulator judge the past by.

/** Until when load may be offered, and the last time during which it might not. All on one clock. */
export interface Lease {
  readonly untilMs: number;
  /** How often a lapsed lease was renewed; 0: never, then there is no gap. */
  readonly generation: number;
  /** The latest gap: after the one and before the other instant, nothing was due here. */
  readonly lapsedAtMs: number;
  readonly renewedAtMs: number;
}

/** The lease of runs that hold their share whatever happens. */
export const UNBOUNDED: Lease = {
  untilMs: Number.POSITIVE_INFINITY,
  generation: 0,
  lapsedAtMs: Number.NEGATIVE_INFINITY,
  renewedAtMs: Number.NEGATIVE_INFINITY,
};

/** Whether load might be offered at an instant that has passed, as far as is known: of the gaps the latest is. */
export function covers({ untilMs, lapsedAtMs, renewedAtMs }: Lease, atMs: number): boolean {
  return atMs <= untilMs && (atMs <= lapsedAtMs || atMs >= renewedAtMs);
}
