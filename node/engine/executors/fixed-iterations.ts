// The shared-iterations and per-vu-iterations executors: VUs loop until all iterations are taken or time runs out.

import { FULL_TICK_MS } from "../../budget/limits.ts";
import { DROP_REASONS, type DropReason } from "../../metrics/results.ts";
import { type Lease, leasedMs, ownedShareAt } from "../../plan/schedule/lease.ts";
import { LIMITED, type RangeTable } from "../../plan/schedule/range-table.ts";
import { EMPTY_STRIPE, owns, type Stripe } from "../../plan/schedule/stripe.ts";
import type { IterationsExecutor } from "../../plan/types.ts";
import { HeldVus } from "./held-vus.ts";
import { isEarly, type Paced, PacedUsers } from "./paced-users.ts";
import { hasRoom, type ScenarioLoad, type ScenarioOptions, type Span } from "./scenario.ts";

export interface FixedIterationsLoadOptions extends ScenarioOptions {
  readonly executor: IterationsExecutor;
  /** The part of the VUs that this thread owns at the scenario's start. It can still change until then. */
  readonly assigned: Stripe;
  /** `table` holds the iterations that this agent owns. `thread` is this thread's index in that table. */
  readonly table: RangeTable;
  readonly thread: number;
}

/** A VU that runs in this worker. */
interface User extends Paced {
  readonly vu: number;
  isBusy: boolean;
}

export class FixedIterationsLoad implements ScenarioLoad {
  readonly #options: FixedIterationsLoadOptions;
  readonly #table: RangeTable;
  #span: Span;
  #assigned: Stripe;
  readonly #users = new Map<number, User>();
  /** The version of `#table` that `#users` reflects, or -1 until the scenario has started. */
  #version = -1;
  /** True if the VUs have no work left. Another agent may still hand over more. */
  #isSettled = false;
  #taken = 0;
  /** The VUs that will start an iteration in the next call of `turn`. */
  readonly #ready = new Set<User>();
  readonly #paced: PacedUsers<User> | null;
  readonly #resume = (user: User): void => {
    if (!user.isBusy && this.#users.get(user.vu) === user) this.#makeReady(user);
  };
  #starting = false;
  /** True if the thread's in-flight limit kept ready VUs from starting in the latest call of `turn`. */
  #isFull = false;
  /** True if a ready VU could not start because the iterations that the agent has reserved so far are used up. */
  #isLimited = false;
  /** True if a ceiling kept ready VUs from starting in the latest call of `turn`. */
  #isHeld = false;
  /** The VUs have no planned end, so only a wait that is as long as a whole iteration counts. */
  #heldVus: HeldVus<User> | undefined;
  /** `#unleasedMs` is the total time in which the agent was not allowed to send load. It is counted up to `#checkedMs`. */
  #unleasedMs = 0;
  #checkedMs = 0;

  constructor(options: FixedIterationsLoadOptions) {
    this.#options = options;
    this.#table = options.table;
    this.#span = options.span;
    this.#assigned = options.assigned;
    this.#paced = options.pacingMs === undefined ? null : new PacedUsers(options.pacingMs);
  }

  /** This is undefined while the swarm has no ceiling on the rate or the VUs. */
  get #held(): HeldVus<User> | undefined {
    const { ceilings, arena, pacingMs } = this.#options;
    return ceilings?.limiter ? (this.#heldVus ??= new HeldVus(arena.series, pacingMs)) : undefined;
  }

  turn(nowMs: number, limit: number, lease: Lease): boolean {
    this.#held?.advance(nowMs);
    this.#isHeld = false;
    const hasMore = this.#startReady(nowMs, limit, lease);
    this.#held?.noteWaiting(this.#isHeld ? this.#ready.size : 0, this.#options.ceilings!.limiter!.heldBy);
    return hasMore;
  }

  #startReady(nowMs: number, limit: number, lease: Lease): boolean {
    if (this.isOver(nowMs) || nowMs < this.#span.startMs) return false;
    if (!this.#table.hasDealt(this.#options.thread)) {
      if (this.#awaitsLease(nowMs, lease)) return false;
      // The thread gets no iterations if other agents may have taken over its VUs at the scenario's start.
      const stripe = ownedShareAt(lease, this.#span.startMs) ? this.#assigned : EMPTY_STRIPE;
      this.#table.deal(this.#options.thread, stripe, this.#options.placement);
    }
    if (this.#version !== this.#table.version) this.#followTable(nowMs >= this.#span.endMs && !this.#table.handsOver);
    this.#followLease(Math.min(nowMs, this.#span.endMs), lease);
    if (nowMs >= this.#span.endMs) {
      this.#dropRest(lease);
      return false;
    }
    this.#paced?.release(nowMs, this.#resume);
    this.#isFull = this.#isLimited = false;
    let starts = 0;
    // A VU whose iteration ends synchronously becomes ready again, but must wait for the next call of `turn`.
    let readyCount = this.#ready.size;
    for (const user of this.#ready) {
      if (readyCount-- === 0) break;
      // Such a VU becomes ready again through the table, its pacing or `recheck`.
      if (!this.#hasWork(user) || isEarly(user, nowMs) || !this.#mayStart(user)) {
        this.#ready.delete(user);
        continue;
      }
      if (starts++ >= limit) return true;
      this.#isFull = !hasRoom(this.#options.worker);
      // The VUs stay ready, and are retried once the agent may send and the thread is below its in-flight limit.
      const startMs = this.#options.clock.monotonicMs();
      if (this.#isFull || !this.#options.gate.isOpen(startMs)) return false;
      this.#isHeld = !this.#isAdmitted(startMs);
      if (this.#isHeld) return false;
      this.#ready.delete(user);
      if (this.#start(user, startMs)) continue;
      this.#makeReady(user);
      if (this.#options.executor.kind === "shared-iterations") break;
    }
    const isIdle = this.#ready.size === 0 && this.#options.inFlight.size === 0;
    if (isIdle && !this.#users.values().some((user) => this.#hasWork(user))) this.#isSettled = true;
    return false;
  }

  nextAtMs(nowMs: number): number {
    if (this.isOver(nowMs)) return Number.POSITIVE_INFINITY;
    if (nowMs < this.#span.startMs) return this.#span.startMs;
    if (this.#version !== this.#table.version) return nowMs;
    if (this.#isFull || this.#isLimited || this.#isHeld) return nowMs + FULL_TICK_MS;
    return this.#ready.size > 0 ? nowMs : Math.min(this.#span.endMs, this.#paced?.nextAtMs ?? this.#span.endMs);
  }

  /** `assigned` matters only until the start. Later changes come through `#table`. */
  retarget({ endAtMs, assigned }: { endAtMs: number; assigned: Stripe }): void {
    this.#span = { ...this.#span, endMs: endAtMs };
    this.#assigned = assigned;
  }

  isOver(nowMs: number): boolean {
    const { startMs, endMs } = this.#span;
    // A scenario that was stopped before its start has no assigned iterations.
    return (this.#isSettled && this.#version === this.#table.version) || (endMs <= startMs && nowMs >= endMs);
  }

  heldOutside(stripe: Stripe): number[] {
    const isHeld = (user: User): boolean =>
      this.#table.threadOf(user.vu) === this.#options.thread
        ? !this.#agentOwns(stripe, user.vu) && (user.isBusy || this.#hasWork(user))
        : user.isBusy;
    return [...this.#users.values()].filter(isHeld).map(({ vu }) => vu);
  }

  recheck(): void {
    this.#users.forEach(this.#resume);
  }

  /** The table decides which of an agent's threads runs a VU, so only the stripe of the whole agent matters. */
  readonly #agentOwns = (stripe: Stripe, vu: number): boolean =>
    owns(stripe.within ?? stripe, (this.#table.pool.firstPlace ?? 0) + vu);

  #makeReady(user: User): void {
    this.#ready.add(user);
    this.#held?.onReady(user);
  }

  #isAdmitted(startMs: number): boolean {
    const { ceilings, clock } = this.#options;
    return ceilings?.limiter?.admitsLoop(clock.swarmOf(startMs)) !== false;
  }

  #mayStart({ vu }: User): boolean {
    return this.#options.moves?.mayStart(this.#options.scenario, vu, this.#agentOwns) !== false;
  }

  /** Returns true until a lease that had expired at the start is renewed. The renewal shows if we still own our VUs. */
  #awaitsLease(nowMs: number, { untilMs }: Lease): boolean {
    return untilMs < this.#span.startMs && nowMs < this.#span.endMs && this.#assigned.width > 0;
  }

  /** Marks the VUs that the table assigns to this thread as ready, and releases idle VUs that have moved away. */
  #followTable(hasEnded: boolean): void {
    const { thread, inFlight } = this.#options;
    this.#version = this.#table.version;
    this.#isSettled = false;
    for (const vu of this.#table.vus()) {
      if (this.#table.threadOf(vu) !== thread) continue;
      const user = this.#users.get(vu) ?? { vu, isBusy: false, dueMs: Number.NEGATIVE_INFINITY, isPaced: false };
      this.#users.set(vu, user);
      this.#resume(user);
    }
    const gone = [...this.#users.values()].filter(({ vu, isBusy }) => !isBusy && this.#table.threadOf(vu) !== thread);
    for (const user of gone) {
      this.#users.delete(user.vu);
      this.#ready.delete(user);
    }
    const vus = gone.map(({ vu }) => vu);
    if (!hasEnded) inFlight.release(vus, true);
  }

  #followLease(nowMs: number, lease: Lease): void {
    const fromMs = Math.max(this.#checkedMs, this.#span.startMs);
    if (nowMs <= fromMs) return;
    this.#unleasedMs += nowMs - fromMs - leasedMs(lease, fromMs, nowMs);
    this.#checkedMs = nowMs;
  }

  /** Estimates how many more iterations the VUs would have started if the agent had always been allowed to send load. */
  #missedWithoutLease(taken: number): number {
    if (this.#unleasedMs === 0) return 0;
    const ranMs = this.#checkedMs - this.#span.startMs - this.#unleasedMs;
    return taken === 0 || ranMs <= 0 ? Number.POSITIVE_INFINITY : Math.ceil((taken * this.#unleasedMs) / ranMs);
  }

  /** Returns true if the VU has iterations left. With shared-iterations, it may take those of any VU on this agent. */
  #hasWork({ vu }: User): boolean {
    const { executor, thread } = this.#options;
    if (this.#table.threadOf(vu) !== thread) return false;
    return executor.kind === "shared-iterations" ? this.#table.hasAny() : this.#table.left(vu) > 0;
  }

  /** Starts an iteration. Returns false if the reserved iterations are used up or another thread took the last one. */
  #start(user: User, startMs: number): boolean {
    const { executor, inFlight, arena, scenario, clock } = this.#options;
    const k = executor.kind === "shared-iterations" ? this.#table.take() : this.#table.takeOf(user.vu);
    if (k === LIMITED) this.#isLimited = true;
    if (k < 0) return false;
    // Store Infinity as the resume time, so that a replacement for this thread after a crash reuses no unique rows.
    arena.take(scenario, Number.POSITIVE_INFINITY);
    this.#taken++;
    this.#paced?.onStart(user, clock.swarmOf(startMs));
    this.#held?.onStart(user, clock.swarmOf(startMs));
    this.#starting = user.isBusy = true;
    inFlight.start(k, user.vu, null, () => this.#ended(user), startMs);
    this.#starting = false;
    return true;
  }

  #ended(user: User): void {
    const { gate, clock } = this.#options;
    const startMs = this.#options.clock.monotonicMs();
    const nowMs = clock.swarmOf(startMs);
    user.isBusy = false;
    this.#held?.onEnd(user, nowMs);
    if (nowMs >= this.#span.endMs) return;
    if (this.#table.threadOf(user.vu) !== this.#options.thread) {
      this.#users.delete(user.vu);
      this.#options.inFlight.release([user.vu], true);
      return gate.wake();
    }
    if (isEarly(user, nowMs)) return gate.wake();
    // If the iteration ended synchronously (its target is blocked), leave the VU to the next `turn` to avoid recursion.
    const goesOn = !this.#starting && this.#hasWork(user) && hasRoom(this.#options.worker);
    // The VUs that wait for a ceiling come first.
    if (goesOn && gate.isOpen(startMs) && !this.#isHeld && this.#isAdmitted(startMs) && this.#start(user, startMs)) {
      // If the new iteration ended synchronously, the VU is ready again, so schedule a call of `turn`.
      if (this.#ready.has(user)) gate.wake();
      return;
    }
    // Queue even a VU with no work left, so that the next call of `turn` can detect that the scenario has finished.
    this.#makeReady(user);
    if (!this.#starting) gate.wake();
  }

  /** Returns why the remaining iterations are dropped. An end before maxDuration means that the run was stopped. */
  #endReason(): DropReason {
    const { startMs, endMs } = this.#span;
    return endMs < startMs + this.#options.executor.maxDurationMs ? "stopped" : "max_duration";
  }

  /** Counts the iterations that the in-flight limit has blocked. With shared iterations, that is one for each VU. */
  #blockedIterations(): number {
    if (!this.#isFull) return 0;
    const { kind } = this.#options.executor;
    let blocked = 0;
    for (const { vu } of this.#ready) blocked += kind === "shared-iterations" ? 1 : this.#table.left(vu);
    return blocked;
  }

  /**
   * Finishes the scenario and counts the remaining iterations as dropped. Iterations that were missed while the agent
   * was not allowed to send load are left out, so that the summary counts them as lost instead of blaming maxDuration.
   * An agent that is leaving hands its remaining iterations to other agents instead.
   */
  #dropRest(lease: Lease): void {
    const { arena, scenario, intervalAt, clock } = this.#options;
    this.#isSettled = this.#table.handsOver && this.#endReason() === "stopped";
    if (this.#isSettled) return;
    const waiting = this.#blockedIterations();
    let rest = 0;
    const hadLease = leasedMs(lease, this.#span.endMs - 1, this.#span.endMs) > 0;
    for (const vu of this.#users.keys()) rest += this.#table.drop(vu, hadLease);
    this.#followTable(true);
    this.#isSettled = this.#users.keys().every((vu) => this.#table.left(vu) === 0);
    const left = Math.max(0, rest - this.#missedWithoutLease(this.#taken));
    // If the in-flight limit prevented every start, all remaining iterations are attributed to that limit.
    const blocked = this.#isFull && this.#taken === 0 ? left : Math.min(left, waiting);
    const interval = intervalAt(clock.swarmOf(this.#options.clock.monotonicMs()));
    if (blocked > 0) arena.dropped(scenario, interval, DROP_REASONS.indexOf("no_connection"), blocked);
    if (left > blocked) arena.dropped(scenario, interval, DROP_REASONS.indexOf(this.#endReason()), left - blocked);
  }
}
