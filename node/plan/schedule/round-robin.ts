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
  /** The number of own arrivals that come before the next one. */
  #count = 0;

  constructor(stripe: Stripe, users: number, own = usersOf(stripe, users)) {
    this.#users = users;
    this.#own = own;
  }

  seek(from: number): number {
    const earlierInRound = 1 + this.#own.findLastIndex((vu) => vu < from % this.#users);
    this.#count = Math.floor(from / this.#users) * this.#own.length + earlierInRound;
    return this.next();
  }

  next(): number {
    const { length } = this.#own;
    const count = this.#count++;
    return length === 0 ? Infinity : this.#own[count % length]! + this.#users * Math.floor(count / length);
  }
}
