// Assigns arrivals to VUs in round-robin order, so that every VU has the same rate. Arrival k belongs to VU k mod V.

import type { Stripe, Walk } from "./stripe.ts";
import { VuPlacement } from "./vu-placement.ts";

/** Returns, in ascending order, the VUs that fall in `stripe`, one thread's part of the load. Takes linear time. */
export function usersOf(stripe: Stripe, users: number, firstPlace = 0): number[] {
  return [...new VuPlacement(firstPlace).between(stripe, 0, users)];
}

/** Iterates in order over the arrivals of those VUs that fall in `stripe`, one thread's part of the load. */
export class RoundRobinWalk implements Walk {
  readonly #users: number;
  readonly #own: readonly number[];
  #round = 0;
  #turn = 0;

  constructor(stripe: Stripe, users: number, own = usersOf(stripe, users)) {
    this.#users = users;
    this.#own = own;
  }

  seek(from: number): number {
    this.#round = Math.floor(from / this.#users);
    const first = from % this.#users;
    this.#turn = this.#own.findIndex((v) => v >= first);
    return this.#at();
  }

  next(): number {
    this.#turn++;
    return this.#at();
  }

  #at(): number {
    if (this.#own.length === 0) return Number.POSITIVE_INFINITY;
    if (this.#turn < 0 || this.#turn === this.#own.length) {
      this.#turn = 0;
      this.#round++;
    }
    return this.#own[this.#turn]! + this.#users * this.#round;
  }
}
