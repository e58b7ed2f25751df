// Numbers for the virtual users of an arrival-rate scenario, which come and go as they are needed.

import { CIRCLE, owns, type Stripe, StripeWalk } from "../../plan/schedule/stripe.ts";

/**
 * Of the swarm's virtual users those are this worker's whose position lies in its stripe, as in the closed models. Numbers
 * are used again before new ones are begun. No two users that live here have the same one; who was here before the stripe
 * changed keeps its own, though that may be another worker's by then.
 */
export class VuNumbers {
  #stripe: Stripe = { low: 0, width: CIRCLE };
  #walk = new StripeWalk(this.#stripe);
  /** The least that nobody was given since the stripe changed. */
  #next = this.#walk.seek(0);
  readonly #free: number[] = [];
  /** Of users that are older than the stripe; a Set of all would be dear (bag.ts). */
  #older = new Set<number>();

  /** `living` are the numbers in use. Whoever starts the last arrivals of a stripe that is gone goes on with its numbers. */
  follow(stripe: Stripe, living: () => readonly number[]): void {
    if (stripe.width === 0 || (stripe.low === this.#stripe.low && stripe.width === this.#stripe.width)) return;
    this.#stripe = stripe;
    this.#walk = new StripeWalk(stripe);
    this.#next = this.#walk.seek(0);
    this.#free.length = 0;
    this.#older = new Set(living());
  }

  take(): number {
    const free = this.#free.pop();
    if (free !== undefined) return free;
    while (this.#older.has(this.#next)) this.#next = this.#walk.next();
    const vu = this.#next;
    this.#next = this.#walk.next();
    return vu;
  }

  /** Its user is gone. */
  release(vu: number): void {
    this.#older.delete(vu);
    // Else it is another worker's, or its turn will come.
    if (vu < this.#next && owns(this.#stripe, vu)) this.#free.push(vu);
  }
}
