// Virtual users that take turns: each arrival is that of one of them, who has a connection of its own.

import { usersOf } from "../../plan/schedule/round-robin.ts";
import type { Stripe } from "../../plan/schedule/stripe.ts";

/** Of the swarm's users 0 <= v < `users` those whose position lies in this worker's stripe. */
export class VuTurns {
  readonly #users: number;
  readonly #onGone: (vus: readonly number[]) => void;
  #own: ReadonlySet<number> = new Set();
  /** 1 for each that has yet to end an arrival. */
  readonly #busy: Uint8Array;

  /** `onGone` is told of those that have become another worker's and have nothing to do here. */
  constructor(users: number, onGone: (vus: readonly number[]) => void) {
    this.#users = users;
    this.#busy = new Uint8Array(users);
    this.#onGone = onGone;
  }

  follow(stripe: Stripe): void {
    const own = new Set(usersOf(stripe, this.#users));
    const gone = [...this.#own].filter((v) => !own.has(v) && this.#busy[v] === 0);
    this.#own = own;
    if (gone.length > 0) this.#onGone(gone);
  }

  /** Whose arrival it is; null if that one has yet to end another. */
  take(k: number): number | null {
    const vu = k % this.#users;
    if (this.#busy[vu] === 1) return null;
    this.#busy[vu] = 1;
    return vu;
  }

  /** Its user is free again, unless it is another worker's by now. */
  release(vu: number): void {
    this.#busy[vu] = 0;
    if (!this.#own.has(vu)) this.#onGone([vu]);
  }
}
