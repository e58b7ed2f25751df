// The shared-iterations and per-vu-iterations executors: VUs loop until all iterations are taken or time runs out.

import { DROP_REASONS, type DropReason } from "../../metrics/results.ts";
import { assignedIterations, IterationPool } from "../../plan/schedule/iteration-shares.ts";
import { type Lease, leasedMs, ownedShareAt } from "../../plan/schedule/lease.ts";
import { type Stripe, StripeWalk } from "../../plan/schedule/stripe.ts";
import type { IterationsExecutor } from "../../plan/types.ts";
import { monotonicMs, type SharedClock } from "../base/clock.ts";
import { FULL_TICK_MS, MAX_IN_FLIGHT_PER_WORKER } from "../limits.ts";
import { isEarly, type Paced, PacedUsers } from "./paced-users.ts";
import type { ScenarioLoad, ScenarioOptions, Span } from "./scenario.ts";

const EMPTY_STRIPE: Stripe = { low: 0, width: 0 };

/**
 * The progress memory survives a thread crash. It holds a finished flag, a started flag, and then the number of
 * iterations taken, either in total or for each VU.
 */
const SETTLED = 0;
const BEGUN = 1;
const TAKEN = 2;

/**
 * Allocates the memory in which a worker records its progress, so that a replacement thread can continue from there.
 */
export function allocateProgress({ kind, vus }: IterationsExecutor): SharedArrayBuffer {
  return new SharedArrayBuffer(8 * (TAKEN + (kind === "shared-iterations" ? 1 : vus)));
}

export interface FixedIterationsLoadOptions extends ScenarioOptions {
  readonly executor: IterationsExecutor;
  /** The stripe that this worker owns at the start of the scenario, as far as it is known yet. */
  readonly assigned: Stripe;
  readonly progress: SharedArrayBuffer;
  readonly clock: Pick<SharedClock, "swarmOf">;
}

/** A VU that runs in this worker. */
interface User extends Paced {
  readonly vu: number;
  /**
   * The index of the progress counter for this VU's iterations. With shared iterations all VUs use the same counter.
   */
  readonly field: number;
}

export class FixedIterationsLoad implements ScenarioLoad {
  readonly #options: FixedIterationsLoadOptions;
  readonly #progress: Float64Array;
  #span: Span;
  #assigned: Stripe;
  #pool: IterationPool | null = null;
  /** The number of iterations assigned to this worker, or null until the scenario has started. */
  #total: number | null = null;
  /** The VUs that will start an iteration in the next turn. */
  readonly #ready = new Set<User>();
  readonly #paced: PacedUsers<User> | null;
  /** The VUs that have ended an iteration and wait for their pacing. */
  readonly #pausing = new Set<User>();
  readonly #resume = (user: User): void => {
    if (this.#pausing.delete(user)) this.#ready.add(user);
  };
  #starting = false;
  /** True if the worker's in-flight limit kept ready VUs from starting in the latest turn. */
  #isFull = false;
  /** The scenario had no lease for `#unleasedMs` of its time up to the swarm time `#checkedMs`. */
  #unleasedMs = 0;
  #checkedMs = 0;

  constructor(options: FixedIterationsLoadOptions) {
    this.#options = options;
    this.#progress = new Float64Array(options.progress);
    this.#span = options.span;
    this.#assigned = options.assigned;
    this.#paced = options.pacingMs === undefined ? null : new PacedUsers(options.pacingMs);
  }

  turn(nowMs: number, limit: number, lease: Lease): boolean {
    if (this.isOver(nowMs) || nowMs < this.#span.startMs) return false;
    if (this.#total === null) {
      if (this.#awaitsLease(nowMs, lease)) return false;
      this.#begin(lease);
    }
    this.#followLease(Math.min(nowMs, this.#span.endMs), lease);
    if (nowMs >= this.#span.endMs) {
      this.#settle();
      return false;
    }
    this.#paced?.release(nowMs, this.#resume);
    this.#isFull = false;
    let starts = 0;
    // A VU whose iteration ends synchronously becomes ready again, but must wait for the next turn.
    let readyCount = this.#ready.size;
    for (const user of this.#ready) {
      if (readyCount-- === 0) break;
      if (!this.#hasWork(user)) {
        this.#ready.delete(user);
        continue;
      }
      if (starts++ >= limit) return true;
      this.#isFull = this.#options.worker.inFlight >= MAX_IN_FLIGHT_PER_WORKER;
      // VUs stay ready and are retried until the gate opens and the worker is below its in-flight limit.
      const startMs = monotonicMs();
      if (this.#isFull || !this.#options.gate.isOpen(startMs)) return false;
      this.#ready.delete(user);
      this.#start(user, startMs);
    }
    const isIdle = this.#ready.size === 0 && this.#options.inFlight.size === 0;
    if (isIdle && !this.#pausing.values().some((user) => this.#hasWork(user))) this.#settle();
    return false;
  }

  nextAtMs(nowMs: number): number {
    if (this.isOver(nowMs)) return Number.POSITIVE_INFINITY;
    if (nowMs < this.#span.startMs) return this.#span.startMs;
    if (this.#total === null) return nowMs;
    if (this.#isFull) return nowMs + FULL_TICK_MS;
    return this.#ready.size > 0 ? nowMs : Math.min(this.#span.endMs, this.#paced?.nextAtMs ?? this.#span.endMs);
  }

  /** Updates the end. The stripe is updated only before the scenario starts, because assigned iterations never move. */
  retarget({ endAtMs, assigned }: { endAtMs: number; assigned: Stripe }): void {
    this.#span = { ...this.#span, endMs: endAtMs };
    if (this.#total === null) this.#assigned = assigned;
  }

  isOver(nowMs: number): boolean {
    const { startMs, endMs } = this.#span;
    // A scenario that was stopped before its start has no assigned iterations.
    return this.#progress[SETTLED] === 1 || (endMs <= startMs && nowMs >= endMs);
  }

  /** If the lease had lapsed at the start, only its renewal tells whether other agents took over the share. */
  #awaitsLease(nowMs: number, { untilMs }: Lease): boolean {
    return untilMs < this.#span.startMs && nowMs < this.#span.endMs && this.#assigned.width > 0;
  }

  /**
   * Assigns this worker's iterations. It gets none if other agents may have owned its share at the scenario's start.
   * Only the first thread checks that, since a replacement thread may see a lease that has lapsed and been renewed in
   * the meantime.
   */
  #begin(lease: Lease): void {
    const { executor } = this.#options;
    const { vus, kind } = executor;
    if (this.#progress[BEGUN] === 0 && !ownedShareAt(lease, this.#span.startMs)) this.#assigned = EMPTY_STRIPE;
    this.#progress[BEGUN] = 1;
    this.#total = assignedIterations(executor, this.#assigned);
    const isShared = kind === "shared-iterations";
    if (isShared && this.#total > 0) this.#pool = new IterationPool(this.#assigned, vus, this.#progress[TAKEN]!);
    const walk = new StripeWalk(this.#assigned);
    for (let vu = walk.seek(0), i = 0; vu < vus; vu = walk.next(), i++) {
      this.#ready.add({ vu, field: isShared ? TAKEN : TAKEN + i, dueMs: Number.NEGATIVE_INFINITY, isPaced: false });
    }
  }

  #followLease(nowMs: number, lease: Lease): void {
    const fromMs = Math.max(this.#checkedMs, this.#span.startMs);
    if (nowMs <= fromMs) return;
    this.#unleasedMs += nowMs - fromMs - leasedMs(lease, fromMs, nowMs);
    this.#checkedMs = nowMs;
  }

  /** Returns how many more iterations the VUs would have taken at their pace if the lease had never lapsed. */
  #missedWithoutLease(taken: number): number {
    if (this.#unleasedMs === 0) return 0;
    const ranMs = this.#checkedMs - this.#span.startMs - this.#unleasedMs;
    return taken === 0 || ranMs <= 0 ? Number.POSITIVE_INFINITY : Math.ceil((taken * this.#unleasedMs) / ranMs);
  }

  #hasWork({ field }: User): boolean {
    const { kind, iterations } = this.#options.executor;
    return this.#progress[field]! < (kind === "shared-iterations" ? this.#total! : iterations);
  }

  #start(user: User, startMs: number): void {
    const { executor, inFlight, arena, scenario, clock } = this.#options;
    this.#paced?.onStart(user, clock.swarmOf(startMs));
    // No call may come between `Arena.take` and the increment, so that a terminated thread records both or neither.
    // The resume time makes sure that a thread that replaces this one uses none of its unique rows.
    arena.take(scenario, Number.POSITIVE_INFINITY);
    const before = this.#progress[user.field]!++;
    const k = this.#pool === null ? user.vu + executor.vus * before : this.#pool.take();
    this.#starting = true;
    inFlight.start(k, user.vu, null, () => this.#ended(user), startMs);
    this.#starting = false;
  }

  #ended(user: User): void {
    const { gate, clock } = this.#options;
    const startMs = monotonicMs();
    const nowMs = clock.swarmOf(startMs);
    if (nowMs >= this.#span.endMs) return;
    if (isEarly(user, nowMs) && this.#hasWork(user)) {
      this.#pausing.add(user);
      return gate.wake();
    }
    // If the iteration ended synchronously (its target is blocked), the VU waits for the next turn to avoid recursion.
    if (!this.#starting && this.#hasWork(user) && gate.isOpen(startMs)) {
      this.#start(user, startMs);
      // If this iteration ends at once, no turn is under way that would start the next.
      if (this.#ready.has(user)) gate.wake();
      return;
    }
    // A VU with no work left is queued too, so that the next turn can detect that the scenario has finished.
    this.#ready.add(user);
    if (!this.#starting) gate.wake();
  }

  /** Returns why the remaining iterations are dropped. An end before maxDuration means that the run was stopped. */
  #endReason(): DropReason {
    const { startMs, endMs } = this.#span;
    return endMs < startMs + this.#options.executor.maxDurationMs ? "stopped" : "max_duration";
  }

  /**
   * Counts the iterations of VUs that are blocked by the in-flight limit. With shared iterations, each such VU would
   * have started at least one.
   */
  #blockedIterations(): number {
    if (!this.#isFull) return 0;
    const { kind, iterations } = this.#options.executor;
    let blocked = 0;
    for (const { field } of this.#ready)
      blocked += kind === "shared-iterations" ? 1 : iterations - this.#progress[field]!;
    return blocked;
  }

  /**
   * Finishes the scenario and counts the remaining iterations as dropped. Those that a lapsed lease cost are left out, so
   * that the summary counts them as lost and does not blame the plan's maxDuration.
   */
  #settle(): void {
    const { arena, scenario, intervalAt, clock } = this.#options;
    let taken = 0;
    for (let field = TAKEN; field < this.#progress.length; field++) taken += this.#progress[field]!;
    this.#progress[SETTLED] = 1;
    const left = Math.max(0, this.#total! - taken - this.#missedWithoutLease(taken));
    // If the in-flight limit prevented every start, all remaining iterations are attributed to that limit.
    const blocked = this.#isFull && taken === 0 ? left : Math.min(left, this.#blockedIterations());
    const interval = intervalAt(clock.swarmOf(monotonicMs()));
    if (blocked > 0) arena.dropped(scenario, interval, DROP_REASONS.indexOf("no_connection"), blocked);
    if (left > blocked) arena.dropped(scenario, interval, DROP_REASONS.indexOf(this.#endReason()), left - blocked);
  }
}
