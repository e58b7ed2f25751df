// Whose arrivals are whose where users take turns, so that each has the same rate: arrival k is that of user k mod users.

import { type Stripe, StripeWalk, type Walk } from "./stripe.ts";

/** Numbers of the users that a stripe owns, ascending. O(owned). */
export function usersOf(stripe: Stripe, users: number): number[] {
  const own: number[] = [];
  const walk = new StripeWalk(stripe);
  for (let v = walk.seek(0); v < users; v = walk.next()) own.push(v);
  return own;
}

/** Walks the arrivals of a stripe's users, in order. */
export class TurnWalk implements Walk {
  readonly #users: number;
  readonly #own: readonly number[];
  #round = 0;
  #turn = 0;

  constructor(stripe: Stripe, users: number) {
    this.#users = users;
    this.#own = usersOf(stripe, users);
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
