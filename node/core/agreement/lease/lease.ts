// The lease says until when this agent may send load. It counts from the newest window with heartbeats of a quorum.
//
// Other members never see it. They compute when it must have ended (handoff-barrier.ts), and then take over its stripe. So
// a lease may always end earlier than they assume, but never later. It lasts `LEASE_WINDOWS`, or `SHORT_LEASE_WINDOWS`
// while links seem to fail. A long lease, granted during a slowdown, is one that failing links do not shorten.

import { assert } from "../../assert.ts";
import {
  LEASE_RENEWAL_MS,
  LEASE_WINDOWS,
  IDLE_MAJORITY_WINDOWS,
  SHORT_LEASE_WINDOWS,
  startOf,
  SHORT_LEASE_MODE_WINDOWS,
  SLOWDOWN,
} from "../../limits.ts";
import type { TimeoutScale } from "../failure-detector/slowdown.ts";

export class Lease {
  #majorityWindow = Number.NEGATIVE_INFINITY;
  #longLeaseWindow = Number.NEGATIVE_INFINITY;
  #shortUntilWindow = Number.NEGATIVE_INFINITY;
  /** The value of `#majorityWindow` when the lease last expired. Only heartbeats of a later window can renew the lease. */
  #expiredMajorityWindow = Number.NEGATIVE_INFINITY;

  /** Returns the newest window with heartbeats from a majority that does not exclude this agent. */
  get majorityWindow(): number {
    return this.#majorityWindow;
  }

  /** Records that a majority that does not exclude this agent sent heartbeats in `window`. */
  sawMajority(window: number): void {
    this.#majorityWindow = Math.max(this.#majorityWindow, window);
  }

  /** Returns the newest window in which a majority granted this agent a long lease. */
  get longLeaseWindow(): number {
    return this.#longLeaseWindow;
  }

  sawLongLease(window: number): void {
    this.#longLeaseWindow = Math.max(this.#longLeaseWindow, window);
  }

  /**
   * Returns the load threads' deadline under a long lease, which link failures do not shorten. The deadline may lie
   * further ahead than usual, because a main thread that is short of CPU renews it late. This still applies just after
   * the timeouts have returned to normal, because only then does it become clear whether the CPU shortage is over.
   */
  longUntilMs(nowMs: number, slowdown: TimeoutScale): number {
    const endMs = startOf(this.#longLeaseWindow + LEASE_WINDOWS + 1);
    const waitMs = Math.max(slowdown.scale(LEASE_RENEWAL_MS), SLOWDOWN.factors[0] * LEASE_RENEWAL_MS);
    return endMs > nowMs ? Math.min(endMs, nowMs + waitMs) : Number.NEGATIVE_INFINITY;
  }

  /** Returns true if a majority's heartbeats arrived recently enough for idle mode, in which heartbeats travel slowly. */
  hasRecentMajority(window: number): boolean {
    return window <= this.#majorityWindow + IDLE_MAJORITY_WINDOWS;
  }

  /**
   * Starts or extends short-lease mode. Links appear to be failing, so other members may already assume the short
   * lease.
   */
  shorten(window: number): void {
    this.#shortUntilWindow = window + SHORT_LEASE_MODE_WINDOWS;
  }

  isShort(window: number): boolean {
    return window < this.#shortUntilWindow;
  }

  /**
   * Returns the swarm time at which the lease ends, or -Infinity if it has expired. Call this in every time window,
   * because an expiry is recorded only here.
   */
  untilMs(window: number): number {
    if (this.#expiredMajorityWindow >= this.#majorityWindow) return Number.NEGATIVE_INFINITY;
    const windows = this.isShort(window) ? SHORT_LEASE_WINDOWS : LEASE_WINDOWS;
    if (window <= this.#majorityWindow + windows) return this.#endMs(windows);
    this.#expiredMajorityWindow = this.#majorityWindow;
    return Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns the deadline for the load threads, which must be safe even if the main thread stalls. It is at most
   * `LEASE_RENEWAL_MS` away, and it assumes that short-lease mode begins at `degradedFromMs`.
   */
  renewedUntilMs(window: number, nowMs: number, degradedFromMs: number): number {
    const untilMs = Math.min(
      this.untilMs(window),
      nowMs + LEASE_RENEWAL_MS,
      Math.max(this.#endMs(SHORT_LEASE_WINDOWS), degradedFromMs),
    );
    const shortEndMs = startOf(this.#majorityWindow + SHORT_LEASE_WINDOWS + 1);
    assert(untilMs <= shortEndMs || window >= this.#shortUntilWindow, "while links fail, the lease is the short one");
    return untilMs;
  }

  /** Returns the swarm time at which a lease of the given number of windows ends. */
  #endMs(windows: number): number {
    return startOf(this.#majorityWindow + windows + 1);
  }
}
