// Assigns arrivals to a fixed set of VUs in round-robin order. Each VU has its own connection.

import { usersOf } from "../../plan/schedule/round-robin.ts";
import { owns, type Stripe } from "../../plan/schedule/stripe.ts";

/** The VUs are numbered from 0 to `users` - 1. This class tracks the VUs that belong to this thread. */
export class VuRoundRobin {
  readonly #users: number;
  readonly #onGone: (vus: readonly number[]) => void;
  #own = new Set<number>();
  /** The entry of a VU is 1 while that VU has an iteration in flight. */
  readonly #busy: Uint8Array;

  /** `onGone` receives the VUs that have moved to another worker, once they are idle in this one. */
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

  /** Returns the VUs outside `stripe` whose connections are still open here. `busy` lists the VUs in flight. */
  heldOutside(stripe: Stripe, busy: readonly number[]): number[] {
    return [...new Set([...this.#own, ...busy])].filter((vu) => !owns(stripe, vu));
  }

  ownsVuOf(k: number): boolean {
    return this.#own.has(k % this.#users);
  }

  isFreeFor(k: number): boolean {
    return this.#busy[k % this.#users] === 0;
  }

  /** Returns the VU that arrival `k` belongs to, or null if that VU is still busy with an earlier arrival. */
  take(k: number): number | null {
    const vu = k % this.#users;
    if (this.#busy[vu] === 1) return null;
    this.#busy[vu] = 1;
    return vu;
  }

  /** Keeps the connection of a VU open until the next call of `follow` says whose it is. */
  keep(vu: number): void {
    this.#own.add(vu);
  }

  /** Marks a VU as idle, and reports it as gone if it now belongs to another worker. */
  release(vu: number): void {
    this.#busy[vu] = 0;
    if (!this.#own.has(vu)) this.#onGone([vu]);
  }
}
