// This file delays an agent's heartbeat until its set of excluded members has stopped changing.
//
// A heartbeat names the members that its sender excludes, and each distinct set is gossiped to all members. While many
// suspicions are spreading, every agent has a different set. When 800 simulated agents lost a quarter of their members,
// the delay reduced the heartbeat entries sent in half a second from 3.4 million to 37,000.

import { STABLE_MS, startOf, UNSTABLE_MS } from "../../limits.ts";

export class HeartbeatDebounce {
  /** The window whose heartbeat has yet to be sent, or null if none is pending. */
  #window: number | null = null;
  #changedMs = Number.NEGATIVE_INFINITY;

  /** Sets the window for which a heartbeat is pending. Null cancels the pending heartbeat. */
  setPending(window: number | null): void {
    this.#window = window;
  }

  /** Records that a suspicion has arrived that may change the set of excluded members. */
  mayChange(nowMs: number): void {
    this.#changedMs = nowMs;
  }

  /**
   * Returns the time at which to send the heartbeat unless another suspicion arrives, or Infinity if none is pending.
   */
  dueMs(): number {
    if (this.#window === null) return Number.POSITIVE_INFINITY;
    return Math.min(this.#changedMs + STABLE_MS, startOf(this.#window) + UNSTABLE_MS);
  }
}
