// While any member is short of CPU, all members stretch their timeouts by a factor, the slowdown. Without it, lateness
// causes suspicions, and the frames that those cost cause more lateness.
//
// A late member asks for a factor in its heartbeats (Lifeguard, arXiv 1707.00788). The slowdown only delays decisions, so
// members need not agree on it. The long lease is the one part that affects safety: see `grant`.

import { LEASE_WINDOWS, SLOWDOWN } from "../../limits.ts";

/** The part of `Slowdown` that code needs in order to stretch a timeout. */
export type TimeoutScale = Pick<Slowdown, "factor" | "isActive" | "scale">;

export class Slowdown {
  /** Maps each factor that a member has asked for to the last window in which it applies. */
  readonly #untilWindow = new Map<number, number>();
  #factor = 1;
  #longLeaseUntil = 0;

  /** Returns the factor as of the last `advance` or `hear`. It is 1 while no member is short of CPU. */
  get factor(): number {
    return this.#factor;
  }

  get isActive(): boolean {
    return this.#factor > 1;
  }

  /** Multiplies a timeout, in any unit, by the factor. Use "capped" for timeouts that users wait for, to limit growth. */
  scale(timeout: number, how: "full" | "capped" = "full"): number {
    return timeout * (how === "full" ? this.#factor : Math.min(this.#factor, SLOWDOWN.maxCappedFactor));
  }

  /** Records a heartbeat of `window` from a member that asks for `factor`. */
  hear(factor: number, window: number): void {
    const untilWindow = window + Math.max(SLOWDOWN.minHoldWindows, SLOWDOWN.holdWindows * factor);
    this.#untilWindow.set(factor, Math.max(untilWindow, this.#untilWindow.get(factor) ?? 0));
    this.#factor = Math.max(this.#factor, factor);
  }

  /** Drops the factors that no member has asked for lately. */
  advance(window: number): void {
    if (!this.isActive) return;
    for (const [factor, untilWindow] of this.#untilWindow) if (window > untilWindow) this.#untilWindow.delete(factor);
    this.#factor = Math.max(1, ...this.#untilWindow.keys());
  }

  /**
   * Records that a heartbeat of `window` grants a long lease, which a link failure does not shorten. Every later frame
   * carries the lease's end, and receivers pass it on. Before a member takes over load, it has heard later heartbeats
   * from at least one member of every possible quorum. It therefore knows of every long lease that was granted.
   */
  grant(window: number): void {
    this.#longLeaseUntil = Math.max(this.#longLeaseUntil, window + LEASE_WINDOWS);
  }

  /** Merges the `longLeaseUntil` of a peer's status. The peer's clock may be one window ahead. */
  hearOfLongLease(untilWindow: number, window: number): void {
    this.#longLeaseUntil = Math.max(this.#longLeaseUntil, Math.min(untilWindow, window + 1 + LEASE_WINDOWS));
  }

  /** Returns the last window that a long lease may cover. */
  get longLeaseUntil(): number {
    return this.#longLeaseUntil;
  }
}

export const NO_SLOWDOWN: TimeoutScale = new Slowdown();
