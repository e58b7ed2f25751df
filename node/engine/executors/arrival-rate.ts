// The arrival-rate executors (open model): iterations start on schedule, however the target responds.
//
// One k6 that is never paused has a simple rule: an arrival starts if a VU is free, and is dropped otherwise. A load
// thread cannot just follow that rule, because its timers are late, it is paused, and it has only some of the VUs. Say that
// it is paused for 0.5 s at 100 arrivals a second, with 10 VUs and iterations of 20 ms. It wakes to 50 arrivals, and would
// drop 40 although the VUs are five times as many as the rate needs.
//
// So an arrival *waits*, in order, while its VU is busy only because the generator has delayed it. It is *passed on* to
// another thread if the VU would be busy in that k6 too (plan/schedule/vu-ownership.ts). Once it is older than
// `lateLimit` it has *expired*, and is dropped.

import assert from "node:assert/strict";
import * as limits from "../../budget/limits.ts";
import { DROP_REASONS, type DropReason } from "../../metrics/results.ts";
import { PER_SECOND } from "../../metrics/series/per-second.ts";
import { DEFAULTS } from "../../plan/defaults.ts";
import { curveOf, type RateCurve } from "../../plan/schedule/curve.ts";
import { gapSince, type Lease, MAX_KEPT_GAP_MS, UNBOUNDED } from "../../plan/schedule/lease.ts";
import { MAX_CHECK_MS } from "../../plan/schedule/moving-vus.ts";
import { type Factor, scaled } from "../../plan/schedule/scaling.ts";
import { type Arrival, mergeSegments, OwnArrivals, type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { isSpread, ownedBelow, type Stripe } from "../../plan/schedule/stripe.ts";
import { VuNumbers } from "../../plan/schedule/vu-numbers.ts";
import type { ThreadVus } from "../../plan/schedule/vu-ownership.ts";
import { LAST_PASS_MS, type Passed } from "../../plan/schedule/vu-passing.ts";
import { ownsVu, type Turns, walkOfTurns } from "../../plan/schedule/vu-turns.ts";
import { recordHeldBack } from "../recording/held-back.ts";
import { SecondCounter } from "../recording/second-counter.ts";
import type { Iteration } from "../session/runner.ts";
import { DroppedNumbers } from "./dropped-numbers.ts";
import { Overflow, type OverflowOptions } from "./overflow.ts";
import { hasRoom, nextChangeMs, type Retarget, type ScenarioLoad, type ScenarioOptions } from "./scenario.ts";
import { VuDemand } from "./vu-demand.ts";
import { VuRoundRobin } from "./vu-round-robin.ts";
import { WaitingArrivals } from "./waiting-arrivals.ts";

const { DROP_BATCH_MS, MAX_DROPS_PER_TURN, MAX_MOVE_MS, ON_TIME_MS, OVERDUE_MS, TIMER_ERROR_MS } = limits;

/** A start that is this late dates the beginning of an overload. With a lower value, ordinary stalls would. */
const BEHIND_MS = 200;

export interface ArrivalRateLoadOptions extends ScenarioOptions, OverflowOptions {
  readonly factors: readonly Factor[];
  readonly segments: readonly Segment[];
  /** This thread ignores arrivals (scheduled iterations) that are due before this swarm time. */
  readonly fromMs: number;
  readonly firstPlace?: number | undefined;
  /** Returns true if the thread has too little CPU for its load, so that its iterations are slow whatever the target does. */
  isOverloaded(): boolean;
}

/** An arrival that is due or waiting. It has `passed` and `from` if another thread or agent had no VU for it. */
interface Due extends Arrival {
  /** When the thread first saw it, and whether it was no longer on time by then. */
  readonly seenMs: number;
  readonly isOverdue: boolean;
  readonly passed?: Passed;
  readonly from?: "thread" | "agent";
}

/** A VU is "delayed" if the generator may be why it is not free, and "unknown" until its last owner has reported on it. */
type VuState = "free" | "busy" | "delayed" | "unknown" | "none";

export class ArrivalRateLoad implements ScenarioLoad {
  readonly #options: ArrivalRateLoadOptions;
  /** An arrival of this thread is in one of these three, until it is started, passed on or dropped. */
  readonly #schedule: OwnArrivals;
  readonly #waiting: WaitingArrivals<Due>;
  #passed: Due[] = [];
  /** The number of arrivals that have left the schedule or were passed here, and have not met one of those ends. */
  #open = 0;

  readonly #vus: ThreadVus;
  /** Null if the scenario has no limit on its VUs. */
  readonly #demand: VuDemand | null;
  readonly #overflow: Overflow;
  readonly #droppedNumbers = new DroppedNumbers();
  readonly #limitMs: number;
  #segments: readonly Segment[];
  #curve: RateCurve;
  #endMs: number;
  #hardEndMs: number;
  /** True if a stop has set `#endMs`. Nothing that is overdue starts after it. */
  #isStopped = false;
  /** When an arrival last had to wait for the ceiling on the VUs. All that were due by then have waited with it. */
  #heldAtMs = Number.NEGATIVE_INFINITY;
  /** The arrivals of a stall need many VUs at once. Until this time, a wait for that ceiling is thus due to the generator. */
  #catchesUpUntilMs = Number.NEGATIVE_INFINITY;
  /** When the latest arrival that has waited for a ceiling was due, and when the ceilings let it start. */
  #latestAtMs = Number.NEGATIVE_INFINITY;
  #releasedMs = Number.NEGATIVE_INFINITY;
  /** True if an arrival has waited for the ceiling on the VUs since then. */
  #hasLackedVu = false;

  /** The scenario's limit on VUs, and this thread's part of it unless `#vus` itself limits them. */
  #maxVUs = Number.POSITIVE_INFINITY;
  #slots = Number.POSITIVE_INFINITY;
  /** The agent's part of a stage's limit. Iterations of earlier stages count against it, whichever thread runs them. */
  #agentSlots = Number.POSITIVE_INFINITY;
  /** A thread without load has only VUs that belong to others by now, so it must be passed no arrivals. */
  #hasLoad = true;
  /** Those hold until the next change of the stripe or of the stage. They are for the stripe at `#stripeAtMs`. */
  #stripeAtMs = Number.NEGATIVE_INFINITY;
  #stripeUntilMs = Number.NEGATIVE_INFINITY;
  #stageUntilMs = Number.NEGATIVE_INFINITY;
  settledMs: number;
  /** When the run spreads. The thread gives up its VUs then without waiting, because the others need them at once. */
  #spreadMs = Number.POSITIVE_INFINITY;

  /** The time of the latest turn, and the time from which a thread that has not run counts as paused. */
  #nowMs = 0;
  #expectedMs = Number.POSITIVE_INFINITY;
  /** Swarm time was 0 at this monotonic time. */
  #epochMs: number;
  /** Overdue arrivals from before this time have expired, whatever the limit. */
  #expiredUntilMs = Number.NEGATIVE_INFINITY;
  #lease: Lease = { ...UNBOUNDED, untilMs: Number.NEGATIVE_INFINITY };
  /** The first turn after the lease has lapsed, or the latest turn while it is valid. */
  #lapseSeenMs = Number.NEGATIVE_INFINITY;

  constructor(options: ArrivalRateLoadOptions) {
    const { executor, factors, span, segments, fromMs, clock, firstPlace = 0 } = options;
    const { connections, maxVUs, stageVUs, lateLimitMs = DEFAULTS.lateLimitMs } = executor;
    // `connections` take turns too, but cannot take each other's arrivals.
    const turns = connections ? { vus: connections, groups: connections, firstPlace } : (options.turns ?? null);
    this.#options = options;
    this.#epochMs = clock.monotonicOf(0);
    this.settledMs = clock.swarmOf(clock.monotonicMs());
    this.#vus = threadVusOf(options, turns, () => this.#nowMs);
    this.#demand = (connections ?? maxVUs ?? stageVUs) === undefined ? null : new VuDemand();
    this.#overflow = new Overflow(options);
    this.#waiting = new WaitingArrivals(connections);
    this.#limitMs = Math.max(lateLimitMs, TIMER_ERROR_MS);
    this.#segments = segments;
    this.#endMs = span.endMs;
    this.#hardEndMs = span.hardEndMs;
    this.#curve = curveOf(scaled(executor, factors));
    this.#schedule = new OwnArrivals(this.#curve, span.startMs, segments, fromMs, walkOfTurns(turns, executor));
    this.#noteResumeTime();
  }

  turn(nowMs: number, limit: number, lease: Lease): boolean {
    const { worker, gate } = this.#options;
    const maxStarts = worker.starts + limit;
    this.#notePause(nowMs);
    this.#nowMs = nowMs;
    this.#followClock();
    this.#followLease(lease);
    if (nowMs >= this.#endMs && (this.#isStopped || gate.isStopped)) this.#dropAtStop();
    if (this.#open > 0) this.#retryWaiting(maxStarts);
    const isDue = (): boolean =>
      nowMs <= lease.untilMs && this.#nextDueMs() <= nowMs && this.#open < limits.MAX_WAITING_ARRIVALS;
    for (let taken = 0; taken < MAX_DROPS_PER_TURN && worker.starts < maxStarts && isDue(); taken++) {
      const arrival = this.#takeDue();
      if (this.#waiting.hasBefore(arrival.k) || !this.#handle(arrival)) this.#wait(arrival);
    }
    assert(this.#open === this.#waiting.size + this.#passed.length, "each arrival has met one end, or still waits");
    this.#overflow.flush();
    this.#follow(this.#oldestMs());
    this.#expectedMs = Math.max(nowMs, this.nextAtMs());
    return isDue() || (worker.starts >= maxStarts && this.#open > 0);
  }

  nextAtMs(): number {
    if (this.#open > 0) return this.#nowMs;
    // `turn` must also run when this thread's part of the load changes, to close connections that move elsewhere,
    // and when a stage begins, to show the other threads its free VUs.
    const hasStages = this.#options.executor.hasStageTurns === true && this.#nowMs < this.#endMs;
    const changeMs =
      this.#vus.bindsArrivals || hasStages ? Math.min(this.#stripeUntilMs, this.#stageUntilMs) : Infinity;
    return Math.min(this.#nextDueMs(), changeMs, this.#nowMs < this.#endMs ? this.#endMs : Infinity);
  }

  isOver(nowMs: number): boolean {
    return this.#open === 0 && nowMs >= this.#endMs && this.#nextDueMs() === Number.POSITIVE_INFINITY;
  }

  retarget({ factors, segments, endAtMs, hardEndMs }: Retarget): void {
    const { executor, clock } = this.#options;
    this.#curve = curveOf(scaled(executor, factors));
    this.#schedule.skipRenumbered(this.#curve, clock.swarmOf(clock.monotonicMs()));
    this.#schedule.retarget(segments, this.#curve);
    this.#segments = mergeSegments(this.#segments, segments);
    this.#spreadMs = this.#segments.find(({ stripe }) => isSpread(stripe))?.fromMs ?? Number.POSITIVE_INFINITY;
    // The end also moves if this agent leaves. Its stripe ends with it then, and it still starts what was due before.
    if (endAtMs !== this.#endMs) this.#isStopped = endAtMs < this.#endMs && stripeAt(segments, endAtMs).width > 0;
    this.#endMs = endAtMs;
    this.#hardEndMs = hardEndMs;
    this.#noteResumeTime();
    this.#stripeUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Takes due arrivals from another thread of this process, or another agent. They are handled first in the next turn. */
  takePassed(arrivals: readonly Passed[], from: "thread" | "agent"): void {
    const { clock, arena, scenario, span } = this.#options;
    const nowMs = clock.swarmOf(clock.monotonicMs());
    for (const passed of arrivals) {
      // An agent that has missed a higher rate takes the arrival to be due now.
      const atMs = Math.min(nowMs, span.startMs + this.#curve.timeOfMs(passed.k));
      this.#passed.push({ k: passed.k, atMs, seenMs: nowMs, isOverdue: false, passed, from });
      this.#open++;
      arena.deferred(scenario);
    }
  }

  heldOutside(stripe: Stripe): number[] {
    return this.#vus.heldOutside(stripe, this.#options.inFlight.vus());
  }

  recheck(): void {
    this.#vus.recheck?.();
  }

  #nextDueMs(): number {
    const atMs = this.#schedule.peek()?.atMs ?? Number.POSITIVE_INFINITY;
    return atMs < this.#endMs ? atMs : Number.POSITIVE_INFINITY;
  }

  /** Returns when the oldest of this thread's own arrivals was due that is still open, or else the present. */
  #oldestMs(): number {
    return Math.min(this.#nowMs, this.#nextDueMs(), this.#waiting.oldestMs());
  }

  #takeDue(): Due {
    const { k, atMs } = this.#schedule.peek()!;
    assert(atMs <= this.#nowMs, "no arrival is taken before its time");
    this.#schedule.advance();
    this.#options.arena.take(this.#options.scenario, this.#nextDueMs());
    this.#open++;
    return { k, atMs, seenMs: this.#nowMs, isOverdue: this.#nowMs - atMs > ON_TIME_MS };
  }

  /** A thread that replaces this one after a crash continues at this time. */
  #noteResumeTime(): void {
    this.#options.arena.setResumeAtMs(this.#options.scenario, this.#nextDueMs());
  }

  #wait(arrival: Due): void {
    this.#options.arena.deferred(this.#options.scenario);
    this.#waiting.add(arrival);
  }

  #retryWaiting(maxStarts: number): void {
    const { arena, scenario, worker } = this.#options;
    const retry = (arrival: Due): boolean => {
      if (worker.starts >= maxStarts) return false;
      arena.takeDeferred(scenario);
      if (this.#handle(arrival)) return true;
      arena.deferred(scenario);
      return false;
    };
    this.#passed = this.#passed.filter((arrival) => !retry(arrival));
    this.#waiting.removeWhile(retry);
    this.#showFree();
  }

  /** Starts, passes on or drops an arrival that is due. Returns false if it must wait instead. */
  #handle(arrival: Due): boolean {
    const { clock, gate, worker } = this.#options;
    const isPassed = arrival.from !== undefined;
    // The clock is read for each arrival, because the process may have been suspended in the middle of a batch.
    const startMs = clock.monotonicMs();
    const nowMs = clock.swarmOf(startMs);
    if (!this.#vus.bindsArrivals) this.#follow(isPassed ? this.#oldestMs() : arrival.atMs);
    const vu = this.#vuStateFor(arrival, nowMs);
    const isExpired = this.#isExpired(arrival.atMs, nowMs);
    // Right after a pause, VUs seem busy although their answers have come. A short wait lets the thread read those.
    const hasWaited = this.#nowMs - arrival.seenMs > ON_TIME_MS;
    // A passed arrival has found VUs busy at its time, so it does not wait for one, and its delay is not this thread's.
    if (isPassed && isExpired && arrival.atMs <= this.#heldAtMs) this.#dropAtCeiling(arrival);
    else if (isPassed && (isExpired || (vu !== "free" && vu !== "unknown"))) this.#passOrDrop(arrival, !isExpired);
    else if (!isPassed && !isExpired && this.#isLeftBehind(arrival, vu, nowMs) && this.#pass(arrival)) return true;
    // If the VUs had run out before a stall, the arrivals of that stall count as `max_vus` too.
    else if (isExpired && arrival.isOverdue && vu !== "none" && this.#demand?.hasRunOut && !hasWaited) return false;
    else if (isExpired && arrival.atMs <= this.#heldAtMs) this.#dropAtCeiling(arrival);
    else if (isExpired || vu === "none") this.#expire(arrival, vu, hasWaited);
    else if (vu === "delayed" || vu === "unknown" || !gate.isOpen(startMs)) return false;
    else if (vu === "busy") this.#passOrDrop(arrival, true);
    else if (this.#isTooSoon(arrival, nowMs)) return false;
    else if (this.#options.ceilings?.limiter?.admitsArrival(nowMs) === false) return this.#passOrHold(arrival, nowMs);
    else if (hasRoom(worker)) this.#start(arrival, startMs, nowMs);
    else if (arrival.isOverdue) return false;
    else this.#drop("no_connection", arrival);
    return true;
  }

  /** Passes on an arrival that finds this agent at its part of the ceiling on the VUs. Returns false if it must wait instead. */
  #passOrHold(arrival: Due, nowMs: number): boolean {
    if (arrival.isOverdue) this.#catchesUpUntilMs = Math.max(this.#catchesUpUntilMs, arrival.seenMs + this.#limitMs);
    if (nowMs <= this.#catchesUpUntilMs) return false;
    if (nowMs - arrival.atMs < this.#limitMs / 2 && this.#pass(arrival, true)) return true;
    this.#heldAtMs = nowMs;
    this.#hasLackedVu = true;
    return false;
  }

  /** The arrivals that have waited for that ceiling must not start all at once, or they would pass the one on the rate. */
  #isTooSoon({ atMs }: Arrival, nowMs: number): boolean {
    if (this.#releasedMs <= this.#latestAtMs || nowMs >= this.#releaseMsOf(atMs)) return false;
    this.#heldAtMs = nowMs;
    return true;
  }

  #releaseMsOf(atMs: number): number {
    if (this.#releasedMs <= this.#latestAtMs) return atMs;
    const gapMs = Math.max(0, atMs - this.#latestAtMs);
    return Math.max(atMs, this.#releasedMs + gapMs / this.#options.ceilings!.limiter!.catchUpSpeed);
  }

  /** An arrival that starts late is missing only if the wait has moved it out of its scenario's time. */
  #noteHeldStart(atMs: number, nowMs: number): void {
    const missed = nowMs >= this.#endMs ? 1 : 0;
    recordHeldBack(this.#options.arena.series, { kind: "vus", waitedMs: nowMs - atMs, missed });
    this.#releasedMs = this.#hasLackedVu ? nowMs : this.#releaseMsOf(atMs);
    this.#latestAtMs = Math.max(this.#latestAtMs, atMs);
    this.#hasLackedVu = false;
  }

  #dropAtCeiling(arrival: Arrival): void {
    this.#drop("ceiling", arrival);
    recordHeldBack(this.#options.arena.series, { kind: "vus", iterations: 1 });
  }

  /** A thread whose overload has spread the run cannot start all overdue arrivals, so it passes on those about to expire. */
  #isLeftBehind({ atMs }: Arrival, vu: VuState, nowMs: number): boolean {
    return atMs < this.#spreadMs && nowMs >= this.#spreadMs && (vu === "none" || nowMs - atMs > 0.8 * this.#limitMs);
  }

  /** An arrival also expires when the graceful stop is over, because its iteration would be interrupted at once. */
  #isExpired(atMs: number, nowMs: number): boolean {
    const lateMs = nowMs - atMs;
    return lateMs > this.#limitMs || (lateMs > ON_TIME_MS && (nowMs >= this.#hardEndMs || atMs < this.#expiredUntilMs));
  }

  #vuStateFor(arrival: Due, nowMs: number): VuState {
    const { k, atMs } = arrival;
    if (this.#ownVus() === 0 || (atMs < this.#stripeAtMs && this.#vus.hasMoved?.(k) === true)) return "none";
    const state = this.#hasSlot() ? this.#vus.stateFor(k) : "busy";
    if (state === "free") return state;
    if (state === "elsewhere") {
      if (this.#areVusTooFew(arrival)) return "busy";
      if (this.#options.moves?.awaitsReports(nowMs) === true) return "unknown";
      // A new thread cannot tell yet whether the VUs are too few. If they are, arrivals that wait would crowd a later second.
      // So they wait for half of `ON_TIME_MS`, which leaves the other half for passing them on.
      const mayBeTooFew = !this.#demand?.hasSample && !arrival.isOverdue && this.#connectionOf(k) === null;
      if (mayBeTooFew && nowMs - atMs >= ON_TIME_MS / 2) return "busy";
      const movedAtMs = this.#segments.findLast(({ fromMs }) => fromMs <= nowMs)?.fromMs ?? nowMs;
      // Its last owner does not notice at once that the iteration has ended.
      return nowMs < Math.max(movedAtMs + MAX_MOVE_MS, atMs + MAX_CHECK_MS) ? "delayed" : "busy";
    }
    const delayMs = this.#demand!.delayMs(this.#connectionOf(k));
    // If the VUs are too few, each arrival that waits would delay the next, for as long as the test lasts.
    const maxWaitMs = this.#areVusTooFew(arrival) ? Math.min(delayMs, TIMER_ERROR_MS) : delayMs;
    return nowMs - atMs < maxWaitMs ? "delayed" : "busy";
  }

  /** Returns the VU that an arrival needs, or null if any will do. */
  #connectionOf(k: number): number | null {
    const { connections } = this.#options.executor;
    return connections === undefined ? null : k % connections;
  }

  #hasSlot(): boolean {
    const { inFlight, free } = this.#options;
    return inFlight.size < this.#slots && (this.#agentSlots === Infinity || (free?.busy() ?? 0) < this.#agentSlots);
  }

  #areVusTooFew({ k, atMs }: Arrival): boolean {
    const { inFlight, span } = this.#options;
    const vu = this.#connectionOf(k);
    const areAllBusy = vu !== null || inFlight.size >= Math.max(1, this.#ownVus()) || !this.#hasSlot();
    return this.#demand?.areVusTooFew(this.#nowMs - span.startMs, this.#roundMsAt(atMs), areAllBusy, vu) === true;
  }

  #roundMsAt(atMs: number): number {
    return (1000 * this.#maxVUs) / this.#curve.rateAt(atMs - this.#options.span.startMs);
  }

  /** A late start has no intended time for its requests. The generator caused its delay, which is thus no latency. */
  #start({ k, atMs, isOverdue }: Due, startMs: number, nowMs: number): void {
    const { inFlight, clock, span, arena, scenario } = this.#options;
    const vu = this.#vus.take(k, atMs >= this.#stripeUntilMs);
    const lateMs = nowMs - atMs;
    assert(lateMs <= this.#limitMs, "no arrival starts later than its limit");
    this.#open--;
    this.#demand?.onStart(vu, nowMs - span.startMs, lateMs, isOverdue);
    // A wait for the ceiling is neither the generator's delay nor the target's.
    const wasHeld = atMs <= this.#heldAtMs;
    if (wasHeld) this.#noteHeldStart(atMs, nowMs);
    else if (lateMs > ON_TIME_MS) arena.madeUp(scenario, lateMs);
    if (lateMs > BEHIND_MS && !wasHeld) this.#countInSecond(PER_SECOND.behind, "", atMs);
    const intendedMs = lateMs > ON_TIME_MS || wasHeld ? null : clock.monotonicOf(atMs);
    inFlight.start(this.#droppedNumbers.exchange(k), vu, intendedMs, this.#ended, startMs);
    this.#showFree();
  }

  readonly #ended = ({ vu }: Iteration, endMs: number): void => {
    const { arena, scenario, clock, gate, span, moves } = this.#options;
    const nowMs = clock.swarmOf(endMs);
    this.#vus.release(vu);
    this.#options.ceilings?.limiter?.showBusy();
    if (this.#demand !== null) {
      this.#showFree();
      this.#notePause(nowMs);
      this.#demand.onEnd(vu, nowMs - span.startMs, moves?.isRemoved);
    }
    if (this.#open > 0 || nowMs - arena.resumeAtMs(scenario) > OVERDUE_MS) gate.wake();
  };

  #pass({ k, from, passed = { k, passes: 0, busyVus: 0 } }: Due, isAtCeiling = false): boolean {
    const { arena, scenario, span } = this.#options;
    if (this.#nowMs >= this.#endMs - LAST_PASS_MS) return false;
    const elapsedMs = this.#nowMs - span.startMs;
    const isPassed = isAtCeiling
      ? this.#overflow.passAtCeiling(passed, elapsedMs)
      : this.#overflow.pass(passed, from === "thread", elapsedMs);
    if (!isPassed) return false;
    this.#open--;
    arena.passedOn(scenario);
    return true;
  }

  #passOrDrop(arrival: Due, mayPass: boolean): void {
    const { span, isOverloaded } = this.#options;
    const { atMs, passed } = arrival;
    // Without a limit of its own, a scenario passes arrivals on only at the ceiling.
    if (this.#demand === null) return this.#dropAtCeiling(arrival);
    if (passed === undefined && !arrival.isOverdue) this.#demand.hasRunOut = true;
    if (mayPass && this.#pass(arrival)) return;
    if (passed === undefined && this.#nowMs - atMs > ON_TIME_MS && isOverloaded()) return this.#drop("late", arrival);
    const areToSpare = this.#demand.areVusToSpare(this.#nowMs - span.startMs, this.#roundMsAt(atMs));
    this.#drop(areToSpare && this.#overflow.hasMissedVus(passed?.busyVus ?? 0) ? "vus_elsewhere" : "max_vus", arrival);
  }

  /** The plan's limit is to blame if the VUs had run out, or if the arrival was seen on time while they waited for the target. */
  #expire(arrival: Due, vu: VuState, hasWaited: boolean): void {
    const [demand, dueMs] = [this.#demand, arrival.atMs - this.#options.span.startMs];
    const lacksVu = vu === "busy" || vu === "delayed";
    if (demand === null || this.#options.isOverloaded()) return this.#dropLate(arrival);
    if (lacksVu && hasWaited && demand.endedMs < dueMs) demand.hasRunOut = true;
    if (demand.hasRunOut || this.#areVusTooFew(arrival)) return this.#drop("max_vus", arrival);
    if (arrival.isOverdue || !lacksVu) return this.#dropLate(arrival);
    this.#drop(demand.claimOverdue(dueMs, this.#connectionOf(arrival.k)) ? "late" : "max_vus", arrival);
  }

  /**
   * Drops an arrival together with the ones just after it. At a high enough rate, a thread that looked at each would
   * never reach one that has not expired, and so would send nothing.
   */
  #dropLate(arrival: Arrival): void {
    const { arena, scenario, intervalAt } = this.#options;
    this.#drop("late", arrival);
    const fromMs = this.#nextDueMs();
    const untilMs = Math.min(arrival.atMs + DROP_BATCH_MS, this.#nowMs, this.#lease.untilMs, this.#endMs);
    if (fromMs >= untilMs || intervalAt(fromMs) !== intervalAt(untilMs)) return;
    const count = this.#schedule.advanceUntil(untilMs);
    this.#noteResumeTime();
    arena.dropped(scenario, intervalAt(fromMs), DROP_REASONS.indexOf("late"), count);
    this.#countInSecond(PER_SECOND.dropped, "late", fromMs, count);
  }

  #dropAtStop(): void {
    const drop = (arrival: Due): boolean => {
      this.#options.arena.takeDeferred(this.#options.scenario);
      this.#drop("stopped", arrival);
      return true;
    };
    this.#passed.splice(0).forEach(drop);
    this.#waiting.removeWhile(drop);
    while (this.#nextDueMs() <= Math.min(this.#nowMs, this.#lease.untilMs)) this.#drop("stopped", this.#takeDue());
    this.#schedule.skipUntil(this.#nowMs);
  }

  #drop(reason: DropReason, { k, atMs }: Arrival): void {
    const { arena, scenario, intervalAt, executor } = this.#options;
    const lacksVu = reason === "max_vus" || reason === "vus_elsewhere";
    if (lacksVu && executor.preAllocatedVUs !== undefined) this.#droppedNumbers.add(k);
    this.#open--;
    arena.dropped(scenario, intervalAt(atMs), DROP_REASONS.indexOf(reason));
    this.#countInSecond(PER_SECOND.dropped, reason, atMs);
  }

  #countInSecond(metric: string, key: string, atMs: number, times = 1): void {
    const { arena, runStartMs } = this.#options;
    SecondCounter.of(arena.series, metric, key).add(atMs - runStartMs, times);
  }

  #ownVus(): number {
    return Math.min(this.#slots, this.#vus.size);
  }

  #showFree(): void {
    const { free, inFlight } = this.#options;
    free?.set(this.#hasLoad ? this.#ownVus() - inFlight.size : 0, inFlight.size);
  }

  #notePause(nowMs: number): void {
    if (nowMs - this.#expectedMs <= TIMER_ERROR_MS) return;
    this.#demand?.onPause(nowMs - this.#expectedMs);
    this.#expectedMs = nowMs;
  }

  /** Detects a forward jump of swarm time, as after a pause of the host. Other agents may have sent the skipped load. */
  #followClock(): void {
    const epochMs = this.#options.clock.monotonicOf(0);
    if (this.#epochMs - epochMs > ON_TIME_MS) this.#expiredUntilMs = this.#nowMs;
    this.#epochMs = epochMs;
  }

  /** Skips the arrivals that were due while the agent had no lease, unless no other agent can have run them. */
  #followLease(lease: Lease): void {
    const gap = gapSince(this.#lease, lease);
    if (gap !== null) this.#skipGap(gap.fromMs, gap.toMs);
    // The wait counts from when the thread saw the lapse, because after a pause it may wake before its agent does.
    if (this.#lapseSeenMs <= lease.untilMs) this.#lapseSeenMs = this.#nowMs;
    else if (this.#nowMs - this.#lapseSeenMs > MAX_KEPT_GAP_MS) this.#skipGap(lease.untilMs, this.#nowMs);
    this.#lease = lease;
  }

  /** The arrivals from before a gap are still this thread's. They wait, unless the gap is so long that the lease was lost. */
  #skipGap(fromMs: number, toMs: number): void {
    if (toMs - fromMs > MAX_KEPT_GAP_MS) this.#expiredUntilMs = toMs;
    while (this.#nextDueMs() <= Math.min(fromMs, this.#nowMs)) this.#wait(this.#takeDue());
    this.#schedule.skipUntil(toMs);
    this.#noteResumeTime();
  }

  /**
   * Updates the VU limit for the stage and for this thread's `stripe`, its part of the load. Both are those of the oldest
   * arrival, so that one that is overdue has the VUs that it would have had on time, unless the agent has been removed.
   *
   * The thread gets the VUs below `maxVUs` that lie in `stripe`, and at least one, because no other thread can run its
   * iterations. With `connections` or `turns` no limit is needed, because the thread gets only the arrivals of its own VUs.
   * With `hasStageTurns`, the same holds within each stage, so a thread may have no VU.
   */
  #follow(oldestMs: number): void {
    const keptMs = this.#options.moves?.isRemoved === true ? 0 : MAX_MOVE_MS;
    const spreadMs = this.#nowMs >= this.#spreadMs ? this.#spreadMs : oldestMs;
    this.settledMs = Math.max(this.settledMs, oldestMs, spreadMs, this.#nowMs - keptMs);
    if (this.settledMs < this.#stripeUntilMs && oldestMs < this.#stageUntilMs) return;
    // After the end, the VUs may be another scenario's.
    if (oldestMs >= this.#endMs && !this.#vus.bindsArrivals && this.#passed.length === 0) return;
    const { executor, turns, inFlight, span } = this.#options;
    const stripe = stripeAt(this.#segments, this.settledMs);
    const stage = executor.stageVUs?.find(({ untilMs }) => oldestMs < span.startMs + untilMs);
    const maxVUs = Math.min(executor.maxVUs ?? Infinity, (stage ?? executor.stageVUs?.at(-1))?.maxVUs ?? Infinity);
    const isUnbounded = maxVUs === Infinity || Boolean(turns) || this.#vus.bindsArrivals;
    this.#slots = isUnbounded ? Number.POSITIVE_INFINITY : Math.max(1, ownedBelow(stripe, maxVUs));
    this.#maxVUs = executor.connections ?? maxVUs;
    this.#hasLoad = stripe.width > 0;
    const hasStageLimit = executor.hasStageTurns === true && maxVUs < Infinity;
    this.#agentSlots = hasStageLimit ? Math.max(1, ownedBelow(stripe.within ?? stripe, maxVUs)) : Infinity;
    const stageTurns = hasStageLimit ? { vus: maxVUs, groups: maxVUs } : turns;
    this.#vus.follow(stripe, () => inFlight.vus(), stageTurns);
    this.#overflow.follow(stripe, maxVUs, stageTurns);
    this.#showFree();
    this.#stripeAtMs = this.settledMs;
    this.#stripeUntilMs = nextChangeMs(this.#segments, this.settledMs);
    this.#stageUntilMs = span.startMs + (stage?.untilMs ?? Infinity);
  }
}

function threadVusOf(options: ArrivalRateLoadOptions, turns: Turns | null, nowMs: () => number): ThreadVus {
  const { executor, moves, scenario, inFlight, firstPlace } = options;
  const { connections, preAllocatedVUs, maxVUs } = executor;
  const owns = (stripe: Stripe, vu: number): boolean => ownsVu(stripe, vu, turns);
  const mayStart = (vu: number): boolean => moves?.mayStart(scenario, vu, owns, nowMs()) !== false;
  // Without `connections`, a VU keeps no state between iterations, so its move to another worker is not reported.
  const onGone = (vus: readonly number[]): void => inFlight.release(vus, connections !== undefined);
  if (connections !== undefined) return new VuRoundRobin(connections, { onGone, mayStart }, firstPlace);
  const isHeld = (vu: number): boolean => moves?.isHeld(scenario, vu) === true;
  return new VuNumbers({ turns, preAllocatedVUs, maxVUs, onGone, mayStart, isHeld });
}
