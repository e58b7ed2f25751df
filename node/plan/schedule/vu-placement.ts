// Decides which load thread runs a VU of a closed-model scenario.

import { owns, type Stripe, StripeWalk } from "./stripe.ts";

/** Returns the numbers that a VU had in the scenarios that used it before, beginning with the earliest. */
export type EarlierNumbers = (vu: number) => readonly number[];

/**
 * A VU's number hashes to a position, and the VU runs on the agent and thread whose stripe (interval) contains that
 * position. But a script's variables cannot move between threads. So a VU that an earlier scenario used on the same
 * agent stays in its old thread, even if its number has changed.
 */
export class VuPlacement {
  readonly #earlierNumbers: EarlierNumbers | undefined;

  constructor(earlierNumbers?: EarlierNumbers) {
    this.#earlierNumbers = earlierNumbers;
  }

  /** Returns true if `vu` runs in the thread whose part of the load is `stripe`. */
  owns(stripe: Stripe, vu: number): boolean {
    const { within } = stripe;
    if (this.#earlierNumbers === undefined || within === undefined) return owns(stripe, vu);
    return owns(within, vu) && owns(stripe, this.#earlierNumbers(vu).find((number) => owns(within, number)) ?? vu);
  }

  /** Lists, in ascending order, the VUs from <= v < to that run in the thread whose part of the load is `stripe`. */
  *between(stripe: Stripe, from: number, to: number): Generator<number> {
    const walk = new StripeWalk(this.#earlierNumbers === undefined ? stripe : (stripe.within ?? stripe));
    for (let vu = walk.seek(from); vu < to; vu = walk.next()) if (this.owns(stripe, vu)) yield vu;
  }
}

/** Places each VU by its current number, ignoring earlier scenarios. */
export const BY_NUMBER = new VuPlacement();
