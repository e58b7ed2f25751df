// The constant-vus and ramping-vus executors (closed model): each VU starts its next iteration when its last one ends.

import assert from "node:assert/strict";
import { FULL_TICK_MS, REFUSED_RETRY_MS } from "../../budget/limits.ts";
import { DROP_REASONS } from "../../metrics/results.ts";
import { PER_SECOND } from "../../metrics/series/per-second.ts";
import { QUEUED } from "../../metrics/series/series.ts";
import { DEFAULTS } from "../../plan/defaults.ts";
import { type Factor, factorAt } from "../../plan/schedule/scaling.ts";
import { type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { CIRCLE, EMPTY_STRIPE, type Stripe } from "../../plan/schedule/stripe.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import { VuPlacement } from "../../plan/schedule/vu-placement.ts";
import { type VusExecutor, vusWith } from "../../plan/schedule/vu-time.ts";
import { SecondCounter } from "../recording/second-counter.ts";
import type { OnEnded } from "../session/runner.ts";
import { HeldVus } from "./held-vus.ts";
import { isEarly, type Paced, PacedUsers } from "./paced-users.ts";
import {
  hasRoom,
  nextChangeMs,
  type Retarget,
  type ScenarioLoad,
  type ScenarioOptions,
  type Span,
} from "./scenario.ts";
import type { ScriptNumbers } from "./script-numbers.ts";
import { tickAt, timedNumber } from "./timed-numbers.ts";

/** The number of VUs is adjusted to a ramp at this interval. */
const RAMP_TICK_MS = 50;
/** A VU that waits for its thread to receive unique rows retries at this interval. */
const ROW_RETRY_MS = 50;
/** A shorter wait for the next turn is normal for a busy thread, and recording it would slow that thread down. */
const MIN_QUEUED_MS = 10;

export interface VusLoadOptions extends ScenarioOptions {
  readonly factors: readonly Factor[];
  readonly executor: VusExecutor;
  readonly segments: readonly Segment[];
  /** This is set if the scenario runs a script, whose iterations are numbered as in k6. */
  readonly scriptNumbers?: ScriptNumbers | null;
}

/** A VU that runs in this worker, or did so earlier in the scenario. */
interface User extends Paced {
  readonly v: number;
  /** When the VU's last iteration started, as a result of `tickAt`. The next iteration must get a higher value. */
  lastTick: number;
  /** The number of iterations that the VU has started in this worker. */
  starts: number;
  /** True while the VU has an iteration in flight. */
  isBusy: boolean;
  /** True if the VU will start an iteration in the next call of `turn`. */
  isReady: boolean;
  /** True if the VU could not start its iteration, because its thread has no unique row yet. */
  waitsForRow: boolean;
  /** The time at which the iteration of a ramped-down VU is interrupted, or Infinity for any other VU. */
  leavesAtMs: number;
  /** Each VU has its own callback, so that the end of an iteration need not look the VU up. */
  readonly onEnd: OnEnded;
}

/**
 * Each VU of the swarm runs in the thread whose stripe (its part of the load) contains the VU. A VU that moves finishes
 * its iteration in the old thread, and only then starts the next iteration in the new thread.
 *
 * Iteration numbers have gaps (timed-numbers.ts), so they cannot select data rows. A VU's row is instead v + VUs *
 * (iterations that the VU has started in this thread), where v is the VU's number.
 */
export class VusLoad implements ScenarioLoad {
  readonly #options: VusLoadOptions;
  readonly #placement: VuPlacement;
  #factors: readonly Factor[];
  #plannedVus = 1;
  /** The number of VUs that share the data rows, and so the distance between one VU's consecutive rows. */
  #rowStride = 0;
  #span: Span;
  #segments: readonly Segment[];
  #stripe: Stripe = EMPTY_STRIPE;
  #vus = 0;
  /** The VUs by number. Entries are never removed, which avoids map churn when thousands of VUs come and go. */
  readonly #users = new Map<number, User>();
  /** The VUs that are ready, in the order in which they will start. */
  #ready: User[] = [];
  /** The VUs that were ramped down during an iteration. Some of them may have finished since. */
  #leaving: User[] = [];
  /** The VUs that cannot run, because their target is refused or they lack a unique row. They retry at `#retryAtMs`. */
  readonly #refused = new Set<User>();
  /** The VUs that may still be running in another thread or agent. */
  readonly #awaited = new Set<User>();
  readonly #owns = (stripe: Stripe, v: number): boolean => this.#placement.owns(stripe, v);
  #retryAtMs = Number.POSITIVE_INFINITY;
  #starting = false;
  readonly #paced: PacedUsers<User> | null;
  readonly #resume = (user: User): void => {
    if (!user.isBusy && this.#isOwned(user.v) && !this.#refused.has(user)) this.#makeReady(user);
  };
  /**
   * `#waiting` counts the VUs that the in-flight limit blocked in the latest call of `turn`, and `#starts` counts the
   * iterations that other VUs have started since.
   */
  #waiting = 0;
  #starts = 0;
  /** The number of iterations that the whole thread had started at the latest call of `turn`. */
  #threadStarts = 0;
  /** The fraction of an iteration that waiting VUs have missed and that is not yet counted as dropped. */
  #missed = 0;
  /** The latest call of `turn`, and the number of ready VUs for which it had no time. */
  #turnMs = Number.NEGATIVE_INFINITY;
  #queued = 0;
  /** True if a ceiling kept the ready VUs from starting in the latest call of `turn`. */
  #isHeld = false;
  #heldVus: HeldVus<User> | undefined;

  constructor(options: VusLoadOptions) {
    this.#options = options;
    this.#placement = options.placement ?? new VuPlacement();
    this.#factors = options.factors;
    this.#span = options.span;
    this.#segments = options.segments;
    this.#paced = options.pacingMs === undefined ? null : new PacedUsers(options.pacingMs);
    // Store Infinity as the resume time, so that a replacement for this thread after a crash reuses no rows or numbers.
    options.arena.setResumeAtMs(options.scenario, Number.POSITIVE_INFINITY);
  }

  /** The number of this worker's VUs that cannot run because of its in-flight limit, a refused target or a lack of rows. */
  get blocked(): number {
    let refused = 0;
    for (const { v } of this.#refused) if (this.#isOwned(v)) refused++;
    return this.#waiting + refused;
  }

  /** This is undefined while the swarm has no ceiling on the rate or the VUs. */
  get #held(): HeldVus<User> | undefined {
    const { ceilings, arena, pacingMs } = this.#options;
    return ceilings?.limiter ? (this.#heldVus ??= new HeldVus(arena.series, pacingMs)) : undefined;
  }

  turn(nowMs: number, limit: number): boolean {
    const { startMs, endMs } = this.#span;
    if (nowMs < startMs) return false;
    this.#recordQueue(Math.min(nowMs, endMs));
    const limiter = this.#options.ceilings?.limiter;
    this.#held?.advance(Math.min(nowMs, endMs));
    if (nowMs >= endMs) {
      this.#held?.settle(endMs);
      // The end of the scenario does not extend the grace period of VUs that were ramped down.
      this.#interruptLeaving(nowMs);
      return false;
    }
    this.#follow(nowMs);
    if (nowMs >= this.#retryAtMs) this.#retryRefused();
    this.#paced?.release(nowMs, this.#resume);
    // A VU whose iteration ends synchronously becomes ready again, but must wait for the next call of `turn`.
    const readyCount = this.#ready.length;
    let taken = 0;
    let isFull = false;
    this.#isHeld = false;
    while (taken < readyCount) {
      if (taken >= limit) break;
      const startMs = this.#options.clock.monotonicMs();
      isFull = !hasRoom(this.#options.worker);
      // The VUs stay ready, and are retried once the agent may send and the thread is below its in-flight limit.
      if (isFull || !this.#options.gate.isOpen(startMs)) break;
      this.#isHeld = limiter?.admitsLoop(this.#options.clock.swarmOf(startMs)) === false;
      if (this.#isHeld) break;
      const user = this.#ready[taken++]!;
      user.isReady = false;
      // Enforce `pacingMs` here too, because a retry or a redistribution of VUs can make a VU ready early.
      if (!isEarly(user, nowMs)) this.#start(user, nowMs, startMs);
      else this.#refused.delete(user);
    }
    this.#ready.splice(0, taken);
    this.#held?.noteWaiting(this.#isHeld ? readyCount - taken : 0, limiter!.heldBy);
    // If the loop ended for a reason other than the in-flight limit, VUs that were already waiting still count as
    // waiting, so they are not counted as newly blocked later.
    this.#countMissed(isFull ? readyCount - taken : Math.min(this.#waiting, readyCount - taken), nowMs);
    this.#queued = taken === limit ? readyCount - taken : 0;
    return this.#queued > 0;
  }

  nextAtMs(nowMs: number): number {
    const { startMs, endMs } = this.#span;
    if (nowMs >= endMs) return Number.POSITIVE_INFINITY;
    if (nowMs < startMs) return startMs;
    if (this.#ready.length > 0) return this.#waiting > 0 || this.#isHeld ? nowMs + FULL_TICK_MS : nowMs;
    const mayChange = this.#options.executor.kind === "ramping-vus" || this.#factors.length > 0;
    const rampMs = mayChange ? nowMs + RAMP_TICK_MS : Number.POSITIVE_INFINITY;
    return Math.min(rampMs, this.#retryAtMs, this.#paced?.nextAtMs ?? rampMs, nextChangeMs(this.#segments, nowMs));
  }

  isOver(nowMs: number): boolean {
    return nowMs >= this.#span.endMs;
  }

  retarget({ factors, segments, endAtMs }: Retarget): void {
    this.#factors = factors;
    this.#segments = segments;
    this.#span = { ...this.#span, endMs: endAtMs };
  }

  heldOutside(stripe: Stripe): number[] {
    return this.#options.inFlight.vus().filter((v) => !this.#owns(stripe, v));
  }

  recheck(): void {
    for (const user of this.#awaited) {
      if (this.#isOwned(user.v) && !this.#mayStart(user)) continue;
      this.#awaited.delete(user);
      this.#resume(user);
    }
  }

  /**
   * A starved thread starts few iterations, so their times say little about how long all its VUs have waited. Those that
   * wait are the ones left over from the latest turn, and the ones that have become due since.
   */
  #recordQueue(untilMs: number): void {
    const { executor, arena } = this.#options;
    const { startMs } = this.#span;
    const fromMs = Math.max(startMs, this.#segments[0]?.fromMs ?? startMs, this.#turnMs);
    this.#turnMs = untilMs;
    if (untilMs - fromMs < MIN_QUEUED_MS) return;
    let queuedMs = this.#queued * (untilMs - fromMs);
    for (let atMs = fromMs; atMs < untilMs; atMs += RAMP_TICK_MS) {
      const added = Math.max(0, vusWith(executor, this.#factors, atMs - startMs) - this.#vus);
      const share = stripeAt(this.#segments, atMs).width / CIRCLE;
      queuedMs += added * share * Math.min(RAMP_TICK_MS, untilMs - atMs);
    }
    if (queuedMs > 0) arena.series.add(arena.series.intern({ metric: QUEUED, tags: [] }, "counter"), queuedMs);
  }

  #mayStart({ v }: User): boolean {
    return this.#options.moves?.mayStart(this.#options.scenario, v, this.#owns) !== false;
  }

  /**
   * Counts the iterations that VUs miss because of the in-flight limit. A blocked VU misses one iteration at first, and
   * one more whenever each running VU has started an iteration. The fraction of dropped iterations thus matches the
   * fraction of blocked VUs, however long the scenario lasts. If none of the scenario's VUs is running, the iterations
   * of the thread's other scenarios set the pace.
   */
  #countMissed(waiting: number, nowMs: number): void {
    const { arena, scenario, intervalAt, inFlight, worker, runStartMs } = this.#options;
    const before = Math.min(waiting, this.#waiting);
    const turns =
      inFlight.size > 0
        ? this.#starts / inFlight.size
        : (worker.starts - this.#threadStarts) / Math.max(1, worker.inFlight);
    if (waiting > 0) this.#missed += waiting - before + before * turns;
    this.#threadStarts = worker.starts;
    this.#waiting = waiting;
    this.#starts = 0;
    const missed = Math.floor(this.#missed);
    this.#missed -= missed;
    if (missed === 0) return;
    arena.dropped(scenario, intervalAt(nowMs), DROP_REASONS.indexOf("no_connection"), missed);
    SecondCounter.of(arena.series, PER_SECOND.dropped, "no_connection").add(nowMs - runStartMs, missed);
  }

  /** Brings this thread's VUs in line with the current VU count and its share of the load, by starting or stopping VUs. */
  #follow(nowMs: number): void {
    const stripe = stripeAt(this.#segments, nowMs);
    const vus = this.#vusAt(nowMs - this.#span.startMs);
    const moved = stripe.low !== this.#stripe.low || stripe.width !== this.#stripe.width;
    if (moved || vus !== this.#vus) {
      for (const v of this.#placement.between(stripe, moved ? 0 : Math.min(vus, this.#vus), vus)) {
        const user = this.#userOf(v);
        user.leavesAtMs = Number.POSITIVE_INFINITY;
        if (!user.isBusy) this.#makeReady(user);
      }
      const hasLost = moved || vus < this.#vus;
      this.#stripe = stripe;
      this.#vus = vus;
      if (hasLost) this.#held?.settle(nowMs, ({ v }) => !this.#isOwned(v));
      for (const user of this.#ready) user.isReady = this.#isOwned(user.v);
      this.#ready = this.#ready.filter(({ isReady }) => isReady);
      this.#rampDown(nowMs);
      if (moved)
        this.#options.inFlight.release(
          [...this.#users.values()].flatMap(({ v, isBusy }) => (isBusy || this.#isKept(v) ? [] : [v])),
          true,
        );
    }
    this.#interruptLeaving(nowMs);
  }

  /** Returns the VU count after scaling. */
  #vusAt(elapsedMs: number): number {
    const { executor } = this.#options;
    const factor = factorAt(this.#factors, elapsedMs);
    const plannedMax = plannedVus(executor);
    const vus = vusWith(executor, this.#factors, elapsedMs);
    this.#rowStride = Math.max(1, Math.ceil(factor * plannedMax), vus);
    this.#plannedVus = Math.max(1, plannedMax);
    return vus;
  }

  #userOf(v: number): User {
    let user = this.#users.get(v);
    if (user === undefined) {
      const onEnd: OnEnded = ({ isRefused }) =>
        this.#ended(user!, isRefused || this.#options.uniqueRows?.wasStarved(v) === true);
      user = {
        v,
        onEnd,
        lastTick: -1,
        starts: 0,
        dueMs: Number.NEGATIVE_INFINITY,
        isPaced: false,
        isBusy: false,
        isReady: false,
        waitsForRow: false,
        leavesAtMs: Number.POSITIVE_INFINITY,
      };
      this.#users.set(v, user);
    }
    return user;
  }

  #retryRefused(): void {
    this.#retryAtMs = Number.POSITIVE_INFINITY;
    for (const user of this.#refused) if (!user.isBusy && this.#isOwned(user.v)) this.#makeReady(user);
  }

  #makeReady(user: User): void {
    if (user.isReady) return;
    user.isReady = true;
    this.#held?.onReady(user);
    this.#ready.push(user);
  }

  #rampDown(nowMs: number): void {
    const { executor } = this.#options;
    const { gracefulRampDownMs } = executor.kind === "ramping-vus" ? executor : DEFAULTS;
    for (const user of this.#users.values()) {
      if (!user.isBusy || user.v < this.#vus || user.leavesAtMs < Number.POSITIVE_INFINITY) continue;
      user.leavesAtMs = nowMs + gracefulRampDownMs;
      this.#leaving.push(user);
    }
  }

  #interruptLeaving(nowMs: number): void {
    if (this.#leaving.length === 0) return;
    const due = new Set(this.#leaving.filter(({ leavesAtMs }) => leavesAtMs <= nowMs).map(({ v }) => v));
    // The filter also removes VUs that have finished in the meantime or were ramped up again.
    this.#leaving = this.#leaving.filter(
      ({ leavesAtMs }) => leavesAtMs > nowMs && leavesAtMs < Number.POSITIVE_INFINITY,
    );
    if (due.size > 0) this.#options.inFlight.interrupt((iteration) => due.has(iteration.vu));
  }

  #isOwned(v: number): boolean {
    return v < this.#vus && this.#placement.owns(this.#stripe, v);
  }

  /** Returns true if the runner should keep the state of a VU that is idle. */
  #isKept(v: number): boolean {
    return (v < this.#vus || this.#options.keepsIdleVus === true) && this.#placement.owns(this.#stripe, v);
  }

  #start(user: User, nowMs: number, startMs: number): void {
    const { inFlight, uniqueRows, scriptNumbers } = this.#options;
    assert(!user.isBusy, "a VU runs one iteration at a time");
    assert(this.#placement.owns(this.#stripe, user.v), "a thread starts only its own VUs");
    if (!this.#mayStart(user)) {
      this.#refused.delete(user);
      return void this.#awaited.add(user);
    }
    if (uniqueRows?.mustWait(user.v, user.starts === 0) === true || scriptNumbers?.mustWait(nowMs) === true) {
      user.waitsForRow = true;
      return this.#retryLater(user, nowMs + ROW_RETRY_MS);
    }
    // For a script, count in milliseconds, so that iteration numbers derived from `tick` stay small enough to index
    // data.
    const tick = scriptNumbers
      ? Math.floor(nowMs) - Math.floor(this.#span.startMs)
      : Math.max(tickAt(nowMs - this.#span.startMs), user.lastTick + 1);
    if (scriptNumbers?.isEmpty === true && tick <= user.lastTick) {
      user.waitsForRow = true;
      return this.#retryLater(user, nowMs + 1);
    }
    if (user.waitsForRow) this.#refused.delete(user);
    user.waitsForRow = false;
    this.#paced?.onStart(user, nowMs);
    this.#held?.onStart(user, nowMs);
    user.lastTick = Math.max(tick, user.lastTick);
    user.isBusy = true;
    this.#starts++;
    this.#starting = true;
    const row = user.v + this.#rowStride * user.starts++;
    const k = timedNumber(user.v, this.#plannedVus, user.lastTick);
    const ofScript = scriptNumbers?.take(k);
    inFlight.start(ofScript ?? k, user.v, null, user.onEnd, startMs, ofScript ?? row);
    this.#starting = false;
  }

  #retryLater(user: User, atMs: number): void {
    this.#refused.add(user);
    this.#retryAtMs = Math.min(this.#retryAtMs, atMs);
    this.#options.gate.wake();
  }

  #ended(user: User, isRefused: boolean): void {
    const { gate, clock } = this.#options;
    user.isBusy = false;
    user.leavesAtMs = Number.POSITIVE_INFINITY;
    const startMs = this.#options.clock.monotonicMs();
    const nowMs = clock.swarmOf(startMs);
    if (isRefused) this.#refused.add(user);
    else if (this.#refused.size > 0) this.#refused.delete(user);
    if (nowMs >= this.#span.endMs) return;
    this.#held?.onEnd(user, nowMs);
    if (!this.#isOwned(user.v)) {
      if (!this.#isKept(user.v)) this.#options.inFlight.release([user.v], user.v < this.#vus);
      return;
    }
    if (isRefused) return this.#retryLater(user, nowMs + REFUSED_RETRY_MS);
    if (isEarly(user, nowMs)) return gate.wake();
    // Usually the VU waits for the next call of `turn`, because reading all responses and then writing all requests
    // takes a fifth less CPU time than alternating. The VU restarts at once in three cases: blocked VUs would take its
    // place, ramped-down VUs make `turn` expensive, or the VU runs a script, which batches its own work.
    const goesOn = this.#waiting > 0 || this.#leaving.length > 0 || Boolean(this.#options.scriptNumbers);
    // If the iteration ended synchronously (its URL is blocked), leave the VU to the next `turn` to avoid recursion.
    if (
      goesOn &&
      !this.#starting &&
      hasRoom(this.#options.worker) &&
      this.#placement.owns(stripeAt(this.#segments, nowMs), user.v) &&
      gate.isOpen(startMs) &&
      // The VUs that wait for a ceiling come first.
      !this.#isHeld &&
      this.#options.ceilings?.limiter?.admitsLoop(nowMs) !== false
    ) {
      this.#start(user, nowMs, startMs);
      // If the new iteration ended synchronously, the VU is ready again, so schedule a call of `turn`.
      if (user.isReady) gate.wake();
      return;
    }
    this.#makeReady(user);
    if (!this.#starting) gate.wake();
  }
}
