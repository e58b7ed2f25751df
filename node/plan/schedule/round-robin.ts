// Assigns arrivals to VUs in round-robin order, so that every VU has the same rate. Arrival k belongs to VU k mod V.

import { type Stripe, StripeWalk, type Walk } from "./stripe.ts";

/**
 * Returns, in ascending order, the VUs that fall in `stripe`, one thread's part of the load. VU v has the position of
 * v mod `groups`. Takes linear time.
 */
export function usersOf(stripe: Stripe, users: number, groups = users): number[] {
  const own: number[] = [];
  const walk = new StripeWalk(stripe);
  for (let v = walk.seek(0); v < groups; v = walk.next()) own.push(v);
  for (let i = 0; i < own.length && own[i]! + groups < users; i++) own.push(own[i]! + groups);
  return own;
}

/** Iterates in order over the arrivals of those VUs that fall in `stripe`, one thread's part of the load. */
export class RoundRobinWalk implements Walk {
  readonly #users: number;
  readonly #own: readonly number[];
  #round = 0;
  #turn = 0;

  constructor(stripe: Stripe, users: number, groups = users) {
    this.#users = users;
    this.#own = usersOf(stripe, users, groups);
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
