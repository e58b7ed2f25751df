// The arrival-rate executors (open model): iterations start on schedule, however the target responds.

import { DROP_REASONS, type DropReason } from "../../metrics/results.ts";
import { curveOf, type RateCurve } from "../../plan/schedule/curve.ts";
import { LATE_LIMIT_MS, LateBacklog } from "../../plan/schedule/late-backlog.ts";
import { awaitsRenewal, type Lease, skippedUntilMs } from "../../plan/schedule/lease.ts";
import type { LateOrders } from "../../plan/schedule/pools.ts";
import { type Factor, scaled } from "../../plan/schedule/scaling.ts";
import { type Arrival, OwnArrivals, type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { ownedBelow, type Stripe } from "../../plan/schedule/stripe.ts";
import { VuNumbers } from "../../plan/schedule/vu-numbers.ts";
import { ownsVu, type Turns, vusIn, walkOfTurns } from "../../plan/schedule/vu-turns.ts";
import type { ArrivalRateExecutor } from "../../plan/types.ts";
import { monotonicMs, type SharedClock } from "../base/clock.ts";
import { BACKLOG_TICK_MS, MAX_IN_FLIGHT_PER_WORKER, OVERDUE_MS } from "../limits.ts";
import type { Iteration } from "../session/runner.ts";
import { DropCause } from "./drop-cause.ts";
import type { FreeVus } from "./free-vus.ts";
import { type ArrivalSink, Pacer } from "./pacer.ts";
import { nextChangeMs, type Retarget, type ScenarioLoad, type ScenarioOptions } from "./scenario.ts";
import { VuBacklog } from "./vu-backlog.ts";
import { VuRoundRobin } from "./vu-round-robin.ts";

/** No arrival goes to another thread this close to the end, because that thread may have finished when it gets there. */
const LAST_PASS_MS = 100;
/** With fewer VUs than this, one slow iteration cannot be told from a target that has stopped responding. */
const MIN_VUS_FOR_STALL = 4;

export interface ArrivalRateLoadOptions extends ScenarioOptions {
  readonly executor: ArrivalRateExecutor;
  readonly turns?: Turns | null;
  /** This is set if the threads of this process may use each other's VUs. */
  readonly free?: FreeVus | undefined;
  readonly factors: readonly Factor[];
  readonly segments: readonly Segment[];
  /** This thread ignores arrivals (scheduled iterations) that are due before this swarm time. */
  readonly fromMs: number;
  readonly clock: Pick<SharedClock, "monotonicOf" | "swarmOf">;
  readonly gracefulStopMs: number;
  readonly late?: LateOrders | undefined;
  /** Receives the numbers of overdue iterations that another thread or agent should start instead. */
  onReleased(ks: readonly number[]): void;
  /** Receives due iterations for which `thread` has free VUs, and this thread has none. */
  onPassed(thread: number, arrivals: readonly Arrival[]): void;
}

export class ArrivalRateLoad implements ScenarioLoad, ArrivalSink {
  readonly #options: ArrivalRateLoadOptions;
  readonly #pacer: Pacer;
  #segments: readonly Segment[];
  #endMs: number;
  #curve: RateCurve;
  /** This worker's part of the scenario's maxVUs, unless `#vus` itself limits the VUs. */
  #slots = Number.POSITIVE_INFINITY;
  /** A thread without load has only VUs that belong to others by now, so it must be passed no arrivals. */
  #hasLoad = true;
  readonly #vus: VuNumbers | VuRoundRobin;
  readonly #backlog: VuBacklog;
  readonly #late: LateBacklog;
  /** The numbers of the overdue iterations given away in this call of `turn`, to be passed to `onReleased`. */
  readonly #released: number[] = [];
  /** The arrivals for `onPassed`, by thread, and those that other threads have passed to this one. */
  readonly #passed = new Map<number, Arrival[]>();
  readonly #received: Arrival[] = [];
  #isReceiving = false;
  /** The due arrivals whose VUs may still be running elsewhere. They become late arrivals if that lasts. */
  readonly #awaiting: Arrival[] = [];
  readonly #owns = (stripe: Stripe, vu: number): boolean => ownsVu(stripe, vu, this.#options.turns);
  readonly #mayStart = (vu: number): boolean =>
    this.#options.moves?.mayStart(this.#options.scenario, vu, this.#owns) !== false;
  /** Null unless the VUs are preallocated. `#beganMs` has each VU's latest start, counted from the scenario's start. */
  readonly #cause: DropCause | null;
  readonly #beganMs = new Map<number, number>();
  /** The number of VUs that all threads of this agent own together. It is kept only for `#cause`. */
  #agentVus = 0;
  /** The next swarm time at which `#slots` and `#vus` must be updated, as the stage or this thread's share changes. */
  #stripeUntilMs = Number.NEGATIVE_INFINITY;
  /** True if `#late` may hold overdue iterations whose VUs now belong to another thread. */
  #mayHaveMoved = false;
  #nowMs = 0;
  /**
   * `#epochMs` is the monotonic time at which swarm time was 0. `#steppedToMs` is the swarm time just after its latest
   * forward jump.
   */
  #epochMs: number;
  #steppedToMs = Number.NEGATIVE_INFINITY;
  /** The last `Lease.generation` that `#followLease` has handled, and the end of the lease at its last call. */
  #generation = 0;
  #leasedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #ended = (iteration: Iteration, endMs: number): void => {
    this.#vus.release(iteration.vu);
    const { arena, scenario, clock, gate, span, free } = this.#options;
    this.#showFree();
    if (this.#cause !== null) {
      const beganMs = this.#beganMs.get(iteration.vu)!;
      this.#cause.onEnd(beganMs, clock.swarmOf(endMs) - span.startMs);
      free?.noteEnd(beganMs);
    }
    if (!this.#backlog.isEmpty || clock.swarmOf(endMs) - arena.resumeAtMs(scenario) > OVERDUE_MS) gate.wake();
  };

  constructor(options: ArrivalRateLoadOptions) {
    const { executor, factors, span, segments, fromMs, gracefulStopMs, late, turns } = options;
    this.#options = options;
    this.#epochMs = options.clock.monotonicOf(0);
    const { connections, preAllocatedVUs, maxVUs } = executor;
    // Without `connections`, a VU keeps no state between iterations, so its move to another worker is not reported.
    const onGone = (vus: readonly number[]) => options.inFlight.release(vus, connections !== undefined);
    const isHeld = (vu: number): boolean => options.moves?.isHeld(options.scenario, vu) === true;
    const choice = { turns, preAllocatedVUs, maxVUs, mayStart: this.#mayStart, isHeld };
    this.#vus = connections === undefined ? new VuNumbers(onGone, choice) : new VuRoundRobin(connections, onGone);
    this.#backlog = new VuBacklog(executor, {
      slots: () => this.#ownVus(),
      hasVuFor: (k) => options.inFlight.size < this.#slots && this.#vus.isFreeFor(k),
      giveUp: (arrival) => this.#passOrDrop(arrival),
      start: (k, atMs) => this.start(k, atMs),
      drop: (reason, atMs) => this.drop(reason, atMs),
    });
    this.#late = new LateBacklog({ executor, turns, factors, segments, ...span, gracefulStopMs, late });
    this.#segments = segments;
    this.#endMs = span.endMs;
    this.#cause = preAllocatedVUs === undefined || maxVUs === null ? null : new DropCause(maxVUs);
    this.#curve = curveOf(scaled(executor, factors));
    const walkOf = walkOfTurns(connections === undefined ? turns : { vus: connections, groups: connections });
    const arrivals = new OwnArrivals(this.#curve, span.startMs, segments, fromMs, walkOf);
    this.#pacer = new Pacer(arrivals, span.endMs);
    this.advanced(this.#pacer.nextAtMs());
  }

  turn(nowMs: number, limit: number, lease: Lease): boolean {
    if (this.#late.size > 0) this.#late.onDelay(nowMs, nowMs - this.#nowMs - BACKLOG_TICK_MS);
    this.#nowMs = nowMs;
    this.#followLease(lease);
    if (this.#awaiting.length > 0) for (const { k, atMs } of this.#awaiting.splice(0)) this.start(k, atMs);
    if (this.#received.length > 0) this.#startReceived();
    const isLeased = nowMs <= lease.untilMs;
    // Start the iterations that wait for a VU first, so that iterations start in the scheduled order.
    const more =
      this.#backlog.turn(nowMs, limit) ||
      (isLeased && this.#pacer.turn(nowMs, limit, this)) ||
      this.#makeUp(isLeased ? limit : 0);
    if (this.#passed.size > 0) {
      for (const [thread, arrivals] of this.#passed) this.#options.onPassed(thread, arrivals);
      this.#passed.clear();
    }
    if (this.#released.length > 0) this.#options.onReleased(this.#released.splice(0));
    // Give up the VUs that moved to another thread only when nothing is due, because earlier iterations still need them.
    // The next arrival would be too late for that, as the VUs may have come back by then and still run elsewhere.
    const follows = this.#vus instanceof VuRoundRobin || nowMs < this.#endMs;
    if (!more && follows && nowMs >= this.#stripeUntilMs) this.#followStripe();
    return more;
  }

  nextAtMs(): number {
    if (!this.#backlog.isEmpty || this.#awaiting.length > 0) return this.#nowMs;
    const { openUntilMs } = this.#late;
    // `turn` must also run when this thread's part of the load changes, to close connections that move elsewhere.
    return Math.min(
      this.#pacer.nextAtMs(),
      this.#nowMs < openUntilMs ? openUntilMs : Number.POSITIVE_INFINITY,
      this.#late.size > 0 ? Math.min(this.#late.nextAtMs(this.#nowMs), this.#nowMs + BACKLOG_TICK_MS) : Infinity,
      this.#vus instanceof VuRoundRobin ? this.#stripeUntilMs : Number.POSITIVE_INFINITY,
    );
  }

  isOver(nowMs: number): boolean {
    if (!this.#backlog.isEmpty || this.#late.size + this.#awaiting.length > 0) return false;
    return nowMs >= this.#late.openUntilMs && this.#pacer.nextAtMs() === Number.POSITIVE_INFINITY;
  }

  retarget({ factors, segments, endAtMs, hardEndMs, late }: Retarget, nowMs: number, lease: Lease): void {
    this.#nowMs = nowMs;
    this.#curve = curveOf(scaled(this.#options.executor, factors));
    this.#pacer.retarget(segments, this, this.#curve);
    // If the end has moved into the past, drop the overdue iterations, unless this agent is leaving and hands them
    // over.
    const isStop = endAtMs < this.#endMs && endAtMs <= nowMs && late?.handsOver !== true;
    if (isStop) {
      this.#followLease(lease, false);
      this.#backlog.stop();
      for (const { atMs } of this.#awaiting.splice(0)) this.drop("stopped", atMs);
    }
    this.#endMs = endAtMs;
    this.#pacer.end(endAtMs, isStop, this);
    const { executor, turns, gracefulStopMs } = this.#options;
    const span = { startMs: this.#options.span.startMs, endMs: endAtMs, hardEndMs };
    this.#late.retarget({ executor, turns, factors, segments, ...span, gracefulStopMs, late });
    this.#segments = segments;
    this.#stripeUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Takes over the overdue iteration `k` from another thread or agent, and queues it to be started. */
  adopt(k: number, nowMs: number): void {
    // `turn` may not have run while `#late` was empty, so the time since its last call must not count as a delay.
    if (this.#late.size === 0) this.#nowMs = nowMs;
    const { atMs, isKept } = this.#late.adopt(k, nowMs);
    if (isKept) this.#kept(k);
    else this.drop("late", atMs);
  }

  /** Takes due iterations from another thread of this process. They start in the next call of `turn`. */
  takePassed(arrivals: readonly Arrival[]): void {
    for (const arrival of arrivals) this.#received.push(arrival);
  }

  heldOutside(stripe: Stripe): number[] {
    const busy = this.#options.inFlight.vus();
    if (this.#vus instanceof VuRoundRobin) return this.#vus.heldOutside(stripe, busy);
    return busy.filter((vu) => !this.#owns(stripe, vu));
  }

  recheck(): void {
    if (this.#vus instanceof VuNumbers) this.#vus.recheck();
  }

  /** Returns a VU for arrival `k`, or else whether one that would do is "busy" here or may be running "elsewhere". */
  #take(k: number): number | "busy" | "elsewhere" {
    const vus = this.#vus;
    if (vus instanceof VuNumbers) return vus.take() ?? (vus.awaitsAny ? "elsewhere" : "busy");
    const vu = k % this.#options.executor.connections!;
    if (!this.#mayStart(vu)) return "elsewhere";
    // A thread that is behind follows a new stripe only when it has caught up.
    if (this.#nowMs >= this.#stripeUntilMs) vus.keep(vu);
    return vus.take(k) ?? "busy";
  }

  taken(nextAtMs: number): void {
    this.#options.arena.take(this.#options.scenario, nextAtMs);
  }

  advanced(nextAtMs: number): void {
    this.#options.arena.setResumeAtMs(this.#options.scenario, nextAtMs);
  }

  isLate(atMs: number, nowMs: number): boolean {
    return this.#late.isLate(atMs, nowMs);
  }

  defer(k: number, atMs: number): void {
    this.#keep(k, atMs, this.#nowMs);
  }

  start(k: number, atMs: number): void {
    const { inFlight, worker, clock, gate } = this.#options;
    // The clock is read for each start, because the process may have been suspended in the middle of a batch.
    const startMs = monotonicMs();
    const nowMs = clock.swarmOf(startMs);
    if (this.#late.isLate(atMs, nowMs) || !gate.isOpen(startMs)) return this.#keep(k, atMs, nowMs);
    if (this.#vus instanceof VuNumbers && this.#nowMs >= this.#stripeUntilMs) this.#followStripe();
    // The arrival was due just before this thread lost its last VU.
    if (this.#ownVus() === 0) return this.#keep(k, atMs, nowMs);
    if (inFlight.size >= this.#slots) return this.#backlog.add({ k, atMs }, nowMs);
    if (worker.inFlight >= MAX_IN_FLIGHT_PER_WORKER) return this.drop("no_connection", atMs);
    const vu = this.#take(k);
    if (vu === "elsewhere") return void this.#awaiting.push({ k, atMs });
    if (vu === "busy") return this.#backlog.add({ k, atMs }, nowMs);
    this.#backlog.onStart(k, nowMs - atMs);
    this.#late.onDelay(nowMs, nowMs - atMs);
    const older = this.#late.exchange(k, atMs);
    if (older === null) this.#begin(k, vu, clock.monotonicOf(atMs), startMs);
    else this.#startLate(older, vu, startMs);
  }

  #begin(k: number, vu: number, intendedMs: number | null, startMs: number): void {
    const { inFlight, clock, span } = this.#options;
    if (this.#cause !== null) {
      const beganMs = Math.round(clock.swarmOf(startMs) - span.startMs);
      this.#beganMs.set(vu, beganMs);
      this.#cause.onStart(beganMs);
    }
    inFlight.start(k, vu, intendedMs, this.#ended, startMs);
    this.#showFree();
  }

  #ownVus(): number {
    return this.#vus instanceof VuNumbers ? Math.min(this.#slots, this.#vus.size) : this.#slots;
  }

  #showFree(): void {
    this.#options.free?.set(this.#hasLoad ? this.#ownVus() - this.#options.inFlight.size : 0);
  }

  #startReceived(): void {
    this.#isReceiving = true;
    for (const { k, atMs } of this.#received.splice(0)) {
      if (this.#nowMs < this.#endMs + LATE_LIMIT_MS) this.start(k, atMs);
      else this.drop("late", atMs);
    }
    this.#isReceiving = false;
    this.#showFree();
  }

  /** Handles an arrival that finds all of this thread's VUs busy. It moves at most once, so that it cannot circle. */
  #passOrDrop(arrival: Arrival): void {
    const { free, arena, scenario } = this.#options;
    const mayPass = !this.#isReceiving && this.#nowMs < this.#endMs - LAST_PASS_MS;
    const thread = mayPass ? (free?.claim() ?? -1) : -1;
    if (thread < 0) return this.drop(this.#wasFreeElsewhere(arrival) ? "vus_elsewhere" : "max_vus", arrival.atMs);
    // The other thread counts the arrival from now on.
    arena.deferred(scenario);
    arena.releaseDeferred(scenario);
    this.#passed.getOrInsert(thread, []).push(arrival);
  }

  #wasFreeElsewhere({ atMs }: Arrival): boolean {
    const { executor, span, free } = this.#options;
    if (this.#cause === null || this.#agentVus === executor.maxVUs) return false;
    const elapsedMs = this.#nowMs - span.startMs;
    const perSecond = this.#curve.rateAt(atMs - span.startMs);
    // If none of the latest arrivals has ended here, the target has stalled, and the other agents' VUs are busy too.
    const roundMs = (1000 * executor.maxVUs!) / perSecond;
    if (this.#agentVus >= MIN_VUS_FOR_STALL && elapsedMs - (free?.latestEndedMs() ?? 0) > roundMs) return false;
    return this.#cause.wasFreeElsewhere(elapsedMs, perSecond);
  }

  /** Starts an overdue iteration. The load generator caused the delay, so it counts as pacing error, not as latency. */
  #startLate({ k, atMs }: Arrival, vu: number, startMs: number): void {
    const { arena, scenario, clock } = this.#options;
    arena.waited(scenario, startMs - clock.monotonicOf(atMs));
    this.#begin(k, vu, null, startMs);
  }

  /** Detects a forward jump of swarm time, as after a pause of the host. Other agents may have sent the skipped load. */
  #followClock(): void {
    const { clock } = this.#options;
    const epochMs = clock.monotonicOf(0);
    if (this.#epochMs - epochMs > LATE_LIMIT_MS) {
      this.#steppedToMs = clock.swarmOf(monotonicMs());
      // Drop the queued overdue iterations, because the jump would be counted as a delay in starting them.
      while (this.#late.size > 0) this.#giveUp(this.#late.shift());
    }
    this.#epochMs = epochMs;
  }

  #keep(k: number, atMs: number, nowMs: number): void {
    const { worker } = this.#options;
    this.#followClock();
    const mayWait = worker.isSaturated !== true && atMs >= this.#steppedToMs;
    if (mayWait && this.#late.add({ k, atMs }, nowMs)) this.#kept(k);
    else this.drop("late", atMs);
  }

  #kept(k: number): void {
    this.#options.arena.deferred(this.#options.scenario);
    this.#mayHaveMoved ||= this.#hasMoved(k);
  }

  /** Starts at most `limit` overdue iterations, at the rate that `#late` allows. Returns true if more may be due. */
  #makeUp(limit: number): boolean {
    const late = this.#late;
    if (late.size === 0) return false;
    this.#followClock();
    const { arena, scenario, inFlight, worker, clock, gate } = this.#options;
    const isGivenUp = late.isClosed(this.#nowMs) || (worker.isSaturated === true && this.#nowMs >= this.#endMs);
    if (isGivenUp) while (late.size > 0) this.#passOn(late.shift());
    if (this.#nowMs >= this.#stripeUntilMs) this.#followStripe();
    this.#passOnMoved();
    for (let starts = 0; late.size > 0; starts++) {
      if (starts >= limit) return limit > 0;
      const startMs = monotonicMs();
      if (!gate.isOpen(startMs) || !late.claimSlot(clock.swarmOf(startMs))) break;
      const { k } = late.oldest!;
      const vu = inFlight.size < this.#slots && worker.inFlight < MAX_IN_FLIGHT_PER_WORKER ? this.#take(k) : "busy";
      if (typeof vu !== "number") break;
      const arrival = late.shift();
      arena.takeDeferred(scenario, true);
      // Record this start as late, so that an on-time iteration may wait for this VU instead of being dropped.
      const lateMs = this.#options.turns ? clock.swarmOf(startMs) - arrival.atMs : 0;
      this.#backlog.onStart(k, Math.max(LATE_LIMIT_MS, lateMs));
      this.#startLate(arrival, vu, startMs);
    }
    return false;
  }

  /** Hands over overdue iterations whose VUs have moved to another thread, so that no user logs in twice. */
  #passOnMoved(): void {
    if (!this.#mayHaveMoved) return;
    this.#mayHaveMoved = false;
    for (const arrival of this.#late.remove((k) => this.#hasMoved(k))) this.#passOn(arrival);
  }

  #hasMoved(k: number): boolean {
    return this.#vus instanceof VuRoundRobin ? !this.#vus.ownsVuOf(k) : this.#vus.size === 0;
  }

  #passOn(arrival: Arrival): void {
    if (!this.#late.mayMove(this.#nowMs)) return this.#giveUp(arrival);
    this.#options.arena.releaseDeferred(this.#options.scenario);
    this.#released.push(arrival.k);
  }

  #giveUp({ atMs }: Arrival): void {
    this.#options.arena.takeDeferred(this.#options.scenario, false);
    this.drop("late", atMs);
  }

  drop(reason: DropReason, atMs: number): void {
    const { arena, scenario, intervalAt } = this.#options;
    arena.dropped(scenario, intervalAt(atMs), DROP_REASONS.indexOf(reason));
  }

  /** Skips iterations that were due while the agent had no lease to send load, unless no other agent can have run them. */
  #followLease(lease: Lease, mayWait = true): void {
    this.#followClock();
    if (lease.generation !== this.#generation) {
      // The lease records only its latest expiry. If this thread missed several expiries, use the last one that it saw.
      const fromMs = lease.generation === this.#generation + 1 ? lease.lapsedAtMs : this.#leasedUntilMs;
      this.#generation = lease.generation;
      if (fromMs <= skippedUntilMs(lease)) this.#pacer.lapse(fromMs, skippedUntilMs(lease), this);
    }
    const untilMs = (this.#leasedUntilMs = lease.untilMs);
    if (this.#nowMs > untilMs)
      this.#pacer.lapse(untilMs, mayWait && awaitsRenewal(lease, this.#nowMs) ? untilMs : this.#nowMs, this);
  }

  /**
   * Updates the VU limit for the stage and for this thread's `stripe`, its part of the load. The thread gets the VUs
   * below `maxVUs` that lie in `stripe`, and at least one, because no other thread can run its iterations. With
   * `connections` or `turns` no limit is needed, because the thread gets only the arrivals of its own VUs.
   */
  #followStripe(): void {
    const { executor, turns, inFlight, span } = this.#options;
    const stripe = stripeAt(this.#segments, this.#nowMs);
    const stage = executor.stageVUs?.find(({ untilMs }) => this.#nowMs < span.startMs + untilMs);
    const maxVUs = Math.min(executor.maxVUs ?? Infinity, (stage ?? executor.stageVUs?.at(-1))?.maxVUs ?? Infinity);
    const isUnbounded = maxVUs === Infinity || Boolean(turns) || this.#vus instanceof VuRoundRobin;
    this.#slots = isUnbounded ? Number.POSITIVE_INFINITY : Math.max(1, ownedBelow(stripe, maxVUs));
    this.#hasLoad = stripe.width > 0;
    this.#vus.follow(stripe, () => inFlight.vus());
    if (turns) this.#agentVus = vusIn(stripe.within ?? stripe, turns).length;
    else if (this.#cause !== null) this.#agentVus = ownedBelow(stripe.within ?? stripe, maxVUs);
    this.#showFree();
    this.#mayHaveMoved = true;
    this.#stripeUntilMs = Math.min(
      nextChangeMs(this.#segments, this.#nowMs),
      span.startMs + (stage?.untilMs ?? Infinity),
    );
  }
}
