// Counts one load thread's VU time (VUs multiplied by the time they ran) in a constant-vus or ramping-vus scenario.

import { VU_METER_TICK_MS } from "../../budget/limits.ts";
import { type Lease, leasedMs } from "../../plan/schedule/lease.ts";
import type { Factor } from "../../plan/schedule/scaling.ts";
import { type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { ownedBelow, type Stripe } from "../../plan/schedule/stripe.ts";
import { vuPeriods } from "../../plan/schedule/vu-time.ts";
import type { Scenario } from "../../plan/types.ts";
import type { Arena } from "../recording/arena.ts";
import { nextChangeMs } from "./scenario.ts";

/** The part of a run's assignment that can change. The times of `factors` count from the start of the run. */
export interface MeteredShare {
  readonly segments: readonly Segment[];
  readonly factors?: readonly Factor[] | undefined;
  readonly endAtMs: number;
}

export interface VuMeterOptions {
  /** A live load shape replaces this object's executor during the run, so it must not be a copy. */
  readonly scenario: Scenario;
  readonly firstPlace: Scenario["firstPlace"];
  /** The index of the scenario in the plan. */
  readonly index: number;
  readonly arena: Arena;
  readonly startAtMs: number;
  /** The width of an interval of the time series. */
  readonly widthMs: number;
  /** This thread ran no VUs before this swarm time. */
  readonly fromMs: number;
  /** Returns the number of this thread's VUs that cannot run now, although the agent is allowed to send load. */
  blocked(): number;
}

/**
 * Computes VU time (VUs multiplied by the time they ran) from the assignment and the lease, not from the instants at
 * which timers fire. Otherwise a timer that is 10 ms late would cost a one-second run 1 % of its VU time.
 */
export class VuMeter {
  readonly #options: VuMeterOptions;
  #share: MeteredShare;
  /** VU time has been counted up to this many milliseconds after the start of the run. */
  #countedMs: number;
  /** The latest result of `ownedBelow` is kept, because its cost grows with the number of VUs. */
  #known: { readonly stripe: Stripe; readonly vus: number; readonly owned: number } | null = null;

  constructor(options: VuMeterOptions, share: MeteredShare) {
    this.#options = options;
    this.#share = share;
    this.#countedMs = Math.max(options.scenario.startTimeMs, options.fromMs - options.startAtMs);
  }

  /** Returns the swarm time at which `count` should be called next. */
  nextAtMs(): number {
    return this.#options.startAtMs + this.#countedMs + VU_METER_TICK_MS;
  }

  /** Counts the VU time up to the swarm time `nowMs`. */
  count(nowMs: number, lease: Lease): void {
    const { scenario, index, arena, startAtMs, widthMs } = this.#options;
    const { factors = [], endAtMs } = this.#share;
    const toMs = Math.min(nowMs, endAtMs) - startAtMs;
    if (toMs <= this.#countedMs) return;
    for (const { interval, vus, ...period } of vuPeriods(scenario, factors, widthMs, this.#countedMs, toMs))
      this.#countPeriod(interval, vus, startAtMs + period.fromMs, startAtMs + period.toMs, lease);
    this.#countedMs = toMs;
    // A thread that replaces this one after a crash must not count the same time again.
    arena.setMeteredUntilMs(index, startAtMs + toMs);
  }

  /** Switches to a new assignment at `nowMs`, after counting the time until then under the old assignment. */
  retarget(share: MeteredShare, nowMs: number, lease: Lease): void {
    this.count(Math.min(nowMs, share.endAtMs), lease);
    this.#share = share;
  }

  #countPeriod(interval: number, vus: number, fromMs: number, toMs: number, lease: Lease): void {
    const { segments } = this.#share;
    for (let atMs = fromMs; atMs < toMs;) {
      const untilMs = Math.min(toMs, nextChangeMs(segments, atMs));
      const owned = this.#owned(stripeAt(segments, atMs), vus);
      const ranMs = Math.max(0, owned - this.#options.blocked()) * leasedMs(lease, atMs, untilMs);
      this.#options.arena.vuTime(interval, ranMs, owned * (untilMs - atMs) - ranMs);
      atMs = untilMs;
    }
  }

  #owned(stripe: Stripe, vus: number): number {
    if (this.#known?.stripe !== stripe || this.#known.vus !== vus)
      this.#known = { stripe, vus, owned: ownedBelow(stripe, vus, this.#options.firstPlace) };
    return this.#known.owned;
  }
}
