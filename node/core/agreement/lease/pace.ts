// This file holds the pace of a lineage: the factor by which its members stretch their timeouts while any of them is
// short of CPU. Without it, lateness causes suspicions, and the frames that those cost cause more lateness.
//
// A member that is late says so in its heartbeats (Lifeguard, arXiv 1707.00788). The pace only delays decisions, so
// members need not agree on it. The long lease is the one part that affects safety: see `grant`.

import { LEASE_WINDOWS, SHORTAGE } from "../../limits.ts";

export class Pace {
  /** Maps each factor that a member has asked for to the last window in which it applies. */
  readonly #untilWindow = new Map<number, number>();
  #factor = 1;
  #longLeaseUntil = 0;

  /** Returns the factor as of the last `advance` or `hear`. It is 1 while no member is short of CPU. */
  get factor(): number {
    return this.#factor;
  }

  /** Records a heartbeat of `window` from a member that asks for `factor`. */
  hear(factor: number, window: number): void {
    const untilWindow = window + Math.max(SHORTAGE.minHoldWindows, SHORTAGE.holdWindows * factor);
    this.#untilWindow.set(factor, Math.max(untilWindow, this.#untilWindow.get(factor) ?? 0));
    this.#factor = Math.max(this.#factor, factor);
  }

  /** Drops the factors that no member has asked for lately. */
  advance(window: number): void {
    if (this.#factor === 1) return;
    for (const [factor, untilWindow] of this.#untilWindow) if (window > untilWindow) this.#untilWindow.delete(factor);
    this.#factor = Math.max(1, ...this.#untilWindow.keys());
  }

  /**
   * Records that a heartbeat of `window` grants a long lease, which no link failure shortens. Every later
   * frame says until when, and its receivers pass that on. A member that takes over a share has heard later heartbeats
   * from at least one member of each quorum, so it knows of every long lease that a quorum has granted.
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
