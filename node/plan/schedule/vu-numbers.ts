// Chooses the VU for each arrival of an arrival-rate scenario in one load thread.

import assert from "node:assert/strict";
import { isSpread, type Stripe, StripeWalk, WHOLE_CIRCLE } from "./stripe.ts";
import type { Availability, ThreadVus, ThreadVusOptions } from "./vu-ownership.ts";
import { ownsVu, type Turns, vusIn } from "./vu-turns.ts";

export interface VuNumbersOptions extends ThreadVusOptions {
  /** Without `turns`, the numbers have no end, and the caller limits how many are in use. */
  readonly turns?: Turns | null | undefined;
  /**
   * If this is set, the VUs take turns as in k6: first all below this number, and then the one that has been idle
   * longest. Otherwise the VU that ended last goes next, which keeps the fewest VUs and connections.
   */
  readonly preAllocatedVUs?: number | undefined;
  /** Returns true if a VU is known to be running elsewhere. Only then is a further one started, and only without `maxVUs`. */
  isHeld?(vu: number): boolean;
  readonly maxVUs?: number | null;
}

/**
 * As in the closed model, this thread owns the VU numbers that lie in its `stripe`, its part of the load. No two active
 * VUs in this thread share a number. A VU that is active when the stripe changes keeps its number, even if another
 * thread then owns that number.
 */
export class VuNumbers implements ThreadVus {
  readonly bindsArrivals = false;
  readonly #options: VuNumbersOptions;
  #stripe: Stripe | null = null;
  /** The VUs from this number on are not started, but keep their state for a later stage. */
  #limit = Number.POSITIVE_INFINITY;
  /** The latest stripe, even if it was ignored. After an empty one, the idle VUs may be running elsewhere. */
  #latest: Stripe | null = null;
  /** Yields the thread's numbers in ascending order, and then Infinity. */
  #following: () => number = () => Number.POSITIVE_INFINITY;
  /** The lowest number that has not been allocated since `#stripe` changed. */
  #next = Number.POSITIVE_INFINITY;
  /** The idle VUs, in the order in which they became idle. Those before `#first` have been taken again. */
  #idle: number[] = [];
  #first = 0;
  /** The VUs still active from before `#stripe` changed. A Set of all active VUs would be expensive (see bag.ts). */
  #carriedOver = new Set<number>();
  /** The numbers that have been allocated and not yet passed to `onGone`. */
  readonly #known = new Set<number>();
  /** The VUs that were passed over, because `mayStart` refused them. */
  #awaited: number[] = [];
  /** The VUs that were passed over and may start now, but only if no other is idle. The lowest number comes last. */
  #spare: number[] = [];
  /** True if `#next` may not be used yet, and no later number may take its place. */
  #isBlocked = false;
  /** The number of VUs that this thread owns, which is Infinity without `turns`. */
  size = Number.POSITIVE_INFINITY;

  constructor(options: VuNumbersOptions = {}) {
    this.#options = options;
    if (!options.turns) this.follow(WHOLE_CIRCLE, () => []);
  }

  /**
   * Switches to a new `stripe`, this thread's part of the VU numbers. `inUse` returns the active VUs. Without `turns`, an
   * empty stripe is ignored, so that a thread that has lost all its load can still number the VUs of its last iterations.
   */
  follow(stripe: Stripe, inUse: () => readonly number[], turns = this.#options.turns): void {
    const limit = turns?.vus ?? Number.POSITIVE_INFINITY;
    const before = this.#latest;
    this.#latest = stripe;
    if (stripe.width === 0 && !turns) return;
    const isSame = before?.low === stripe.low && before.width === stripe.width && limit === this.#limit;
    if (isSame && (turns?.spread === undefined || isSpread(before) === isSpread(stripe))) return;
    this.#stripe = stripe;
    this.#limit = limit;
    if (turns) {
      const own = vusIn(stripe, turns);
      const numbers = own.values();
      this.size = own.length;
      this.#following = () => numbers.next().value ?? Number.POSITIVE_INFINITY;
      this.#next = this.#following();
    } else {
      this.size = Number.POSITIVE_INFINITY;
      const walk = new StripeWalk(stripe);
      this.#following = () => walk.next();
      this.#next = walk.seek(0);
    }
    this.#idle = [];
    this.#first = 0;
    this.#awaited = [];
    this.#spare = [];
    this.#carriedOver = new Set(inUse());
    this.#leave([...this.#known].filter((vu) => !this.#owns(vu) && !this.#carriedOver.has(vu)));
  }

  /** Makes the VUs available that have ended elsewhere. Call it when the answers of `mayStart` have changed. */
  recheck(): void {
    this.#isBlocked = false;
    for (const vu of this.#awaited.splice(0)) this.#offer(vu);
    this.#spare.sort((a, b) => b - a);
  }

  stateFor(): Availability {
    if (this.#idle.length > this.#first || this.#spare.length > 0) return "free";
    this.#skipTaken();
    if (this.#next < Number.POSITIVE_INFINITY && !this.#isBlocked) return "free";
    return this.#isBlocked || this.#awaited.length > 0 ? "elsewhere" : "busy";
  }

  take(): number {
    const { preAllocatedVUs } = this.#options;
    const hasIdle = this.#idle.length > this.#first;
    if (!hasIdle || this.#next < (preAllocatedVUs ?? 0)) this.#skipTaken();
    const hasUnusedPreallocated = !this.#isBlocked && this.#next < (preAllocatedVUs ?? 0);
    if (hasIdle && !hasUnusedPreallocated)
      return preAllocatedVUs === undefined ? this.#idle.pop()! : this.#takeOldest();
    const vu = this.#spare.pop() ?? this.#next;
    assert(vu < this.#next || (vu < Infinity && !this.#isBlocked), "an arrival starts only if a VU is free");
    if (vu === this.#next) this.#next = this.#following();
    assert(this.#owns(vu), "a thread starts only its own VUs");
    assert(!this.#carriedOver.has(vu), "a VU that runs since before a change of the stripe is not started again");
    this.#known.add(vu);
    return vu;
  }

  heldOutside(stripe: Stripe, running: readonly number[]): number[] {
    return running.filter((vu) => !ownsVu(stripe, vu, this.#options.turns));
  }

  /** Releases the number of a VU whose iteration has ended. */
  release(vu: number): void {
    const wasCarriedOver = this.#carriedOver.delete(vu);
    if (!this.#owns(vu)) this.#leave([vu]);
    // A number at or above `#next` is not idle yet, because `#following` will reach it later.
    else if (vu >= Math.min(this.#next, this.#limit)) return;
    else if (wasCarriedOver) this.#offer(vu);
    else this.#idle.push(vu);
  }

  #offer(vu: number): void {
    if (this.#options.mayStart?.(vu) === false) return void this.#awaited.push(vu);
    if (!this.#known.has(vu) && vu >= (this.#options.preAllocatedVUs ?? 0)) return void this.#spare.push(vu);
    this.#known.add(vu);
    this.#idle.push(vu);
  }

  /** Moves `#next` past the VUs that are running, here or elsewhere. */
  #skipTaken(): void {
    const { mayStart, isHeld } = this.#options;
    const maxVUs = this.#options.maxVUs ?? this.#limit;
    for (this.#isBlocked = false; this.#next < Number.POSITIVE_INFINITY; this.#next = this.#following()) {
      const vu = this.#next;
      if (this.#carriedOver.has(vu)) continue;
      const isFree = mayStart?.(vu) !== false;
      if (maxVUs === Number.POSITIVE_INFINITY) this.#isBlocked = !isFree && isHeld?.(vu) !== true;
      else this.#isBlocked = vu >= maxVUs && (!isFree || this.#awaited.length > 0);
      if (isFree || this.#isBlocked) return;
      this.#awaited.push(vu);
    }
  }

  #takeOldest(): number {
    const vu = this.#idle[this.#first++]!;
    if (2 * this.#first >= this.#idle.length) {
      this.#idle = this.#idle.slice(this.#first);
      this.#first = 0;
    }
    return vu;
  }

  #owns(vu: number): boolean {
    return ownsVu(this.#stripe!, vu, this.#options.turns);
  }

  #leave(vus: readonly number[]): void {
    for (const vu of vus) this.#known.delete(vu);
    if (vus.length > 0) this.#options.onGone?.(vus);
  }
}
