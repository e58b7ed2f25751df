// The arrival-rate executors (open model): iterations start on schedule, however the target responds. This file
// carries out what arrival.ts explains and decides.

import assert from "node:assert/strict";
import { BACKLOG_TICK_MS, DROP_BATCH_MS, MAX_DROPS_PER_TURN, OVERDUE_MS } from "../../budget/limits.ts";
import { DROP_REASONS, type DropReason } from "../../metrics/results.ts";
import { curveOf, type RateCurve } from "../../plan/schedule/curve.ts";
import { LATE_LIMIT_MS, LateBacklog, TIMER_ERROR_MS } from "../../plan/schedule/late-backlog.ts";
import { awaitsRenewal, type Lease, skippedUntilMs } from "../../plan/schedule/lease.ts";
import type { LateOrders } from "../../plan/schedule/pools.ts";
import { type Factor, scaled } from "../../plan/schedule/scaling.ts";
import { type Arrival, OwnArrivals, type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { ownedBelow, type Stripe } from "../../plan/schedule/stripe.ts";
import { VuNumbers } from "../../plan/schedule/vu-numbers.ts";
import type { ThreadVus } from "../../plan/schedule/vu-ownership.ts";
import { LAST_PASS_MS, type Passed } from "../../plan/schedule/vu-passing.ts";
import { ownsVu, type Turns, walkOfTurns } from "../../plan/schedule/vu-turns.ts";
import type { Iteration } from "../session/runner.ts";
import { decide, type Decision, type VuState } from "./arrival.ts";
import { DroppedNumbers } from "./dropped-numbers.ts";
import { Overflow, type OverflowOptions } from "./overflow.ts";
import { hasRoom, nextChangeMs, type Retarget, type ScenarioLoad, type ScenarioOptions } from "./scenario.ts";
import { VuDemand } from "./vu-demand.ts";
import { VuRoundRobin } from "./vu-round-robin.ts";

export interface ArrivalRateLoadOptions extends ScenarioOptions, OverflowOptions {
  readonly factors: readonly Factor[];
  readonly segments: readonly Segment[];
  /** This thread ignores arrivals (scheduled iterations) that are due before this swarm time. */
  readonly fromMs: number;
  readonly firstPlace?: number | undefined;
  readonly gracefulStopMs: number;
  readonly late?: LateOrders | undefined;
  /** Receives the numbers of overdue iterations that another thread or agent should start instead. */
  onReleased(ks: readonly number[]): void;
  /** Returns true if the run is about to spread, after which other threads can make up this one's late arrivals. */
  awaitsSpreading?(): boolean;
  /** Is called for each arrival that starts on time, or is too late for that. */
  onArrival?(isLate: boolean): void;
}

/** An arrival that is due or waiting. It has `passed` and `from` if another thread or agent had no VU for it. */
interface Due extends Arrival {
  readonly passed?: Passed;
  readonly from?: "thread" | "agent";
}

export class ArrivalRateLoad implements ScenarioLoad {
  readonly #options: ArrivalRateLoadOptions;
  /** An arrival of this thread is in one of these three, until it is started, passed on or dropped. */
  readonly #schedule: OwnArrivals;
  #waiting: Due[] = [];
  readonly #late: LateBacklog;

  readonly #vus: ThreadVus;
  /** Null if the scenario has no limit on its VUs. */
  readonly #demand: VuDemand | null;
  readonly #overflow: Overflow;
  readonly #droppedNumbers = new DroppedNumbers();
  #segments: readonly Segment[];
  #endMs: number;
  #curve: RateCurve;

  /** The scenario's limit on VUs, and this thread's part of it unless `#vus` itself limits them. */
  #maxVUs = Number.POSITIVE_INFINITY;
  #slots = Number.POSITIVE_INFINITY;
  /** The agent's part of a stage's limit. Iterations of earlier stages count against it, whichever thread runs them. */
  #agentSlots = Number.POSITIVE_INFINITY;
  /** A thread without load has only VUs that belong to others by now, so it must be passed no arrivals. */
  #hasLoad = true;
  /** The next swarm time at which those must be updated, as the stage or this thread's share changes. */
  #stripeUntilMs = Number.NEGATIVE_INFINITY;
  /** True if `#late` may hold arrivals whose VUs now belong to another thread. */
  #mayHaveMoved = false;

  /** The time of the latest turn, and the time from which a thread that has not run counts as paused. */
  #nowMs = 0;
  #expectedMs = Number.POSITIVE_INFINITY;
  /** Swarm time was 0 at the monotonic time `#epochMs`, and has last jumped forward to `#steppedToMs`. */
  #epochMs: number;
  #steppedToMs = Number.NEGATIVE_INFINITY;
  #lease = { generation: 0, untilMs: Number.NEGATIVE_INFINITY };

  constructor(options: ArrivalRateLoadOptions) {
    const { executor, factors, span, segments, fromMs, gracefulStopMs, late } = options;
    const turns = turnsOfArrivals(options);
    const { connections, maxVUs, stageVUs } = executor;
    this.#options = options;
    this.#epochMs = options.clock.monotonicOf(0);
    this.#vus = threadVusOf(options);
    this.#demand = (connections ?? maxVUs ?? stageVUs) === undefined ? null : new VuDemand();
    this.#overflow = new Overflow(options);
    this.#late = new LateBacklog({ executor, turns, factors, segments, ...span, gracefulStopMs, late });
    this.#segments = segments;
    this.#endMs = span.endMs;
    this.#curve = curveOf(scaled(executor, factors));
    this.#schedule = new OwnArrivals(this.#curve, span.startMs, segments, fromMs, walkOfTurns(turns, executor));
    this.#noteResumeTime();
  }

  turn(nowMs: number, limit: number, lease: Lease): boolean {
    const { worker } = this.#options;
    const maxStarts = worker.starts + limit;
    this.#advanceTo(nowMs);
    this.#followLease(lease);
    if (this.#waiting.length > 0) this.#retryWaiting(maxStarts);
    const isDue = (): boolean => nowMs <= lease.untilMs && this.#nextDueMs() <= nowMs;
    for (let taken = 0; taken < MAX_DROPS_PER_TURN && worker.starts < maxStarts && isDue(); taken++) {
      const arrival = this.#takeDue();
      if (this.#handle(arrival) === "wait") this.#waiting.push(arrival);
    }
    if (this.#late.size > 0 && !isDue()) this.#makeUp(nowMs <= lease.untilMs ? maxStarts : 0);
    const more = isDue() || (worker.starts >= maxStarts && this.#waiting.length + this.#late.size > 0);
    this.#overflow.flush();
    // Give up the VUs that moved to another thread only when nothing is due, because earlier iterations still need them.
    // The next arrival would be too late for that, as the VUs may have come back by then and still run elsewhere.
    if (!more && this.#isBehind && (this.#vus.bindsArrivals || nowMs < this.#endMs)) this.#followStripe();
    this.#expectedMs = Math.max(nowMs, this.nextAtMs());
    return more;
  }

  nextAtMs(): number {
    if (this.#waiting.length > 0) return this.#nowMs;
    const { openUntilMs, oldest } = this.#late;
    // A slot stays due while no VU is free, which must not keep the thread from sleeping.
    const retryMs = this.#nowMs + (oldest && !this.#hasVuFor(oldest.k) ? TIMER_ERROR_MS : 0);
    // `turn` must also run when this thread's part of the load changes, to close connections that move elsewhere,
    // and when a stage begins, to show the other threads its free VUs.
    const hasStages = this.#options.executor.hasStageTurns === true && this.#nowMs < this.#endMs;
    return Math.min(
      this.#nextDueMs(),
      this.#nowMs < openUntilMs ? openUntilMs : Number.POSITIVE_INFINITY,
      oldest ? Math.min(Math.max(retryMs, this.#late.nextAtMs(this.#nowMs)), this.#nowMs + BACKLOG_TICK_MS) : Infinity,
      this.#vus.bindsArrivals || hasStages ? this.#stripeUntilMs : Number.POSITIVE_INFINITY,
    );
  }

  isOver(nowMs: number): boolean {
    if (this.#waiting.length + this.#late.size > 0) return false;
    return nowMs >= this.#late.openUntilMs && this.#nextDueMs() === Number.POSITIVE_INFINITY;
  }

  retarget({ factors, segments, endAtMs, hardEndMs, late }: Retarget, nowMs: number, lease: Lease): void {
    this.#advanceTo(nowMs);
    this.#curve = curveOf(scaled(this.#options.executor, factors));
    this.#schedule.retarget(segments, this.#curve);
    // An end that has moved into the past drops what is overdue, unless this agent is leaving and hands that over.
    const isStop = endAtMs < this.#endMs && endAtMs <= nowMs && late?.handsOver !== true;
    this.#endMs = endAtMs;
    if (isStop) {
      this.#followLease(lease, false);
      this.#dropKept(this.#waiting.splice(0), "stopped");
      while (this.#nextDueMs() < endAtMs) this.#drop("stopped", this.#takeDue());
    }
    this.#noteResumeTime();
    this.#late.retarget({ factors, segments, endMs: endAtMs, hardEndMs, late });
    this.#segments = segments;
    this.#stripeUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Takes over the late arrival `k` from another thread or agent. */
  adopt(k: number, nowMs: number): void {
    const { atMs, isKept } = this.#late.adopt(k, nowMs);
    if (isKept) this.#onKeptLate(k);
    else this.#drop("late", { k, atMs });
  }

  /** Takes due arrivals from another thread of this process, or another agent. They are handled first in the next turn. */
  takePassed(arrivals: readonly Passed[], isFromThread: boolean): void {
    const { clock, arena, scenario } = this.#options;
    const nowMs = clock.swarmOf(clock.monotonicMs());
    const from = isFromThread ? "thread" : "agent";
    const due = arrivals.map((passed): Due => {
      arena.deferred(scenario);
      return { k: passed.k, atMs: this.#late.dueMsOf(passed.k, nowMs), passed, from };
    });
    this.#waiting = due.concat(this.#waiting);
  }

  heldOutside(stripe: Stripe): number[] {
    return this.#vus.heldOutside(stripe, this.#options.inFlight.vus());
  }

  recheck(): void {
    this.#vus.recheck();
  }

  #nextDueMs(): number {
    const atMs = this.#schedule.peek()?.atMs ?? Number.POSITIVE_INFINITY;
    return atMs < this.#endMs ? atMs : Number.POSITIVE_INFINITY;
  }

  #takeDue(): Arrival {
    const arrival = this.#schedule.peek()!;
    this.#schedule.advance();
    this.#options.arena.take(this.#options.scenario, this.#nextDueMs());
    return arrival;
  }

  /** A thread that replaces this one after a crash continues at this time. */
  #noteResumeTime(): void {
    this.#options.arena.setResumeAtMs(this.#options.scenario, this.#nextDueMs());
  }

  #retryWaiting(maxStarts: number): void {
    const { arena, scenario, worker } = this.#options;
    let isBlocked = false;
    this.#waiting = this.#waiting.filter((arrival) => {
      if (isBlocked || worker.starts >= maxStarts) return true;
      arena.takeDeferred(scenario, false);
      const waits = this.#handle(arrival) === "wait";
      // If any VU will do, later arrivals have to wait too.
      isBlocked = waits && !this.#vus.bindsArrivals;
      return waits;
    });
    this.#showFree();
  }

  /** Carries out the decision on an arrival that is due or waiting. The caller keeps one that waits. */
  #handle(arrival: Due): Decision {
    const { clock, gate, worker, arena, scenario, onArrival } = this.#options;
    const { atMs, from = null } = arrival;
    // The clock is read for each arrival, because the process may have been suspended in the middle of a batch.
    const startMs = clock.monotonicMs();
    const nowMs = clock.swarmOf(startMs);
    if (this.#isBehind && !this.#vus.bindsArrivals) this.#followStripe();
    const isOnTime = from === "agent" ? this.#late.isInTime(atMs, nowMs) : !this.#late.isLate(atMs, nowMs);
    const vu = this.#vuStateFor(arrival, nowMs);
    const isLeased = gate.isOpen(startMs);
    const decision = decide({ isOnTime, isLeased, vu, hasRoom: vu === "free" && hasRoom(worker), from });
    if (decision === "start") {
      this.#late.onDelay(nowMs, nowMs - atMs);
      onArrival?.(false);
      this.#start(arrival, startMs, clock.monotonicOf(atMs));
    } else if (decision === "wait") arena.deferred(scenario);
    else if (decision === "make up") this.#keepLate(arrival, nowMs);
    else if (decision === "no room") this.#drop("no_connection", arrival);
    else this.#passOrDrop(arrival, decision === "pass on");
    return decision;
  }

  #vuStateFor({ k, atMs }: Arrival, nowMs: number): VuState {
    const { executor } = this.#options;
    if (this.#ownVus() === 0) return "none";
    if (this.#hasVuFor(k)) return "free";
    if (this.#hasSlot() && this.#vus.take(k) === "elsewhere") return this.#areVusTooFew(atMs) ? "busy" : "delayed";
    const delayMs = this.#demand!.delayMs(executor.connections === undefined ? null : k % executor.connections);
    // If the VUs are too few, each arrival that waits would delay the next, for as long as the test lasts.
    const maxWaitMs = this.#areVusTooFew(atMs) ? Math.min(delayMs, TIMER_ERROR_MS) : delayMs;
    return nowMs - atMs < maxWaitMs ? "delayed" : "busy";
  }

  #hasVuFor(k: number): boolean {
    return this.#hasSlot() && this.#vus.isFreeFor(k);
  }

  #hasSlot(): boolean {
    const { inFlight, free } = this.#options;
    return inFlight.size < this.#slots && (this.#agentSlots === Infinity || (free?.busy() ?? 0) < this.#agentSlots);
  }

  #areVusTooFew(atMs: number, busySinceMs = Number.POSITIVE_INFINITY): boolean {
    const { inFlight, span } = this.#options;
    const demand = this.#demand;
    if (demand === null) return false;
    const isFull = inFlight.size >= Math.max(1, this.#ownVus()) || !this.#hasSlot();
    const areAllBusy = isFull && !demand.wasFreeAfter(busySinceMs - span.startMs);
    return demand.areVusTooFew(this.#nowMs - span.startMs, this.#roundMsAt(atMs), areAllBusy);
  }

  #roundMsAt(atMs: number): number {
    return (1000 * this.#maxVUs) / this.#curve.rateAt(atMs - this.#options.span.startMs);
  }

  /** An arrival that is made up has no `intendedMs`. The generator caused its delay, which is thus no latency. */
  #start({ k }: Arrival, startMs: number, intendedMs: number | null): void {
    const { inFlight, clock, span } = this.#options;
    const vu = this.#vus.take(k, this.#isBehind);
    assert(typeof vu === "number", "an arrival starts only if a VU is free");
    this.#demand?.onStart(vu, clock.swarmOf(startMs) - span.startMs, startMs - (intendedMs ?? -Infinity));
    inFlight.start(this.#droppedNumbers.exchange(k), vu, intendedMs, this.#ended, startMs);
    this.#showFree();
  }

  readonly #ended = ({ vu }: Iteration, endMs: number): void => {
    const { arena, scenario, clock, gate, span, free } = this.#options;
    const nowMs = clock.swarmOf(endMs);
    this.#vus.release(vu);
    if (this.#demand !== null) {
      this.#showFree();
      this.#notePause(nowMs);
      const beganMs = this.#demand.onEnd(vu, nowMs - span.startMs);
      free?.noteEnd(beganMs);
    }
    if (this.#waiting.length > 0 || nowMs - arena.resumeAtMs(scenario) > OVERDUE_MS) gate.wake();
  };

  /** An arrival moves only once within an agent, so that it cannot circle. */
  #passOrDrop(arrival: Due, mayPass: boolean): void {
    const { arena, scenario, span } = this.#options;
    const { k, atMs, from, passed = { k, passes: 0, busyVus: 0 } } = arrival;
    const overflow = this.#overflow;
    const elapsedMs = this.#nowMs - span.startMs;
    const pass = (): boolean =>
      (from !== "thread" && overflow.passToThread(passed)) || overflow.passToAgent(passed, elapsedMs);
    if (mayPass && this.#nowMs < this.#endMs - LAST_PASS_MS && pass()) return arena.passedOn(scenario);
    const tried = mayPass ? passed : { ...passed, busyVus: 0 };
    this.#drop(overflow.reasonOf(tried, elapsedMs, this.#roundMsAt(atMs), this.#demand!), arrival);
  }

  #keepLate(arrival: Arrival, nowMs: number): void {
    const { worker, awaitsSpreading, onArrival } = this.#options;
    onArrival?.(true);
    this.#followClock();
    const canBeMadeUp = worker.isSaturated !== true || awaitsSpreading?.() === true;
    if (canBeMadeUp && arrival.atMs >= this.#steppedToMs && this.#late.add(arrival, nowMs)) this.#onKeptLate(arrival.k);
    else this.#dropLate(arrival);
  }

  /**
   * Drops an arrival together with the late ones just after it. At a high enough rate, a thread that looked at each would
   * never reach one that is on time, and so would send nothing.
   */
  #dropLate(arrival: Arrival): void {
    const { arena, scenario, intervalAt } = this.#options;
    this.#drop("late", arrival);
    const fromMs = this.#nextDueMs();
    const untilMs = Math.min(arrival.atMs + DROP_BATCH_MS, this.#late.stalledUntilMs, this.#lease.untilMs, this.#endMs);
    if (fromMs >= untilMs || intervalAt(fromMs) !== intervalAt(untilMs)) return;
    const count = this.#schedule.advanceUntil(untilMs);
    this.#noteResumeTime();
    arena.dropped(scenario, intervalAt(fromMs), DROP_REASONS.indexOf("late"), count);
  }

  #onKeptLate(k: number): void {
    this.#options.arena.deferred(this.#options.scenario);
    this.#mayHaveMoved ||= this.#vus.hasMoved(k);
  }

  /** Starts the late arrivals whose time has come, and gives up those that this thread will not start. */
  #makeUp(maxStarts: number): void {
    const { arena, scenario, worker, clock, gate } = this.#options;
    const late = this.#late;
    if (this.#isBehind) this.#followStripe();
    // The iterations of a thread that is short of CPU are slow through no fault of the target.
    const isOverloaded = worker.isSaturated === true || this.#options.awaitsSpreading?.() === true;
    if (!isOverloaded) while (late.size > 0 && this.#lacksVu(late.oldest!)) this.#dropKept([late.shift()], "max_vus");
    const isClosed = late.isClosed(this.#nowMs) || (worker.isSaturated === true && this.#nowMs >= this.#endMs);
    // A late arrival follows its VU to another thread, so that no user logs in twice.
    if (isClosed || this.#mayHaveMoved) this.#release(late.remove(({ k }) => isClosed || this.#vus.hasMoved(k)));
    this.#mayHaveMoved = false;
    while (late.size > 0 && worker.starts < maxStarts && this.#hasVuFor(late.oldest!.k) && hasRoom(worker)) {
      const startMs = clock.monotonicMs();
      if (!gate.isOpen(startMs) || !late.claimSlot(clock.swarmOf(startMs))) break;
      const arrival = late.shift();
      arena.takeDeferred(scenario, true);
      arena.waited(scenario, startMs - clock.monotonicOf(arrival.atMs));
      this.#start(arrival, startMs, null);
    }
  }

  // VUs that became busy only after a late arrival was due are no reason to drop it. After the end, each slot that finds
  // them busy is used up and drops one arrival, so that the run does not wait for them.
  #lacksVu({ atMs }: Arrival): boolean {
    if (this.#areVusTooFew(atMs, atMs)) return true;
    return this.#nowMs >= this.#endMs && this.#areVusTooFew(atMs) && this.#late.claimSlot(this.#nowMs);
  }

  #release(arrivals: readonly Arrival[]): void {
    const { arena, scenario, onReleased } = this.#options;
    if (!this.#late.mayMove(this.#nowMs)) return this.#dropKept(arrivals, "late");
    arena.releaseDeferred(scenario, arrivals.length);
    if (arrivals.length > 0) onReleased(arrivals.map(({ k }) => k));
  }

  #dropKept(arrivals: readonly Arrival[], reason: DropReason): void {
    for (const arrival of arrivals) {
      this.#options.arena.takeDeferred(this.#options.scenario, false);
      this.#drop(reason, arrival);
    }
  }

  #drop(reason: DropReason, { k, atMs }: Arrival): void {
    const { arena, scenario, intervalAt, executor } = this.#options;
    const lacksVu = reason === "max_vus" || reason === "vus_elsewhere";
    if (lacksVu && executor.preAllocatedVUs !== undefined) this.#droppedNumbers.add(k);
    arena.dropped(scenario, intervalAt(atMs), DROP_REASONS.indexOf(reason));
  }

  #ownVus(): number {
    return Math.min(this.#slots, this.#vus.size);
  }

  #showFree(): void {
    const { free, inFlight } = this.#options;
    free?.set(this.#hasLoad ? this.#ownVus() - inFlight.size : 0, inFlight.size);
  }

  /** True if the thread has yet to follow a change of its stripe. */
  get #isBehind(): boolean {
    return this.#nowMs >= this.#stripeUntilMs;
  }

  #advanceTo(nowMs: number): void {
    this.#notePause(nowMs);
    this.#nowMs = nowMs;
  }

  #notePause(nowMs: number): void {
    if (nowMs - this.#expectedMs <= TIMER_ERROR_MS) return;
    if (this.#late.size > 0) this.#late.onDelay(nowMs, nowMs - this.#expectedMs);
    this.#demand?.onPause(nowMs - this.#expectedMs);
    this.#expectedMs = nowMs;
  }

  /** Detects a forward jump of swarm time, as after a pause of the host. Other agents may have sent the skipped load. */
  #followClock(): void {
    const { clock } = this.#options;
    const epochMs = clock.monotonicOf(0);
    if (this.#epochMs - epochMs > LATE_LIMIT_MS) {
      this.#steppedToMs = clock.swarmOf(clock.monotonicMs());
      // The jump would be counted as a delay in starting the late arrivals.
      while (this.#late.size > 0) this.#dropKept([this.#late.shift()], "late");
    }
    this.#epochMs = epochMs;
  }

  /** Skips the arrivals that were due while the agent had no lease, unless no other agent can have run them. */
  #followLease(lease: Lease, mayWait = true): void {
    const { generation, untilMs } = lease;
    this.#followClock();
    if (generation !== this.#lease.generation) {
      // The lease records only its latest expiry. If this thread missed several expiries, use the last one that it saw.
      const fromMs = generation === this.#lease.generation + 1 ? lease.lapsedAtMs : this.#lease.untilMs;
      if (fromMs <= skippedUntilMs(lease)) this.#skip(fromMs, skippedUntilMs(lease));
    }
    this.#lease = lease;
    if (this.#nowMs > untilMs)
      this.#skip(untilMs, mayWait && awaitsRenewal(lease, this.#nowMs) ? untilMs : this.#nowMs);
  }

  #skip(fromMs: number, toMs: number): void {
    while (this.#nextDueMs() <= fromMs) this.#keepLate(this.#takeDue(), this.#nowMs);
    this.#schedule.skipUntil(toMs);
    this.#noteResumeTime();
  }

  /**
   * Updates the VU limit for the stage and for this thread's `stripe`, its part of the load. The thread gets the VUs
   * below `maxVUs` that lie in `stripe`, and at least one, because no other thread can run its iterations. With
   * `connections` or `turns` no limit is needed, because the thread gets only the arrivals of its own VUs. With
   * `hasStageTurns`, the same holds within each stage, so a thread may have no VU.
   */
  #followStripe(): void {
    const { executor, turns, inFlight, span } = this.#options;
    const stripe = stripeAt(this.#segments, this.#nowMs);
    const stage = executor.stageVUs?.find(({ untilMs }) => this.#nowMs < span.startMs + untilMs);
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
    this.#mayHaveMoved = true;
    this.#stripeUntilMs = Math.min(
      nextChangeMs(this.#segments, this.#nowMs),
      span.startMs + (stage?.untilMs ?? Infinity),
    );
  }
}

/** `connections` take turns too, but cannot take each other's arrivals. */
function turnsOfArrivals({ executor, turns = null, firstPlace = 0 }: ArrivalRateLoadOptions): Turns | null {
  const { connections } = executor;
  return connections === undefined ? turns : { vus: connections, groups: connections, firstPlace };
}

function threadVusOf(options: ArrivalRateLoadOptions): ThreadVus {
  const { executor, moves, scenario, inFlight, firstPlace } = options;
  const turns = turnsOfArrivals(options);
  const { connections, preAllocatedVUs, maxVUs } = executor;
  const owns = (stripe: Stripe, vu: number): boolean => ownsVu(stripe, vu, turns);
  const mayStart = (vu: number): boolean => moves?.mayStart(scenario, vu, owns) !== false;
  // Without `connections`, a VU keeps no state between iterations, so its move to another worker is not reported.
  const onGone = (vus: readonly number[]): void => inFlight.release(vus, connections !== undefined);
  if (connections !== undefined) return new VuRoundRobin(connections, { onGone, mayStart }, firstPlace);
  const isHeld = (vu: number): boolean => moves?.isHeld(scenario, vu) === true;
  return new VuNumbers({ turns, preAllocatedVUs, maxVUs, onGone, mayStart, isHeld });
}
