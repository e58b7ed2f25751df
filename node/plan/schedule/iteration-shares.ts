// Assigns the iterations of `shared-iterations` and `per-vu-iterations` to VUs in advance, so that the swarm needs no
// shared counter.
//
// VU v of V belongs permanently to the owner of its position on the circle at the moment the scenario starts. Iteration
// k of `shared-iterations` is assigned to VU k mod V, and the VUs of one owner share their assigned iterations. If an
// owner leaves, no other agent starts its remaining iterations, because no other agent knows exactly how far it got.

import type { Executor, IterationsExecutor } from "../types.ts";
import { ownedBelow, type Stripe, StripeWalk } from "./stripe.ts";

/** Returns true if the executor runs a fixed number of iterations and ends when they have finished. */
export function hasFixedIterations(executor: Executor): executor is IterationsExecutor {
  return executor.kind === "shared-iterations" || executor.kind === "per-vu-iterations";
}

/** Returns the total number of iterations across the whole swarm. */
export function iterationsDue({ kind, vus, iterations }: IterationsExecutor): number {
  return kind === "shared-iterations" ? iterations : vus * iterations;
}

/**
 * Returns the number of iterations assigned to the owner of a stripe. The counts of stripes that tile the circle add up
 * to `iterationsDue`. The cost is linear in the number of owned VUs.
 */
export function assignedIterations({ kind, vus, iterations }: IterationsExecutor, stripe: Stripe): number {
  const users = ownedBelow(stripe, vus);
  if (kind === "per-vu-iterations") return users * iterations;
  return users * Math.floor(iterations / vus) + ownedBelow(stripe, iterations % vus);
}

/** Produces the numbers of the shared iterations assigned to a stripe, in the order in which its VUs take them. */
export class IterationPool {
  readonly #vus: number;
  readonly #walk: StripeWalk;
  #round: number;
  #vu: number;

  /** Skips the first `taken` iterations, which were started earlier. The stripe must own at least one VU. */
  constructor(stripe: Stripe, vus: number, taken: number) {
    this.#vus = vus;
    const users = ownedBelow(stripe, vus);
    this.#walk = new StripeWalk(stripe);
    this.#round = Math.floor(taken / users);
    this.#vu = this.#walk.seek(0);
    for (let i = taken % users; i > 0; i--) this.#vu = this.#walk.next();
  }

  take(): number {
    const k = this.#vu + this.#vus * this.#round;
    this.#vu = this.#walk.next();
    if (this.#vu >= this.#vus) {
      this.#vu = this.#walk.seek(0);
      this.#round++;
    }
    return k;
  }
}
