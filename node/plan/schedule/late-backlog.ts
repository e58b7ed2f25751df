// Queues the arrivals (due iterations) that a load thread could not start on time, and decides when each may start.
// docs/internals/decisions/0003-late-arrivals.md explains the rate bound.

import type { ArrivalRateExecutor } from "../types.ts";
import { curveOf, RateCurve } from "./curve.ts";
import type { LateOrders } from "./pools.ts";
import { type Factor, scaled } from "./scaling.ts";
import { type Arrival, mergeSegments, OwnArrivals, type Segment, stripeAt } from "./schedule.ts";
import { CIRCLE } from "./stripe.ts";
import { type Turns, turnsIn, walkOfTurns } from "./vu-turns.ts";

/**
 * The default of `lateLimit`. An arrival that is at most this late starts at once, so no second exceeds 1 + 50/1000 =
 * 1.05 times the rate. A higher value would break that guarantee.
 */
export const LATE_LIMIT_MS = 50;
/**
 * After a stall longer than `lateLimit`, the limit is lowered by this margin, because the overdue arrivals all start
 * together and must open new connections. A margin of 0 would let the target see over 1.05 times the rate.
 */
const STALL_MARGIN_MS = 25;
/** Late arrivals add up to 4 % to the rate. The allowed excess is 5 %, which leaves 1 % for timer and network jitter. */
export const MAKE_UP_FRACTION = 0.04;
/** Delays up to this long are normal timer error. Counting them as stalls would slow the starting of late arrivals. */
export const TIMER_ERROR_MS = 2;
/** Late arrivals start at fixed times (slots). A slot missed by more than this is skipped, to avoid a burst. */
const MAX_SLOT_DELAY_MS = 20;
/**
 * The backlog holds this many seconds of arrivals, between `MIN_BACKLOG` and `MAX_BACKLOG`. Catching up on one second
 * takes 25 s, so a higher value would let a generator fall far behind unnoticed.
 */
export const BACKLOG_SECONDS = 2;
export const MIN_BACKLOG = 4;
const MAX_BACKLOG = 200_000;
/** The longest delay is recorded per `PERIOD_MS`. The last `PERIODS` periods always cover at least one second. */
const PERIOD_MS = 250;
const PERIODS = 1000 / PERIOD_MS + 1;
/** Below this rate, the allowed excess of 5 % over the planned rate is less than one arrival per second. */
const LOW_RATE = 1000 / LATE_LIMIT_MS;

/** The schedule of the scenario that a backlog belongs to. All times are on the swarm's shared clock. */
export interface BacklogSchedule {
  /** The executor as it was planned, before the scaling `factors` are applied. */
  readonly executor: ArrivalRateExecutor;
  readonly turns?: Turns | null | undefined;
  readonly factors: readonly Factor[];
  readonly segments: readonly Segment[];
  readonly startMs: number;
  /** The scenario ends at `endMs`, and its iterations are interrupted at `hardEndMs`. */
  readonly endMs: number;
  readonly hardEndMs: number;
  /** The scenario's `gracefulStop` as planned. It is not shortened when the agent leaves. */
  readonly gracefulStopMs: number;
  /** Settings for handing late arrivals to other agents. Absent if that is not possible in this run. */
  readonly late?: LateOrders | undefined;
}

export class LateBacklog {
  #schedule: BacklogSchedule;
  #curve: RateCurve;
  readonly #limitMs: number;
  #arrivals: Arrival[] = [];
  #first = 0;
  /** The slots: the instants at which this thread may start a late arrival. Computed when first needed. */
  #slots: OwnArrivals | null = null;
  /** Starting a late arrival costs 1 credit. Each start slot that passes adds 1, or less after recent delays. */
  #credit = 0;
  /** Arrivals due before this time were held up by a stall longer than `#limitMs`, so they count as late. */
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

  get stalledUntilMs(): number {
    return this.#stalledUntilMs;
  }

  /** The late arrival that has waited longest, and so starts next. */
  get oldest(): Arrival | undefined {
    return this.#arrivals[this.#first];
  }

  /**
   * The time after which no late arrival starts. If the run is stopped or the agent leaves, it is `endMs`. Otherwise it
   * is halfway through the graceful stop, which leaves the other half for the last iterations to finish.
   */
  get deadlineMs(): number {
    const { startMs, endMs, hardEndMs } = this.#schedule;
    const isCutShort = endMs < startMs + this.#curve.durationMs - 1;
    return isCutShort ? endMs : endMs + Math.max(0, hardEndMs - endMs) / 2;
  }

  /** The scenario stays open until this time, even with an empty backlog, since another agent may hand over arrivals. */
  get openUntilMs(): number {
    const { endMs, late } = this.#schedule;
    return Math.max(endMs, Math.min(late?.expectsUntilMs ?? endMs, this.deadlineMs));
  }

  /** Returns true if a late arrival that this thread cannot start should go to another agent instead of being dropped. */
  mayMove(nowMs: number): boolean {
    const { startMs, gracefulStopMs, late } = this.#schedule;
    if (late === undefined) return false;
    return nowMs < (late.handsOver ? startMs + this.#curve.durationMs + gracefulStopMs / 2 : this.openUntilMs);
  }

  retarget(next: Pick<BacklogSchedule, "factors" | "segments" | "endMs" | "hardEndMs" | "late">): void {
    this.#schedule = { ...this.#schedule, ...next, segments: mergeSegments(this.#schedule.segments, next.segments) };
    this.#curve = curveOf(scaled(this.#schedule.executor, next.factors));
    this.#slots = null;
  }

  /** Returns true if an arrival is too late to start at once, and must go into the backlog. */
  isLate(atMs: number, nowMs: number): boolean {
    if (nowMs - atMs <= this.#limitMs) return atMs < this.#stalledUntilMs;
    this.#stalledUntilMs = nowMs - Math.max(this.#limitMs - STALL_MARGIN_MS, this.#limitMs / 2);
    this.onDelay(nowMs, nowMs - atMs);
    return true;
  }

  /** Returns true if an arrival could start now without waiting for a start slot. Unlike `isLate`, it records nothing. */
  isInTime(atMs: number, nowMs: number): boolean {
    return nowMs - atMs <= this.#limitMs || this.#fitsLowRate(atMs, nowMs);
  }

  /** Returns when arrival `k` was due. An agent that has missed a higher rate takes it to be due now. */
  dueMsOf(k: number, nowMs: number): number {
    return Math.min(nowMs, this.#schedule.startMs + this.#curve.timeOfMs(k));
  }

  /**
   * Records that a start or a timer was late. The overdue arrivals then start in a burst, here or in other threads. The
   * burst uses part of the 5 % by which the next second may exceed the rate, so fewer queued arrivals may start in it.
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
    // What was queued at a higher rate would otherwise fill the backlog as soon as the rate falls.
    const perSecond = Math.max(this.#ownRateAt(arrival.atMs), this.#ownRateAt((this.oldest ?? arrival).atMs));
    const capacity = Math.min(MAX_BACKLOG, Math.max(MIN_BACKLOG, BACKLOG_SECONDS * perSecond));
    return this.#push(arrival, capacity, nowMs);
  }

  #ownRateAt(atMs: number): number {
    const { executor, segments, startMs, turns } = this.#schedule;
    // A narrow stripe may hold up to two groups of VUs more than its width suggests, or all those of a stage.
    const stripe = stripeAt(segments, atMs);
    const share = stripe.width / CIRCLE + (turns ? 2 / turnsIn(stripe, turns).groups : 0);
    return this.#curve.rateAt(atMs - startMs) * (executor.hasStageTurns ? 1 : Math.min(1, share));
  }

  /**
   * Takes over late arrival `k` from another agent, and returns when it was due and whether it was queued. The usual
   * capacity does not apply, only `MAX_BACKLOG`, because that agent's part of the load moves here too.
   */
  adopt(k: number, nowMs: number): { readonly atMs: number; readonly isKept: boolean } {
    const atMs = this.dueMsOf(k, nowMs);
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
    if (this.#fitsLowRate(this.oldest!.atMs, nowMs)) return nowMs;
    return Math.min(this.#slotsFrom(nowMs).peek()?.atMs ?? this.#schedule.endMs, this.deadlineMs);
  }

  /** Returns true if no more late arrivals can start: the deadline has passed, or no start time is left before it. */
  isClosed(nowMs: number): boolean {
    return nowMs >= this.deadlineMs || (nowMs >= this.#schedule.endMs && this.#slotsFrom(nowMs).peek() === null);
  }

  /** Returns true if the oldest late arrival may start now. This uses up a start slot, so call it only if able to send. */
  claimSlot(nowMs: number): boolean {
    if (this.size === 0) return false;
    if (this.#fitsLowRate(this.oldest!.atMs, nowMs)) return true;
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
  remove(isRemoved: (arrival: Arrival) => boolean): Arrival[] {
    const groups = Map.groupBy(this.#arrivals.slice(this.#first), isRemoved);
    this.#arrivals = groups.get(false) ?? [];
    this.#first = 0;
    return groups.get(true) ?? [];
  }

  /**
   * Returns true if an arrival may start at once, without waiting for a start slot. Slots are rare at low rates. But a
   * second may have 1.05 times the rate, rounded up, so at a rate of 1/s an arrival may be a whole second late.
   */
  #fitsLowRate(atMs: number, nowMs: number): boolean {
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
   * Returns the times at which this thread may start late arrivals. They form a second swarm-wide schedule, divided
   * like the arrivals. After the scenario's end it has the last rate, but at least the mean, as a ramp may end at 0.
   */
  #slotsFrom(nowMs: number): OwnArrivals {
    if (this.#slots !== null) return this.#slots;
    const { executor, factors, segments, startMs, endMs, turns } = this.#schedule;
    const { startPerSecond, stages } = executor.curve;
    const { total, durationMs } = curveOf(executor);
    const last = Math.max((1000 * total) / durationMs, stages.at(-1)!.targetPerSecond);
    const unscaled = {
      startPerSecond: MAKE_UP_FRACTION * startPerSecond,
      stages: [
        ...stages.map((stage) => ({ ...stage, targetPerSecond: MAKE_UP_FRACTION * stage.targetPerSecond })),
        { durationMs: 0, targetPerSecond: last },
        { durationMs: this.deadlineMs - endMs, targetPerSecond: last },
      ],
    };
    const curve = new RateCurve(scaled({ ...executor, curve: unscaled }, factors).curve);
    // An agent that joins after the end takes no slots from the others, unless it gets their arrivals with `connections`.
    const keepsSlots = stripeAt(segments, endMs).width > 0 && executor.connections === undefined;
    const own = keepsSlots ? segments.filter(({ fromMs }, i) => i === 0 || fromMs <= endMs) : segments;
    return (this.#slots = new OwnArrivals(curve, startMs, own, nowMs, walkOfTurns(turns, executor)));
  }
}
