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
import type { ThreadVus } from "../../plan/schedule/vu-ownership.ts";
import { LAST_PASS_MS, type Passed } from "../../plan/schedule/vu-passing.ts";
import { ownsVu, walkOfTurns } from "../../plan/schedule/vu-turns.ts";
import { monotonicMs } from "../base/clock.ts";
import { BACKLOG_TICK_MS, MAX_IN_FLIGHT_PER_WORKER, OVERDUE_MS } from "../limits.ts";
import type { Iteration } from "../session/runner.ts";
import { DroppedNumbers } from "./dropped-numbers.ts";
import { Overflow, type OverflowOptions } from "./overflow.ts";
import { type ArrivalSink, Pacer } from "./pacer.ts";
import { nextChangeMs, type Retarget, type ScenarioLoad, type ScenarioOptions } from "./scenario.ts";
import { VuBacklog } from "./vu-backlog.ts";
import { VuRoundRobin } from "./vu-round-robin.ts";

/**
 * An arrival waits at most this long for a VU that another agent's arrival has occupied late. It may then be passed itself,
 * so without a limit the delays would add up.
 */
const MAX_PASSED_WAIT_MS = 15;

export interface ArrivalRateLoadOptions extends ScenarioOptions, Omit<OverflowOptions, "span"> {
  readonly factors: readonly Factor[];
  readonly segments: readonly Segment[];
  /** This thread ignores arrivals (scheduled iterations) that are due before this swarm time. */
  readonly fromMs: number;
  readonly gracefulStopMs: number;
  readonly late?: LateOrders | undefined;
  /** Receives the numbers of overdue iterations that another thread or agent should start instead. */
  onReleased(ks: readonly number[]): void;
  /** Returns true if the run is about to spread, after which other threads can make up this one's late arrivals. */
  awaitsSpreading?(): boolean;
  /** Is called for each arrival that starts on time, or is too late for that. */
  onArrival?(isLate: boolean): void;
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
  readonly #vus: ThreadVus;
  readonly #overflow: Overflow;
  readonly #backlog: VuBacklog;
  readonly #late: LateBacklog;
  readonly #droppedNumbers = new DroppedNumbers();
  /** The numbers of the overdue iterations given away in this call of `turn`, to be passed to `onReleased`. */
  readonly #released: number[] = [];
  /** The arrivals that other threads or agents have passed to this thread. */
  readonly #received: { readonly arrival: Passed; readonly isFromThread: boolean }[] = [];
  /** The due arrivals whose VUs may still be running elsewhere. They become late arrivals if that lasts. */
  readonly #awaiting: Arrival[] = [];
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
    const { arena, scenario, clock, gate } = this.#options;
    this.#showFree();
    this.#overflow.onEnd(iteration.vu, endMs);
    if (!this.#backlog.isEmpty || clock.swarmOf(endMs) - arena.resumeAtMs(scenario) > OVERDUE_MS) gate.wake();
  };

  constructor(options: ArrivalRateLoadOptions) {
    const { executor, factors, span, segments, fromMs, gracefulStopMs, late, turns } = options;
    this.#options = options;
    this.#epochMs = options.clock.monotonicOf(0);
    const { connections } = executor;
    this.#vus = threadVusOf(options);
    this.#overflow = new Overflow(options);
    this.#backlog = new VuBacklog(executor, {
      slots: () => this.#ownVus(),
      hasVuFor: (k) => this.#hasVuFor(k),
      giveUp: ({ k, atMs }) => this.#passOrDrop({ k, passes: 0, busyVus: 0 }, atMs, false),
      start: (k, atMs) => this.start(k, atMs),
      drop: (reason, atMs) => this.drop(reason, atMs),
    });
    this.#late = new LateBacklog({ executor, turns, factors, segments, ...span, gracefulStopMs, late });
    this.#segments = segments;
    this.#endMs = span.endMs;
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
    this.#overflow.flush();
    if (this.#released.length > 0) this.#options.onReleased(this.#released.splice(0));
    // Give up the VUs that moved to another thread only when nothing is due, because earlier iterations still need them.
    // The next arrival would be too late for that, as the VUs may have come back by then and still run elsewhere.
    const follows = this.#vus.bindsArrivals || nowMs < this.#endMs;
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
      this.#vus.bindsArrivals ? this.#stripeUntilMs : Number.POSITIVE_INFINITY,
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

  /** Takes due iterations from another thread of this process, or another agent. They start in the next call of `turn`. */
  takePassed(arrivals: readonly Passed[], isFromThread: boolean): void {
    for (const arrival of arrivals) this.#received.push({ arrival, isFromThread });
  }

  heldOutside(stripe: Stripe): number[] {
    return this.#vus.heldOutside(stripe, this.#options.inFlight.vus());
  }

  recheck(): void {
    this.#vus.recheck();
  }

  #hasVuFor(k: number): boolean {
    return this.#options.inFlight.size < this.#slots && this.#vus.isFreeFor(k);
  }

  /** True if the thread has yet to follow a change of its stripe. */
  get #isBehind(): boolean {
    return this.#nowMs >= this.#stripeUntilMs;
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

  /** A later arrival may wait for the VU as long as this one is late, but at most `maxWaitMs`. */
  start(k: number, atMs: number, maxWaitMs = Number.POSITIVE_INFINITY): void {
    const { inFlight, worker, clock, gate } = this.#options;
    // The clock is read for each start, because the process may have been suspended in the middle of a batch.
    const startMs = monotonicMs();
    const nowMs = clock.swarmOf(startMs);
    if (this.#late.isLate(atMs, nowMs) || !gate.isOpen(startMs)) return this.#keep(k, atMs, nowMs);
    if (!this.#vus.bindsArrivals && this.#isBehind) this.#followStripe();
    // The arrival was due just before this thread lost its last VU.
    if (this.#ownVus() === 0) return this.#keep(k, atMs, nowMs);
    if (inFlight.size >= this.#slots) return this.#backlog.add({ k, atMs }, nowMs);
    if (worker.inFlight >= MAX_IN_FLIGHT_PER_WORKER) return this.drop("no_connection", atMs);
    const vu = this.#vus.take(k, this.#isBehind);
    if (vu === "elsewhere") return void this.#awaiting.push({ k, atMs });
    if (vu === "busy") return this.#backlog.add({ k, atMs }, nowMs);
    this.#backlog.onStart(k, Math.min(maxWaitMs, nowMs - atMs));
    this.#late.onDelay(nowMs, nowMs - atMs);
    this.#options.onArrival?.(false);
    const older = this.#late.exchange(k, atMs);
    if (older === null) this.#begin(k, vu, clock.monotonicOf(atMs), startMs);
    else this.#startLate(older, vu, startMs);
  }

  #begin(k: number, vu: number, intendedMs: number | null, startMs: number): void {
    this.#overflow.onStart(vu, startMs);
    const number = this.#droppedNumbers.exchange(k);
    this.#options.inFlight.start(number, vu, intendedMs, this.#ended, startMs);
    this.#showFree();
  }

  #ownVus(): number {
    return Math.min(this.#slots, this.#vus.size);
  }

  #showFree(): void {
    this.#options.free?.set(this.#hasLoad ? this.#ownVus() - this.#options.inFlight.size : 0);
  }

  #startReceived(): void {
    if (this.#isBehind && this.#nowMs < this.#endMs) this.#followStripe();
    for (const { arrival, isFromThread } of this.#received.splice(0)) {
      const { k, passes } = arrival;
      const atMs = this.#late.dueMsOf(k, this.#nowMs);
      // A slow path between agents says nothing about this thread, so such an arrival does not join the late ones.
      const cameTooLate = passes > 0 && !this.#late.isInTime(atMs, this.#nowMs);
      if (cameTooLate) this.#dropWithoutVu({ k, passes, busyVus: 0 }, atMs);
      else if (this.#nowMs >= this.#endMs + LATE_LIMIT_MS) this.drop("late", atMs);
      else if (!this.#hasVuFor(k)) this.#passOrDrop(arrival, atMs, isFromThread);
      else this.start(k, atMs, passes > 0 ? MAX_PASSED_WAIT_MS : Number.POSITIVE_INFINITY);
    }
    this.#showFree();
  }

  /** Handles an arrival that finds this thread's VUs busy. It moves once within an agent, so that it cannot circle. */
  #passOrDrop(arrival: Passed, atMs: number, isFromThread: boolean): void {
    const { arena, scenario, span } = this.#options;
    if (this.#nowMs >= this.#endMs - LAST_PASS_MS) return this.#dropWithoutVu(arrival, atMs);
    const isPassedToThread = !isFromThread && this.#overflow.passToThread(arrival);
    const isPassed = isPassedToThread || this.#overflow.passToAgent(arrival, this.#nowMs - span.startMs);
    if (!isPassed) return this.#dropWithoutVu(arrival, atMs);
    // The other thread counts the arrival from now on.
    arena.deferred(scenario);
    arena.releaseDeferred(scenario);
  }

  #dropWithoutVu(arrival: Passed, atMs: number): void {
    const isScript = this.#options.executor.preAllocatedVUs !== undefined;
    if (isScript) this.#droppedNumbers.add(arrival.k);
    const { startMs } = this.#options.span;
    const perSecond = this.#curve.rateAt(atMs - startMs);
    this.drop(this.#overflow.reasonOf(arrival, this.#nowMs - startMs, perSecond), atMs);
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
    const { worker, awaitsSpreading, onArrival } = this.#options;
    onArrival?.(true);
    this.#followClock();
    const canBeMadeUp = worker.isSaturated !== true || awaitsSpreading?.() === true;
    const mayWait = canBeMadeUp && atMs >= this.#steppedToMs;
    if (mayWait && this.#late.add({ k, atMs }, nowMs)) this.#kept(k);
    else this.drop("late", atMs);
  }

  #kept(k: number): void {
    this.#options.arena.deferred(this.#options.scenario);
    this.#mayHaveMoved ||= this.#vus.hasMoved(k);
  }

  /** Starts at most `limit` overdue iterations, at the rate that `#late` allows. Returns true if more may be due. */
  #makeUp(limit: number): boolean {
    const late = this.#late;
    if (late.size === 0) return false;
    this.#followClock();
    const { arena, scenario, inFlight, worker, clock, gate } = this.#options;
    const isGivenUp = late.isClosed(this.#nowMs) || (worker.isSaturated === true && this.#nowMs >= this.#endMs);
    if (isGivenUp) while (late.size > 0) this.#passOn(late.shift());
    if (this.#isBehind) this.#followStripe();
    this.#passOnMoved();
    for (let starts = 0; late.size > 0; starts++) {
      if (starts >= limit) return limit > 0;
      const startMs = monotonicMs();
      if (!gate.isOpen(startMs) || !late.claimSlot(clock.swarmOf(startMs))) break;
      const { k } = late.oldest!;
      if (inFlight.size >= this.#slots || worker.inFlight >= MAX_IN_FLIGHT_PER_WORKER) break;
      const vu = this.#vus.take(k, this.#isBehind);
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
    for (const arrival of this.#late.remove((k) => this.#vus.hasMoved(k))) this.#passOn(arrival);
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
    const isUnbounded = maxVUs === Infinity || Boolean(turns) || this.#vus.bindsArrivals;
    this.#slots = isUnbounded ? Number.POSITIVE_INFINITY : Math.max(1, ownedBelow(stripe, maxVUs));
    this.#hasLoad = stripe.width > 0;
    this.#vus.follow(stripe, () => inFlight.vus());
    this.#overflow.follow(stripe, maxVUs);
    this.#showFree();
    this.#mayHaveMoved = true;
    this.#stripeUntilMs = Math.min(
      nextChangeMs(this.#segments, this.#nowMs),
      span.startMs + (stage?.untilMs ?? Infinity),
    );
  }
}

function threadVusOf({ executor, turns, moves, scenario, inFlight }: ArrivalRateLoadOptions): ThreadVus {
  const { connections, preAllocatedVUs, maxVUs } = executor;
  const owns = (stripe: Stripe, vu: number): boolean => ownsVu(stripe, vu, turns);
  const mayStart = (vu: number): boolean => moves?.mayStart(scenario, vu, owns) !== false;
  // Without `connections`, a VU keeps no state between iterations, so its move to another worker is not reported.
  const onGone = (vus: readonly number[]): void => inFlight.release(vus, connections !== undefined);
  if (connections !== undefined) return new VuRoundRobin(connections, { onGone, mayStart });
  const isHeld = (vu: number): boolean => moves?.isHeld(scenario, vu) === true;
  return new VuNumbers({ turns, preAllocatedVUs, maxVUs, onGone, mayStart, isHeld });
}
