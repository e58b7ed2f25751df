// Remembers a load thread's stripe (its interval of the positions that divide the load) at each past instant. Stripes
// never overlap, so work that is tied to a position and an instant is divided among threads without messages.

import { gapSince, type Lease, UNBOUNDED } from "./lease.ts";
import { mergeSegments, type Segment, stripeAt } from "./schedule.ts";
import { EMPTY_STRIPE, type Stripe } from "./stripe.ts";

export interface OwnershipOptions {
  /** The swarm time at which the scenario starts. */
  readonly startMs: number;
  /** The thread owns nothing before this swarm time, because a thread that it replaces may have done that work. */
  readonly fromMs: number;
  readonly segments: readonly Segment[];
  readonly lease: () => Lease;
}

export class Ownership {
  readonly startMs: number;
  readonly #lease: () => Lease;
  #segments: readonly Segment[];
  /** The thread owned nothing in these periods. */
  readonly #gaps: { readonly fromMs: number; readonly toMs: number }[];
  #seen: Lease = { ...UNBOUNDED, untilMs: Number.NEGATIVE_INFINITY };

  constructor({ startMs, fromMs, segments, lease }: OwnershipOptions) {
    this.startMs = startMs;
    this.#lease = lease;
    this.#segments = segments;
    this.#gaps = [{ fromMs: Number.NEGATIVE_INFINITY, toMs: fromMs }];
  }

  retarget(segments: readonly Segment[]): void {
    this.#segments = mergeSegments(this.#segments, segments);
  }

  /** Records any new lapse of the lease, and returns its expiry. Call this often, as a lease keeps only its last lapse. */
  followLease(): number {
    const lease = this.#lease();
    const gap = gapSince(this.#seen, lease);
    if (gap !== null) this.#gaps.push(gap);
    this.#seen = lease;
    return lease.untilMs;
  }

  /** Returns the thread's stripe (its part of the load) at the start of the scenario, which must be in the past. */
  firstStripe(): Stripe {
    return this.followLease() < this.startMs ? EMPTY_STRIPE : this.periodAt(this.startMs).stripe;
  }

  /** Returns the stripes (parts of the load) that the thread owned in the past interval [`fromMs`, `toMs`). */
  stripesBetween(fromMs: number, toMs: number): Stripe[] {
    this.followLease();
    // An agent that joined late may not know how the load was divided as early as `fromMs`.
    if (fromMs < (this.#segments[0]?.fromMs ?? fromMs)) return [EMPTY_STRIPE];
    let period = this.periodAt(fromMs);
    const stripes = [period.stripe];
    while (period.untilMs < toMs) {
      period = this.periodAt(period.untilMs);
      stripes.push(period.stripe);
    }
    return stripes;
  }

  /** Returns the thread's part of the load at the past time `atMs`, and its next change. Call `followLease` first. */
  periodAt(atMs: number): { readonly stripe: Stripe; readonly untilMs: number } {
    let untilMs = this.#segments.find(({ fromMs }) => fromMs > atMs)?.fromMs ?? Number.POSITIVE_INFINITY;
    for (const { fromMs, toMs } of this.#gaps) {
      if (fromMs > atMs) untilMs = Math.min(untilMs, fromMs);
      else if (toMs > atMs) return { stripe: EMPTY_STRIPE, untilMs: toMs };
    }
    return { stripe: stripeAt(this.#segments, atMs), untilMs };
  }
}
