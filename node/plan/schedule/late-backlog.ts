// Queues the arrivals that a load thread (the owner) reached too late, and decides when each may be made up, that is,
// started late. The simulator uses it too. docs/internals/decisions/0003-late-arrivals.md explains why no second gets
// too many.

import type { ArrivalRateExecutor } from "../types.ts";
import { curveOf, RateCurve } from "./curve.ts";
import type { LateOrders } from "./pools.ts";
import { type Factor, factorAt, scaled } from "./scaling.ts";
import { type Arrival, OwnArrivals, type Segment, stripeAt } from "./schedule.ts";
import { CIRCLE } from "./stripe.ts";

/**
 * The default of `lateLimit`. An arrival up to this late starts at once, so no second exceeds 1 + 50/1000 = 1.05 times
 * the rate. A larger value breaks that guarantee.
 */
export const LATE_LIMIT_MS = 50;
/**
 * After a stall longer than `lateLimit`, the limit is lowered by this margin for the stall's arrivals. They start
 * together and need new connections, which delays them further. With 0, the target could see over 1.05 times the rate.
 */
const STALL_MARGIN_MS = 25;
/** Late arrivals are made up at 4 % of the rate. The rest of the 5 % tolerance is left for timers and the network. */
const MAKE_UP_FRACTION = 0.04;
/** Delays up to this long are normal timer error. Counting them would keep the make-up rate below its target. */
const TIMER_ERROR_MS = 2;
/** A make-up slot that was missed by more than this is skipped, or missed slots would add to the burst after a stall. */
const MAX_SLOT_DELAY_MS = 20;
/**
 * The backlog holds this many seconds of arrivals, between `MIN_BACKLOG` and `MAX_BACKLOG`. Each second takes 25 s to
 * make up, so a larger value lets a generator fall further behind unnoticed.
 */
const BACKLOG_SECONDS = 2;
const MIN_BACKLOG = 4;
const MAX_BACKLOG = 200_000;
/**
 * An arrival that has waited this long swaps places with the next arrival that is due. A lower value makes many
 * arrivals slightly late, and a higher value makes a few arrivals very late.
 */
const EXCHANGE_AFTER_MS = 1000;
/** The longest delay is recorded for each period of `PERIOD_MS`, and `PERIODS` of them cover at least a second. */
const PERIOD_MS = 250;
const PERIODS = 1000 / PERIOD_MS + 1;
/** Below this rate, the 5 % tolerance is less than one arrival per second. */
const LOW_RATE = 1000 / LATE_LIMIT_MS;

/** All times are swarm times. */
export interface BacklogSchedule {
  /** The executor as it was planned, without the factors. */
  readonly executor: ArrivalRateExecutor;
  readonly factors: readonly Factor[];
  readonly segments: readonly Segment[];
  readonly startMs: number;
  /** The scenario ends at `endMs`, and its iterations are interrupted at `hardEndMs`. */
  readonly endMs: number;
  readonly hardEndMs: number;
  /** The scenario's `gracefulStop` as planned. It is not shortened when the agent leaves. */
  readonly gracefulStopMs: number;
  /** The field is absent if no arrival can move to another owner. */
  readonly late?: LateOrders | undefined;
}

interface Waiting extends Arrival {
  /** True if the arrival was on time, and an older one has started in its place. */
  readonly wasExchanged?: true;
}

export class LateBacklog {
  #schedule: BacklogSchedule;
  #curve: RateCurve;
  readonly #limitMs: number;
  #arrivals: Waiting[] = [];
  #first = 0;
  /** The make-up slots: the instants at which this owner may start a late arrival. Computed when first needed. */
  #slots: OwnArrivals | null = null;
  /** While recent delays allow only a fraction of the slots, each slot adds that fraction. A start costs 1. */
  #credit = 0;
  /** The arrivals that were due before this time belong to a stall that exceeded the limit. */
  #stalledUntilMs = Number.NEGATIVE_INFINITY;
  /** The longest delay in each recent period. */
  readonly #peaks = Array.from({ length: PERIODS }, () => ({ period: 0, lateMs: 0 }));

  constructor(schedule: BacklogSchedule) {
    this.#schedule = schedule;
    this.#curve = curveOf(scaled(schedule.executor, schedule.factors));
    this.#limitMs = schedule.executor.lateLimitMs ?? LATE_LIMIT_MS;
  }

  get size(): number {
    return this.#arrivals.length - this.#first;
  }

  /** The arrival that is made up next. */
  get oldest(): Waiting | undefined {
    return this.#arrivals[this.#first];
  }

  /**
   * The time after which no arrival is made up. If the run is stopped or the agent leaves, it is `endMs`. Otherwise it
   * is halfway through the graceful stop, which leaves the other half for the last iterations to finish.
   */
  get deadlineMs(): number {
    const { startMs, endMs, hardEndMs } = this.#schedule;
    const isCutShort = endMs < startMs + this.#curve.durationMs - 1;
    return isCutShort ? endMs : endMs + Math.max(0, hardEndMs - endMs) / 2;
  }

  /** The scenario is not over before this time, even with an empty backlog. */
  get openUntilMs(): number {
    const { endMs, late } = this.#schedule;
    return Math.max(endMs, Math.min(late?.expectsUntilMs ?? endMs, this.deadlineMs));
  }

  /** Returns true if an arrival that this owner cannot make up should move to another agent instead of being dropped. */
  mayMove(nowMs: number): boolean {
    const { startMs, gracefulStopMs, late } = this.#schedule;
    if (late === undefined) return false;
    return nowMs < (late.handsOver ? startMs + this.#curve.durationMs + gracefulStopMs / 2 : this.openUntilMs);
  }

  retarget(schedule: BacklogSchedule): void {
    this.#schedule = schedule;
    this.#curve = curveOf(scaled(schedule.executor, schedule.factors));
    this.#slots = null;
  }

  /** Returns true if an arrival is too late to start at once, and must go into the backlog. */
  isLate(atMs: number, nowMs: number): boolean {
    if (nowMs - atMs <= this.#limitMs) return atMs < this.#stalledUntilMs;
    this.#stalledUntilMs = nowMs - Math.max(this.#limitMs - STALL_MARGIN_MS, this.#limitMs / 2);
    this.onDelay(nowMs, nowMs - atMs);
    return true;
  }

  /**
   * Records that a start or a timer was late. The overdue arrivals then start in a burst, here or in other threads of
   * the machine. That burst uses part of the next second's 5 % tolerance, so fewer make-up slots may be used.
   */
  onDelay(nowMs: number, lateMs: number): void {
    if (lateMs <= TIMER_ERROR_MS) return;
    const period = Math.floor(nowMs / PERIOD_MS);
    const peak = this.#peaks[Math.abs(period % PERIODS)]!;
    peak.lateMs = peak.period === period ? Math.max(peak.lateMs, lateMs) : lateMs;
    peak.period = period;
  }

  /** Queues a late arrival. Returns false if the backlog is full or the deadline has passed. */
  add(arrival: Arrival, nowMs: number): boolean {
    const { segments, startMs } = this.#schedule;
    const perSecond = (this.#curve.rateAt(arrival.atMs - startMs) * stripeAt(segments, arrival.atMs).width) / CIRCLE;
    const capacity = Math.min(MAX_BACKLOG, Math.max(MIN_BACKLOG, BACKLOG_SECONDS * perSecond));
    return this.#push(arrival, capacity, nowMs);
  }

  /**
   * Takes over arrival `k` from another owner, and returns when it was due and whether it was queued. Only
   * `MAX_BACKLOG` limits it, because it fitted into the other owner's backlog, whose share of the load moves here too.
   */
  adopt(k: number, nowMs: number): { readonly atMs: number; readonly isKept: boolean } {
    const atMs = Math.min(nowMs, this.#schedule.startMs + this.#curve.timeOfMs(k));
    return { atMs, isKept: this.#push({ k, atMs }, MAX_BACKLOG, nowMs) };
  }

  #push(arrival: Arrival, capacity: number, nowMs: number): boolean {
    if (this.size >= capacity || (nowMs >= this.deadlineMs && !this.mayMove(nowMs))) return false;
    if (this.size === 0) this.#slots?.skipUntil(nowMs);
    this.#arrivals.push(arrival);
    return true;
  }

  /** Returns when `claimSlot` may next succeed or the deadline passes, or Infinity if the backlog is empty. */
  nextAtMs(nowMs: number): number {
    if (this.size === 0) return Number.POSITIVE_INFINITY;
    if (this.#fitsAtOnce(nowMs)) return nowMs;
    return Math.min(this.#slotsFrom(nowMs).peek()?.atMs ?? this.#schedule.endMs, this.deadlineMs);
  }

  /** Returns true if nothing more will be made up, because the deadline has passed or no slot is left before it. */
  isClosed(nowMs: number): boolean {
    return nowMs >= this.deadlineMs || (nowMs >= this.#schedule.endMs && this.#slotsFrom(nowMs).peek() === null);
  }

  /** Returns true if the oldest arrival may start now, and uses up the slot. The owner must hold a lease. */
  claimSlot(nowMs: number): boolean {
    if (this.size === 0) return false;
    if (this.#fitsAtOnce(nowMs)) return true;
    const slots = this.#slotsFrom(nowMs);
    slots.skipUntil(nowMs - MAX_SLOT_DELAY_MS);
    for (let slot = slots.peek(); slot !== null && slot.atMs <= nowMs; slot = slots.peek()) {
      slots.advance();
      this.#credit += slot.atMs >= this.#schedule.endMs ? 1 : this.#usableFraction(nowMs);
      if (this.#credit < 1) continue;
      this.#credit--;
      return true;
    }
    return false;
  }

  /**
   * Call this when arrival `k` is about to start on time. Returns a long-waiting arrival to start instead, or null. `k`
   * is then queued, so the target gets the same load and no arrival waits for the whole backlog to drain.
   */
  exchange(k: number, atMs: number): Arrival | null {
    const { oldest } = this;
    if (oldest === undefined || atMs - oldest.atMs < EXCHANGE_AFTER_MS) return null;
    // Swap only arrivals of the same connection, because another connection might be busy.
    if ((k - oldest.k) % (this.#schedule.executor.connections ?? 1) !== 0) return null;
    this.#arrivals.push({ k, atMs, wasExchanged: true });
    return this.shift();
  }

  /** Removes the oldest arrival and returns it. */
  shift(): Arrival {
    const arrival = this.#arrivals[this.#first++]!;
    if (2 * this.#first >= this.#arrivals.length) {
      this.#arrivals = this.#arrivals.slice(this.#first);
      this.#first = 0;
    }
    return arrival;
  }

  /** Removes the arrivals for which `isRemoved` is true, and returns them. */
  remove(isRemoved: (k: number) => boolean): Arrival[] {
    const all = this.#arrivals.slice(this.#first);
    this.#arrivals = all.filter(({ k }) => !isRemoved(k));
    this.#first = 0;
    return all.filter(({ k }) => isRemoved(k));
  }

  /**
   * Returns true if the oldest arrival may start without a slot. At low rates slots are many seconds apart, but a
   * second may hold 1.05 times the rate, rounded up. At one arrival per second, that allows a delay of a whole second.
   */
  #fitsAtOnce(nowMs: number): boolean {
    const { atMs, wasExchanged } = this.oldest!;
    if (wasExchanged) return false;
    const rate = this.#curve.rateAt(atMs - this.#schedule.startMs);
    return rate < LOW_RATE && 1 + (nowMs - atMs) / 1000 < Math.ceil(rate * (1 + LATE_LIMIT_MS / 1000)) / rate;
  }

  #usableFraction(nowMs: number): number {
    const oldest = Math.floor(nowMs / PERIOD_MS) - PERIODS;
    let peakMs = TIMER_ERROR_MS;
    for (const { period, lateMs } of this.#peaks) if (period > oldest && lateMs > peakMs) peakMs = lateMs;
    return Math.max(0, 1 - (peakMs - TIMER_ERROR_MS) / (1000 * MAKE_UP_FRACTION));
  }

  /**
   * Returns this owner's make-up slots. They form a second swarm-wide schedule, divided by the same stripes as the
   * arrivals. After the scenario's end, slots come at the scenario's mean rate, because a ramp may end at 0.
   */
  #slotsFrom(nowMs: number): OwnArrivals {
    if (this.#slots !== null) return this.#slots;
    const { executor, factors, segments, startMs, endMs } = this.#schedule;
    const { startPerSecond, stages } = scaled(executor, factors).curve;
    const { total, durationMs } = curveOf(executor);
    const mean = ((1000 * total) / durationMs) * factorAt(factors, durationMs);
    const curve = new RateCurve({
      startPerSecond: MAKE_UP_FRACTION * startPerSecond,
      stages: [
        ...stages.map((stage) => ({ ...stage, targetPerSecond: MAKE_UP_FRACTION * stage.targetPerSecond })),
        { durationMs: 0, targetPerSecond: mean },
        { durationMs: this.deadlineMs - endMs, targetPerSecond: mean },
      ],
    });
    return (this.#slots = new OwnArrivals(curve, startMs, segments, nowMs));
  }
}
