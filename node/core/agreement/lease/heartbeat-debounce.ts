// When a roll call is answered: as soon as this agent's opinion on who is gone has settled.
//
// An answer names those whom its sender excludes, and everybody is told of it. While the news of many losses spreads, every agent has
// heard of others: of 800 that lost a quarter each frame told a hundred opinions, 3.4 million in half a second instead of 37,000.

import { STABLE_MS, startOf, UNSTABLE_MS } from "../../limits.ts";

export class HeartbeatDebounce {
  /** Of the roll call that is yet to be answered. */
  #window: number | null = null;
  #changedMs = Number.NEGATIVE_INFINITY;

  /** A roll call, or none, is to be answered from now on. */
  isAsked(window: number | null): void {
    this.#window = window;
  }

  /** Something was heard that may change it. */
  mayChange(nowMs: number): void {
    this.#changedMs = nowMs;
  }

  /** When the roll call is to be answered if nothing more is heard; Infinity if none is. */
  dueMs(): number {
    if (this.#window === null) return Number.POSITIVE_INFINITY;
    return Math.min(this.#changedMs + STABLE_MS, startOf(this.#window) + UNSTABLE_MS);
  }
}
