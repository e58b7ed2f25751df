// Allocates VU numbers for an arrival-rate scenario, in which VUs are created and released on demand.

import { owns, type Stripe, StripeWalk, WHOLE_CIRCLE } from "../../plan/schedule/stripe.ts";

/**
 * As in the closed model, this thread owns the VU numbers that lie in its `stripe`, its part of the load. Released
 * numbers are reused before new ones are allocated. No two active VUs in this thread share a number. A VU that is
 * active when the stripe changes keeps its number, even if another thread then owns that number.
 */
export class VuNumbers {
  #stripe: Stripe = WHOLE_CIRCLE;
  #walk = new StripeWalk(this.#stripe);
  /** The lowest number that has not been allocated since `#stripe` changed. */
  #next = this.#walk.seek(0);
  readonly #free: number[] = [];
  /** The VUs still active from before `#stripe` changed. A Set of all active VUs would be expensive (see bag.ts). */
  #carriedOver = new Set<number>();
  /** The numbers that have been allocated and not yet passed to `onGone`. */
  readonly #known = new Set<number>();
  readonly #onGone: (vus: readonly number[]) => void;

  /** `onGone` receives the VUs that have moved to another worker, once they are idle in this one. */
  constructor(onGone: (vus: readonly number[]) => void = () => {}) {
    this.#onGone = onGone;
  }

  /**
   * Switches to a new `stripe`, this thread's part of the VU numbers. `inUse` returns the active VUs. An empty stripe
   * is ignored, so that a thread that has lost all its load can still number the VUs of its last iterations.
   */
  follow(stripe: Stripe, inUse: () => readonly number[]): void {
    if (stripe.width === 0 || (stripe.low === this.#stripe.low && stripe.width === this.#stripe.width)) return;
    this.#stripe = stripe;
    this.#walk = new StripeWalk(stripe);
    this.#next = this.#walk.seek(0);
    this.#free.length = 0;
    this.#carriedOver = new Set(inUse());
    this.#leave([...this.#known].filter((vu) => !owns(stripe, vu) && !this.#carriedOver.has(vu)));
  }

  take(): number {
    const free = this.#free.pop();
    if (free !== undefined) return free;
    while (this.#carriedOver.has(this.#next)) this.#next = this.#walk.next();
    const vu = this.#next;
    this.#next = this.#walk.next();
    this.#known.add(vu);
    return vu;
  }

  /** Releases the number of a VU whose iteration has ended. */
  release(vu: number): void {
    this.#carriedOver.delete(vu);
    if (!owns(this.#stripe, vu)) this.#leave([vu]);
    // A number at or above `#next` is not added to `#free`, because `#walk` will reach it later.
    else if (vu < this.#next) this.#free.push(vu);
  }

  #leave(vus: readonly number[]): void {
    for (const vu of vus) this.#known.delete(vu);
    if (vus.length > 0) this.#onGone(vus);
  }
}
