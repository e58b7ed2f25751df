// Computes when the arrivals of one owner (a load thread or agent) are due, by combining the plan's rate curve with the
// stripes, or parts of the arrivals, that it owns over time.

import type { Plan } from "../types.ts";
import type { Allowed } from "./allowance.ts";
import type { RateCurve } from "./curve.ts";
import type { RangeOrders } from "./pools.ts";
import type { Factor } from "./scaling.ts";
import type { Starts } from "./sequence.ts";
import { EMPTY_STRIPE, isSpread, type Stripe, StripeWalk, type Walk } from "./stripe.ts";

/** From `fromMs` until the next segment begins, a load thread or agent owns `stripe`, its part of the arrivals. */
export interface Segment {
  readonly fromMs: number;
  readonly stripe: Stripe;
}

/**
 * The last request starts this long before a stop interrupts iterations. That leaves time for the stop to reach an agent,
 * and for the request to reach the target, also if both are busy. A higher value would cut off more iterations that are
 * about to end.
 */
export const LAST_REQUEST_LEAD_MS = 500;

/** The work that one agent's load engine has to do for a run, including all future changes that are already known. */
export interface Assignment {
  readonly run: string;
  readonly plan: Plan;
  /** The swarm time at which the run starts. */
  readonly startAtMs: number;
  /** No iteration starts at or after this instant: the plan's end, the time of a stop, or the run's `notAfter` deadline. */
  readonly endAtMs: number;
  /** The time that iterations in flight at `endAtMs` have to finish. If absent, the plan's `gracefulStop` applies. */
  readonly graceMs?: number | undefined;
  /** When a stop interrupts the iterations that are still in flight, whatever grace they have left. */
  readonly interruptAtMs?: number | undefined;
  /** The field is absent if the swarm has no ceilings. */
  readonly allowed?: Allowed | undefined;
  /** This agent's part of the load over time, sorted by time. The first segment also applies to all earlier instants. */
  readonly segments: readonly Segment[];
  /** The scaling steps of the run. The field is absent if the run was never scaled. */
  readonly factors?: readonly Factor[];
  /** The agreed starts of scenarios with `startAfter`. The field is absent if there are none yet. */
  readonly starts?: Starts | undefined;
  /** If true, the agent keeps sending its part of the load even when it has lost contact with the swarm's majority. */
  readonly ignoresLease?: boolean;
  /** The JSON text that the run's setup or its latest renewal returned. The field is absent if there is none. */
  readonly setupData?: string;
  /** With `renewEvery`, when the attempt began that has returned `setupData`. */
  readonly setupDataAtMs?: number | undefined;
  /** Orders that move unused iterations and data rows between agents. Absent if the run has none that can move. */
  readonly ranges?: RangeOrders | undefined;
  /** The VUs that may still be running on other agents. Absent if the run has no lasting VUs. */
  readonly waits?: Waits | undefined;
}

/** No VU that is gained at `fromMs` or later may start yet, and neither may `vus`, which others still run. */
export interface Waits {
  readonly fromMs: number;
  /** The numbers of the VUs, for each scenario. */
  readonly vus: readonly (readonly number[])[];
  /** True if the swarm has removed this agent. The others then start its VUs without waiting, so it must interrupt them. */
  readonly isRemoved?: boolean | undefined;
}

/** Returns the part of the arrivals that is owned at `nowMs`. The first segment also applies to all earlier instants. */
export function stripeAt(segments: readonly Segment[], nowMs: number): Stripe {
  let stripe = segments[0]?.stripe ?? EMPTY_STRIPE;
  for (const segment of segments) if (segment.fromMs <= nowMs) stripe = segment.stripe;
  return stripe;
}

/** Merges an update into the known segments. Known segments that are older than the update's first segment are kept. */
export function mergeSegments(known: readonly Segment[], update: readonly Segment[]): Segment[] {
  const firstMs = update[0]?.fromMs ?? Number.POSITIVE_INFINITY;
  return [...known.filter(({ fromMs }) => fromMs < firstMs), ...update];
}

/** Returns true if, at any instant from `fromMs` to `toMs`, `before` owns some part of the load that `after` does not. */
export function losesPositions(
  before: readonly Segment[],
  after: readonly Segment[],
  fromMs: number,
  toMs: number,
): boolean {
  const changes = [...before, ...after]
    .map((segment) => segment.fromMs)
    .filter((atMs) => atMs > fromMs && atMs <= toMs);
  return [fromMs, ...changes].some((atMs) => {
    const [had, has] = [stripeAt(before, atMs), stripeAt(after, atMs)];
    const isNarrower = had.low < has.low || had.low + had.width > has.low + has.width;
    return had.width > 0 && (isNarrower || isSpread(had) !== isSpread(has));
  });
}

/** Returns segments in which any added part of the load begins `lagMs` later, while removed parts still end on time. */
export function withLaterGains(segments: readonly Segment[], lagMs: number): Segment[] {
  const delayed = segments.map(({ fromMs, stripe }) => ({ fromMs: fromMs + lagMs, stripe }));
  const instants = new Set([...segments, ...delayed].map(({ fromMs }) => fromMs).sort((a, b) => a - b));
  return [...instants].map((fromMs) => {
    const [now, before] = [stripeAt(segments, fromMs), stripeAt(delayed, fromMs)];
    const low = Math.max(now.low, before.low);
    return {
      fromMs,
      stripe: { low, width: Math.max(0, Math.min(now.low + now.width, before.low + before.width) - low) },
    };
  });
}

/** An iteration that is due: `k` is its number across the whole swarm, and `atMs` its time on the swarm's clock. */
export interface Arrival {
  readonly k: number;
  readonly atMs: number;
}

/**
 * Yields the arrivals that one load thread or agent owns, in order. The owner of an arrival is decided by the segment
 * that applies when the arrival is due. So if all agents agree on the segments, no arrival is duplicated or missed.
 */
export class OwnArrivals {
  #curve: RateCurve;
  readonly #startAtMs: number;
  #segments: readonly Segment[];
  #segment = -1;
  #walk: Walk | null = null;
  readonly #walkOf: (stripe: Stripe, curve: RateCurve) => Walk;
  /** The number of the next segment's first arrival. `#walk`, which iterates over the current segment, stops there. */
  #endK = 0;
  #k = Number.POSITIVE_INFINITY;
  /** All arrivals with a lower number than this have been consumed or permanently skipped. */
  #passedK = 0;
  /** Arrivals due before this swarm time stay skipped, even if a new curve renumbers them. */
  #skippedUntilMs: number;
  #next: Arrival | null = null;

  /** Arrivals due before `nowMs` are skipped, because another load thread or agent has handled them. */
  constructor(
    curve: RateCurve,
    startAtMs: number,
    segments: readonly Segment[],
    nowMs: number,
    walkOf = (stripe: Stripe, _curve: RateCurve): Walk => new StripeWalk(stripe),
  ) {
    this.#curve = curve;
    this.#startAtMs = startAtMs;
    this.#segments = segments;
    this.#walkOf = walkOf;
    this.#skippedUntilMs = nowMs;
    this.retarget(segments);
  }

  /** Returns the next arrival without consuming it, or null if the known segments contain no more. */
  peek(): Arrival | null {
    const k = this.#k;
    if (k === Number.POSITIVE_INFINITY) return null;
    // The arrival is cached, because callers peek several times before they consume it.
    if (this.#next === null || this.#next.k !== k) this.#next = { k, atMs: this.#atMs(k) };
    return this.#next;
  }

  /** Consumes the arrival that `peek` returns. */
  advance(): void {
    if (this.#k === Number.POSITIVE_INFINITY) return;
    this.#passedK = this.#k + 1;
    this.#k = this.#walk!.next();
    if (this.#k >= this.#endK) this.#enter(this.#segment + 1);
  }

  /** Consumes the arrivals that are due before `swarmMs`, without computing their times, and returns their number. */
  advanceUntil(swarmMs: number): number {
    const endK = this.#firstAtOrAfter(swarmMs);
    let count = 0;
    for (; this.#k < endK; count++) this.advance();
    return count;
  }

  /**
   * Applies new segments or a new curve to every arrival that has not been consumed, even if it is already due. Arrival
   * numbers never go back, even if the agent learns of a lower rate after that rate has taken effect.
   */
  retarget(segments: readonly Segment[], curve = this.#curve): void {
    this.#segments = mergeSegments(this.#segments, segments);
    this.#curve = curve;
    this.#next = null;
    this.#passedK = Math.max(this.#passedK, this.#firstAtOrAfter(this.#skippedUntilMs));
    this.#enter(0);
  }

  /**
   * Call this before `retarget` with a curve that may differ before `nowMs`. Such a curve gives other times to numbers that
   * were due already, and so perhaps another owner. Their former owner may have sent them, so they are skipped.
   */
  skipRenumbered(curve: RateCurve, nowMs: number): void {
    const elapsedMs = nowMs - this.#startAtMs;
    const dueK = this.#curve.firstAtOrAfter(elapsedMs);
    if (curve.firstAtOrAfter(elapsedMs) !== dueK) this.#passedK = Math.max(this.#passedK, Math.min(dueK, this.#k));
  }

  /** Permanently skips all unconsumed arrivals that are due before swarm time `swarmMs`. */
  skipUntil(swarmMs: number): void {
    this.#skippedUntilMs = Math.max(this.#skippedUntilMs, swarmMs);
    const firstK = this.#firstAtOrAfter(swarmMs);
    if (firstK <= this.#passedK) return;
    this.#passedK = firstK;
    if (this.#k >= firstK) return;
    this.#k = this.#walk!.seek(firstK);
    if (this.#k >= this.#endK) this.#enter(this.#segment + 1);
  }

  #atMs(k: number): number {
    return this.#startAtMs + this.#curve.timeOfMs(k);
  }

  /**
   * Returns the first arrival whose `atMs` is at or after swarm time `swarmMs`. Adding a curve offset to a wall-clock
   * time rounds to about 0.2 us. Without the correction here, the curve's result could skip an arrival that `peek`
   * still reports as upcoming.
   */
  #firstAtOrAfter(swarmMs: number): number {
    let k = this.#curve.firstAtOrAfter(swarmMs - this.#startAtMs);
    while (k > 0 && this.#atMs(k - 1) >= swarmMs) k--;
    while (k < this.#curve.total && this.#atMs(k) < swarmMs) k++;
    return k;
  }

  /** Moves to the first segment at or after `index` that holds an arrival not yet consumed or skipped. */
  #enter(index: number): void {
    const total = this.#curve.total;
    for (let i = index; i < this.#segments.length; i++) {
      const segment = this.#segments[i]!;
      const next = this.#segments[i + 1];
      const beginK = i === 0 ? 0 : this.#firstAtOrAfter(segment.fromMs);
      const endK = next === undefined ? total : Math.min(total, this.#firstAtOrAfter(next.fromMs));
      if (endK <= this.#passedK || segment.stripe.width === 0) continue;
      const walk = this.#walkOf(segment.stripe, this.#curve);
      const k = walk.seek(Math.max(beginK, this.#passedK));
      if (k >= endK) continue;
      this.#segment = i;
      this.#walk = walk;
      this.#endK = endK;
      this.#k = k;
      return;
    }
    this.#k = Number.POSITIVE_INFINITY;
  }
}
