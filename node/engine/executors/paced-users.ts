// Implements constant pacing. A VU starts each iteration a fixed time after it started the previous iteration, or later
// if the previous iteration is still running.

import { ON_TIME_MS } from "../../budget/limits.ts";

export interface Paced {
  /** The VU starts no iteration before this swarm time. */
  dueMs: number;
  /** This is true from the start of an iteration until `release` has found the VU due. */
  isPaced: boolean;
}

/** Returns true if the VU must still wait. Once `release` has found a VU due, it stays due even if the clock goes back. */
export function isEarly({ isPaced, dueMs }: Paced, nowMs: number): boolean {
  return isPaced && nowMs < dueMs;
}

export class PacedUsers<U extends Paced> {
  readonly #pacingMs: number;
  /** All VUs have the same pacing, so they become due in the order in which they started. */
  #queue: { readonly user: U; readonly dueMs: number }[] = [];
  #next = 0;

  constructor(pacingMs: number) {
    this.#pacingMs = pacingMs;
  }

  get nextAtMs(): number {
    return this.#queue[this.#next]?.dueMs ?? Number.POSITIVE_INFINITY;
  }

  /** Schedules the VU's next start. Small timer delays are ignored, because they would add up and lower the rate. */
  onStart(user: U, nowMs: number): void {
    const isOnTime = nowMs - user.dueMs <= Math.min(ON_TIME_MS, this.#pacingMs / 2);
    user.dueMs = (isOnTime ? user.dueMs : nowMs) + this.#pacingMs;
    user.isPaced = true;
    this.#queue.push({ user, dueMs: user.dueMs });
  }

  /** Calls `onDue` for each VU that has become due and has not started another iteration since. */
  release(nowMs: number, onDue: (user: U) => void): void {
    while (this.nextAtMs <= nowMs) {
      const { user, dueMs } = this.#queue[this.#next++]!;
      if (user.dueMs !== dueMs) continue;
      user.isPaced = false;
      onDue(user);
    }
    if (2 * this.#next <= this.#queue.length) return;
    this.#queue = this.#queue.slice(this.#next);
    this.#next = 0;
  }
}
