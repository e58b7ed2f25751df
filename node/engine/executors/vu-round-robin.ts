// Assigns arrivals to a fixed set of VUs in round-robin order. Each VU has its own connection.

import assert from "node:assert/strict";
import { usersOf } from "../../plan/schedule/round-robin.ts";
import { owns, type Stripe } from "../../plan/schedule/stripe.ts";
import type { Availability, ThreadVus, ThreadVusOptions } from "../../plan/schedule/vu-ownership.ts";

/** The VUs are numbered from 0 to `users` - 1. This class tracks the VUs that belong to this thread. */
export class VuRoundRobin implements ThreadVus {
  readonly bindsArrivals = true;
  readonly size = Number.POSITIVE_INFINITY;
  readonly #users: number;
  readonly #firstPlace: number;
  readonly #options: ThreadVusOptions;
  #own = new Set<number>();
  /** The entry of a VU is 1 while that VU has an iteration in flight. */
  readonly #busy: Uint8Array;

  constructor(users: number, options: ThreadVusOptions = {}, firstPlace = 0) {
    this.#firstPlace = firstPlace;
    this.#users = users;
    this.#busy = new Uint8Array(users);
    this.#options = options;
  }

  follow(stripe: Stripe): void {
    const own = new Set(usersOf(stripe, this.#users, this.#firstPlace));
    const gone = [...this.#own].filter((v) => !own.has(v) && this.#busy[v] === 0);
    this.#own = own;
    if (gone.length > 0) this.#options.onGone?.(gone);
  }

  /** An idle VU is held too, for as long as its connection is open here. */
  heldOutside(stripe: Stripe, busy: readonly number[]): number[] {
    return [...new Set([...this.#own, ...busy])].filter((vu) => !owns(stripe, this.#firstPlace + vu));
  }

  hasMoved(k: number): boolean {
    return !this.#own.has(k % this.#users);
  }

  stateFor(k: number): Availability {
    if (this.#options.mayStart?.(k % this.#users) === false) return "elsewhere";
    return this.#busy[k % this.#users] === 0 ? "free" : "busy";
  }

  take(k: number, isBehind = false): number {
    const vu = k % this.#users;
    assert(this.#busy[vu] === 0, "a VU runs one iteration at a time");
    // Keep the connection open until the next call of `follow` says whose it is.
    if (isBehind) this.#own.add(vu);
    this.#busy[vu] = 1;
    return vu;
  }

  /** Marks a VU as idle, and reports it as gone if it now belongs to another worker. */
  release(vu: number): void {
    assert(this.#busy[vu] === 1, "only a running VU is released");
    this.#busy[vu] = 0;
    if (!this.#own.has(vu)) this.#options.onGone?.([vu]);
  }
}
