// Executes runs in the load threads of this process, and reports their results once a second.

import { type Budget, type Resource, SHEDDING_TEXTS, sheddingForText } from "../../budget/budget.ts";
import { FRESH_START_MS } from "../../budget/limits.ts";
import type { OpenCounts } from "../../budget/open-count.ts";
import { returnFreedMemory } from "../../common/own-memory.ts";
import type { Snapshot } from "../../metrics/results.ts";
import type { GuardPolicy } from "../../net/guard.ts";
import { allowedUntilMs, LAST_RESPONSES_MS } from "../../plan/schedule/allowance.ts";
import { LEASE_RENEWAL_MS } from "../../plan/schedule/lease.ts";
import { AgentMoves, type Holds, NOTHING_HELD } from "../../plan/schedule/moving-vus.ts";
import type { WithRanges } from "../../plan/schedule/pools.ts";
import { RunRanges } from "../../plan/schedule/run-ranges.ts";
import { type Assignment, mergeSegments, type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { withStarts } from "../../plan/schedule/sequence.ts";
import { CIRCLE, cut, EMPTY_STRIPE, owns, position, type Stripe } from "../../plan/schedule/stripe.ts";
import type { Pass } from "../../plan/schedule/vu-passing.ts";
import type { Plan } from "../../plan/types.ts";
import type { SharedClock } from "../../timing/clock.ts";
import { allocateFreeVus, FreeVus } from "../executors/free-vus.ts";
import { allocateLimiter } from "../executors/limiter.ts";
import type { Arena, ArenaMemory } from "../recording/arena.ts";
import { type Measured, RunReport } from "../recording/report.ts";
import type { RunInputs } from "../resources.ts";
import { markOf } from "../session/pulse.ts";
import { countCrash } from "./crash-report.ts";
import { NODE_LOOP, type Timers } from "./event-loop.ts";
import type { EngineListener } from "./listener.ts";
import { RunLog } from "./log.ts";
import type { Notice, RunUpdate, ScenariosEndedMessage, ToWorker } from "./messages.ts";
import { Precision } from "./precision.ts";
import { ScenarioEnds } from "./scenario-ends.ts";
import { isStuck, StopOrder } from "./stop-order.ts";
import { type LoadThreads, ThreadPool, type ThreadPoolOptions } from "./thread-pool.ts";
import { type ThreadShares, threadShares } from "./thread-shares.ts";

export interface ThreadEngineOptions extends EngineListener {
  readonly member: string;
  readonly workers: number;
  readonly clockBaseMs: number;
  readonly clock: SharedClock;
  readonly budget: Budget;
  readonly guard: GuardPolicy;
  /** If true, the threads run JavaScript tests instead of a plan's steps. Only a sandbox sets this. */
  readonly runsScripts: boolean;
  /** Returns the run that holds most of a resource, if the agent has several. */
  holderOf?(resource: Resource): string | null;
  /** Throws if the threads could not execute the plan. */
  compile?(plan: Plan): unknown;
}

/** How an engine begins a run. */
export interface Beginning {
  readonly inputs: RunInputs;
  /** True if an earlier process of this agent had the run, and may have run any of its fixed iterations. */
  readonly isResumed: boolean;
}

const REPORT_INTERVAL_MS = 1000;
/** The counters are read this long after each second has ended, so that the workers have finished counting it. */
const SAMPLE_DELAY_MS = 5;
/**
 * Each agent delays its reports by a fixed offset within this range. Simultaneous reports briefly occupy all cores of a
 * shared machine: with five agents on two cores, arrivals were measured 100 ms late at every full second.
 */
const REPORT_SPREAD_MS = 900;
/**
 * The last partial second of a run is diagnosed only if it lasted this long, was the whole run, or missed iterations. A
 * thread's utilization in a shorter period is not meaningful.
 */
const MIN_DIAGNOSED_MS = 500;

/** The state of one run in one load thread. */
interface Part {
  readonly arena: Arena;
  readonly memory: ArenaMemory;
  readonly fromMs: readonly number[];
  finished: boolean;
}

interface Run {
  assignment: Assignment;
  /** The history of this agent's share of the load in the run. It includes old shares that assignments no longer list. */
  shares: readonly Segment[];
  /** The division of this agent's load among its threads, as it was last sent to them. */
  threadShares: ThreadShares;
  readonly report: RunReport;
  readonly ranges: RunRanges;
  readonly moves: AgentMoves;
  readonly ends: ScenarioEnds;
  readonly freeVus: readonly SharedArrayBuffer[];
  readonly stop: SharedArrayBuffer;
  limiter?: SharedArrayBuffer;
  beginning: Beginning;
  /** When a restarted process resumed the run, in swarm time. Fixed iterations of earlier scenarios are not run again. */
  readonly resumedAtMs: number;
  readonly log: RunLog;
  /** The swarm time at which the code of the run aborted it on this agent, or null. */
  abortedAtMs: number | null;
  /** The state of the run in each load thread, by thread index. */
  readonly parts: Part[];
  timer: object | null;
  /** The swarm time at which the threads were last diagnosed. */
  diagnosedAtMs: number;
}

export class ThreadEngine {
  readonly #options: ThreadEngineOptions;
  readonly #clock: SharedClock;
  readonly #threads: LoadThreads;
  readonly #timers: Timers;
  readonly #precision: Precision;
  readonly #runs = new Map<string, Run>();
  readonly #reportOffsetMs: number;
  /** Each thread has a queue of the `preload` calls that it has not answered yet. */
  readonly #preloading: readonly PromiseWithResolvers<number>[][];
  /** The total busy time of each thread at the last `sampleThreads`. */
  readonly #activeMs: number[] = [];
  #closed = false;

  /** No thread starts until a run is assigned, and no load is sent until the agent has a lease from the swarm. */
  constructor(
    options: ThreadEngineOptions,
    threadsOf = (pool: ThreadPoolOptions): LoadThreads => new ThreadPool(pool),
    timers: Timers = NODE_LOOP,
  ) {
    this.#timers = timers;
    this.#options = options;
    this.#clock = options.clock;
    const { workers, clockBaseMs, guard, runsScripts } = options;
    this.#preloading = Array.from({ length: workers }, () => []);
    this.#precision = new Precision(workers, (error) => options.onError(error));
    this.#threads = threadsOf({
      workers,
      settings: {
        clockBaseMs,
        clock: this.#clock.memory,
        budget: options.budget.memory,
        guard,
        runsScripts,
        alarms: this.#precision.alarms,
      },
      onMessage: (index, message) => {
        if (message.kind === "finished") this.#partFinished(index, message.run);
        else if (message.kind === "limited") this.#reportNow(this.#runs.get(message.run));
        else if (message.kind === "holds") this.#held(this.#runs.get(message.run), index, message.holds);
        else if (message.kind === "scenarios-ended") this.#scenariosEnded(index, message);
        else if (message.kind === "pass") this.#threads.post(message.thread, message);
        else if (message.kind === "vus") options.onVuEvent?.(message.event);
        else if (message.kind === "preloaded") this.#preloading[index]!.shift()?.resolve(message.vuBytes);
        else if (message.kind !== "ready") this.#noticed(message);
      },
      onCrash: (index, why, mark) => this.#crashed(index, why, this.#runWith(mark)),
      onReplaced: (index) => {
        for (const run of this.#runs.values()) if (!run.parts[index]!.finished) this.#startIn(index, run, false);
      },
      onError: (error) => options.onError(error),
    });
    this.#reportOffsetMs = REPORT_SPREAD_MS * fractionOf(options.member);
  }

  /** Uses only this many of the `workers`. Call it before any run, and never with fewer threads than have started. */
  useThreads(count: number): void {
    this.#threads.count = Math.min(count, this.#options.workers);
  }

  /** Starts the threads before the first run. Resolves when all are ready, and rejects if one cannot be started. */
  prepare(): Promise<void> {
    return this.#threads.prepare();
  }

  /**
   * Resolves when all threads have loaded the code of a plan, which for a script includes running its init code once.
   * The result is the memory of one of its VUs, or 0. Rejects if the plan does not compile or a thread crashes meanwhile.
   */
  async preload(run: string, plan: Plan, inputs: RunInputs): Promise<number> {
    this.#options.compile?.(plan);
    await this.prepare();
    const loading = this.#preloading.map((queue, index) => {
      if (this.#closed || this.#threads.at(index) === null) return 0;
      const loaded = Promise.withResolvers<number>();
      queue.push(loaded);
      this.#threads.post(index, { kind: "preload", run, plan, inputs });
      return loaded.promise;
    });
    return Math.max(...(await Promise.all(loading)));
  }

  /** Starts a run, or updates a known run's rate, end and part of the load. A finished run must not be assigned. */
  assign(a: Assignment, beginning: Beginning): void {
    if (this.#closed) return;
    const run = this.#runs.get(a.run);
    if (run === undefined) {
      this.#begin(a, beginning);
      return;
    }
    if (a.startAtMs !== run.assignment.startAtMs) {
      this.#changeStart(run, a);
      return;
    }
    const { segments, factors = [], ranges, starts, setupDataAtMs, allowed } = a;
    const { endAtMs, graceMs } =
      run.abortedAtMs === null ? a : { endAtMs: Math.min(a.endAtMs, run.abortedAtMs), graceMs: 0 };
    run.assignment = { ...run.assignment, endAtMs, graceMs, segments, factors, ranges, starts, setupDataAtMs, allowed };
    this.#renew(run, beginning.inputs);
    this.#orderStop(run, Math.min(a.interruptAtMs ?? Infinity, run.abortedAtMs ?? Infinity));
    const isAwaited = a.ranges !== undefined && run.ranges.apply(a.ranges);
    if (isAwaited) run.ends.beginEpoch();
    run.shares = mergeSegments(run.shares, a.segments);
    // With arrival rates, moving load between threads at once could start an iteration twice, so the move is delayed.
    // VUs can move at once.
    const hasArrivals = run.assignment.plan.scenarios.some(({ executor }) => "curve" in executor);
    const keptUntilMs = hasArrivals ? this.#now() + LEASE_RENEWAL_MS : Number.NEGATIVE_INFINITY;
    run.threadShares = threadShares(segments, this.#threads.count, run.threadShares, keptUntilMs);
    run.moves.follow(segments, run.threadShares, a.waits);
    run.parts.forEach(({ finished }, index) => {
      if (finished) return void this.#resume(index, run);
      this.#threads.post(index, { kind: "retarget", ...this.#updateOf(index, run) });
    });
    this.#timers.queueMicrotask(() => {
      this.#reportHolds(run);
      this.#reportEnds(run);
    });
    // Report asynchronously, because the caller may be the core, which is not re-entrant.
    if (isAwaited || isIdle(run)) this.#timers.setImmediate(() => this.#reportNow(run, isAwaited));
  }

  /** Gives arrivals that another agent has passed to the thread that owns their place, or else to any that is active. */
  takePass({ run: id, scenario, place, arrivals }: Pass): void {
    const run = this.#runs.get(id);
    const thread = run === undefined ? undefined : this.#threadOf(run, place);
    if (thread !== undefined)
      this.#threads.post(thread, { kind: "pass", run: id, scenario, thread, isFromThread: false, arrivals });
  }

  /** Returns the unfinished thread that owns a place, or else another unfinished one. */
  #threadOf({ parts, threadShares: shares }: Run, place: number): number | undefined {
    const nowMs = this.#now();
    const open = [...parts.keys()].filter((index) => !parts[index]!.finished);
    return open.find((index) => owns(stripeAt(shares[index]!, nowMs), place)) ?? open[place % open.length];
  }

  /** Wakes the threads after the offset of swarm time has changed, because their timers were set with the old offset. */
  wake(): void {
    this.#tellAll({ kind: "wake" });
  }

  freeMemory(): void {
    this.#tellAll({ kind: "free-memory" });
  }

  #tellAll(message: ToWorker): void {
    if (this.hasRuns) for (let index = 0; index < this.#threads.count; index++) this.#threads.post(index, message);
  }

  get hasRuns(): boolean {
    return this.#runs.size > 0;
  }

  /** Ends the threads and returns their memory, unless they have a run or are loading one. The next run starts new ones. */
  async stopIfIdle(): Promise<void> {
    if (this.hasRuns || this.#preloading.some((queue) => queue.length > 0) || this.#threads.at(0) === null) return;
    await this.#threads.stop();
    returnFreedMemory();
  }

  /** Returns the current measurements of every run that is running or about to start. */
  measure(): Measured[] {
    return [...this.#runs.values()].map(({ assignment, report }) => report.measure(assignment));
  }

  inFlightByRun(): Map<string, number> {
    const inFlightOf = ({ arena }: Part): number =>
      arena.totals().scenarios.reduce((sum, one) => sum + one.started - one.completed - one.interrupted, 0);
    return new Map(
      this.#runs.entries().map(([id, { parts }]) => [id, parts.reduce((sum, part) => sum + inFlightOf(part), 0)]),
    );
  }

  /** Returns for how long each thread has been busy since the last call, with the run that it has last worked for. */
  sampleThreads(): { run: string; busyMs: number }[] {
    return Array.from({ length: this.#threads.count }, (_, index) => index).flatMap((index) => {
      const activeMs = this.#threads.monitorOf(index)?.performance.eventLoopUtilization().active ?? 0;
      const busyMs = Math.max(0, activeMs - (this.#activeMs[index] ?? activeMs));
      this.#activeMs[index] = activeMs;
      const run = this.#runWith(this.#threads.runMarkOf(index));
      return run === undefined ? [] : [{ run, busyMs }];
    });
  }

  #runWith(mark: number | null): string | undefined {
    return this.#runs.keys().find((id) => markOf(id) === mark);
  }

  openCounts(): OpenCounts {
    return this.#threads.openCounts();
  }

  /** Ends every thread as if it had crashed. Their counts are kept, and they are replaced. */
  replaceThreads(why: string): void {
    this.#threads.replaceAll(why);
  }

  /**
   * Stops all threads immediately. Each unfinished run gets a final report, in which in-flight iterations count as
   * interrupted.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    for (const { reject } of this.#preloading.flat()) reject(new Error("the engine was closed"));
    for (const run of this.#runs.values()) if (run.timer !== null) this.#timers.clearTimeout(run.timer);
    await Promise.all([this.#threads.close(), this.#precision.close()]);
    for (const run of Array.from(this.#runs.values())) {
      for (const { arena, finished } of run.parts) if (!finished) arena.abandon();
      this.#finish(run);
    }
  }

  #now(): number {
    return this.#clock.nowMs();
  }

  #begin(assignment: Assignment, beginning: Beginning): void {
    const { run: id, plan, startAtMs } = assignment;
    const report = new RunReport(id, this.#options.member, plan, startAtMs);
    const resumedAtMs = beginning.isResumed ? this.#now() : Number.NEGATIVE_INFINITY;
    const run: Run = {
      assignment,
      beginning,
      resumedAtMs,
      log: new RunLog((lines) => this.#options.onLog?.(id, lines), plan),
      abortedAtMs: null,
      shares: assignment.segments,
      threadShares: threadShares(assignment.segments, this.#threads.count),
      report,
      ranges: new RunRanges(
        plan,
        this.#threads.count,
        beginning.isResumed ? assignment.ranges?.orders.at(-1)?.sequence : 0,
      ),
      moves: new AgentMoves(startAtMs, this.#threads.count),
      ends: new ScenarioEnds(plan, this.#threads.count),
      freeVus: allocateFreeVus(plan.scenarios.length, this.#threads.count),
      stop: StopOrder.allocate(this.#threads.count),
      parts: [],
      timer: null,
      diagnosedAtMs: startAtMs,
    };
    this.#runs.set(id, run);
    if (!this.#isExecutable(plan)) {
      this.#finish(run);
      return;
    }
    if (assignment.ranges !== undefined && run.ranges.apply(assignment.ranges))
      this.#timers.setImmediate(() => this.#reportNow(run));
    // What an earlier run noted in its last second is not about this one.
    if (this.#runs.size === 1) this.#options.budget.takeReached();
    this.#threads.start();
    this.#orderStop(run, assignment.interruptAtMs ?? Infinity);
    run.moves.follow(assignment.segments, run.threadShares, assignment.waits);
    for (let index = 0; index < this.#threads.count; index++) run.moves.begin(index, this.#now());
    this.#timers.queueMicrotask(() => this.#reportHolds(run));
    if (plan.precision === "high") this.#precision.want(id);
    const nowMs = this.#now();
    const isFresh = !beginning.isResumed && nowMs < startAtMs + FRESH_START_MS;
    const fromMs = plan.scenarios.map(() => (isFresh ? Math.min(nowMs, startAtMs) : nowMs));
    for (let index = 0; index < this.#threads.count; index++) {
      run.parts.push({ ...report.addArena(), fromMs, finished: false });
      this.#startIn(index, run, !beginning.isResumed);
    }
    this.#scheduleReport(run);
  }

  /**
   * Handles a changed start time. That happens when two agents publish the same plan concurrently and the swarm picks
   * the other agent's start time. If the old start has not passed, nothing has been sent and the run is set up again.
   * Otherwise the old start is kept, and only the shares, the rate and the end are updated.
   */
  #changeStart(run: Run, assignment: Assignment): void {
    const { startAtMs } = run.assignment;
    if (this.#now() >= startAtMs) return this.assign({ ...assignment, startAtMs }, run.beginning);
    if (run.timer !== null) this.#timers.clearTimeout(run.timer);
    this.#begin(assignment, run.beginning);
  }

  #orderStop(run: Run, interruptAtMs: number): void {
    const order = new StopOrder(run.stop);
    if (interruptAtMs >= order.interruptAtMs) return;
    order.interruptAtMs = interruptAtMs;
    // A script's threads serve only its run, so they can be ended. The threads of plans are left to the watchdog.
    if (!this.#options.runsScripts) return;
    const check = (): void => run.parts.forEach((_, index) => void this.#endIfStuck(run, index, order));
    setTimeout(check, Math.max(0, interruptAtMs - this.#now())).unref();
  }

  /** Ends a thread whose script computes on after a stop. Its iterations count as interrupted. */
  async #endIfStuck(run: Run, index: number, order: StopOrder): Promise<void> {
    const worker = this.#threads.at(index);
    const hasReacted = (): boolean =>
      this.#closed || run.parts[index]!.finished || order.isAcknowledgedBy(index) || this.#threads.at(index) !== worker;
    if (worker === null || !(await isStuck(worker, hasReacted))) return;
    await this.#threads.retire(index);
    const { arena, finished } = run.parts[index]!;
    if (finished || this.#closed) return;
    arena.abandon();
    this.#partFinished(index, run.assignment.run);
  }

  /** Compiles the plan on the main thread first, because a compile error would crash every load thread that gets it. */
  #isExecutable(plan: Plan): boolean {
    try {
      this.#options.compile?.(plan);
      return true;
    } catch (error) {
      this.#options.onError(error instanceof Error ? error : new Error(String(error)));
      return false;
    }
  }

  #startIn(index: number, run: Run, isFirst: boolean): void {
    const { plan, startAtMs, ignoresLease = false } = run.assignment;
    const { memory, fromMs } = run.parts[index]!;
    run.moves.begin(index, this.#now());
    run.ends.take(index, []);
    this.#threads.post(index, {
      kind: "start",
      ...this.#updateOf(index, run),
      plan,
      startAtMs,
      ignoresLease,
      fromMs,
      thread: index,
      ranges: run.ranges.memories,
      freeVus: run.freeVus,
      stop: run.stop,
      shape: run.report.shape,
      memory,
      isFirst,
      inputs: run.beginning.inputs,
    });
  }

  #updateOf(index: number, run: Run): RunUpdate {
    const { run: id, plan, startAtMs, endAtMs, factors, starts, setupDataAtMs, allowed } = run.assignment;
    const interruptAtMs = Math.min(
      new StopOrder(run.stop).interruptAtMs,
      allowedUntilMs(run.assignment) + LAST_RESPONSES_MS,
    );
    const graceMs = Math.min(run.assignment.graceMs ?? Infinity, interruptAtMs - endAtMs);
    if ((allowed?.rate ?? allowed?.vus) !== undefined) run.limiter ??= allocateLimiter(this.#threads.count);
    const weights = new Array<number>(this.#threads.count).fill(1);
    const part = (stripe: Stripe): Stripe => ({ ...cut(weights, stripe)[index]!, within: stripe });
    const assigned = withStarts(plan, starts).scenarios.map(({ startTimeMs }) =>
      startAtMs + startTimeMs < run.resumedAtMs ? EMPTY_STRIPE : part(stripeAt(run.shares, startAtMs + startTimeMs)),
    );
    const [segments, waits] = [run.threadShares[index]!, run.moves.waitsOf(index)];
    return {
      run: id,
      endAtMs,
      graceMs,
      allowed,
      limiter: run.limiter,
      factors,
      segments,
      assigned,
      waits,
      starts,
      setupDataAtMs,
      epoch: run.ends.epoch,
    };
  }

  #renew(run: Run, inputs: RunInputs): void {
    const { setupData } = inputs;
    if (setupData === run.beginning.inputs.setupData) return;
    run.beginning = { ...run.beginning, inputs };
    for (const index of run.parts.keys())
      this.#threads.post(index, { kind: "renewed", run: run.assignment.run, setupData });
  }

  #scenariosEnded(index: number, { run: id, scenarios, epoch }: ScenariosEndedMessage): void {
    const run = this.#runs.get(id);
    run?.ends.take(index, scenarios, epoch);
    if (run !== undefined) this.#reportEnds(run);
  }

  #reportEnds({ ends, parts, assignment }: Run): void {
    const scenarios = ends.report((index) => parts[index]!.finished);
    if (scenarios !== null) this.#options.onVuEvent?.({ kind: "scenariosEnded", run: assignment.run, scenarios });
  }

  /** Passes on which VUs a thread still runs outside its stripe, to the other threads and to the core. */
  #held(run: Run | undefined, index: number, holds: Holds): void {
    if (run === undefined) return;
    run.moves.take(index, holds);
    run.parts.forEach(({ finished }, other) => {
      const waits = finished ? null : run.moves.newWaitsOf(other);
      if (waits !== null) this.#threads.post(other, { kind: "waits", run: run.assignment.run, waits });
    });
    this.#reportHolds(run);
  }

  #reportHolds(run: Run): void {
    const { run: id, waits } = run.assignment;
    const holds = waits !== undefined && this.#runs.get(id) === run ? run.moves.report() : null;
    if (holds !== null) this.#options.onHolds?.(id, holds);
  }

  #noticed(notice: Notice): void {
    const run = this.#runs.get(notice.run);
    if (run === undefined) return;
    if (notice.kind === "log") run.log.add(notice.line);
    else if (notice.kind === "samples") this.#options.onSamples?.(notice.run, notice.batch);
    else if (notice.kind === "left-out") run.log.leaveOut(notice.lines);
    else if (run.abortedAtMs === null) {
      run.abortedAtMs = this.#now();
      this.assign(run.assignment, run.beginning);
      this.#options.onAbort?.(notice.run, notice.reason, notice.why);
    }
  }

  #partFinished(index: number, id: string): void {
    const run = this.#runs.get(id);
    if (run === undefined) return;
    run.parts[index]!.finished = true;
    this.#held(run, index, NOTHING_HELD);
    this.#reportEnds(run);
    if (this.#resume(index, run) || !isIdle(run)) return;
    const atMs = Math.min(this.#now(), run.assignment.endAtMs) - 1;
    const { startAtMs } = run.assignment;
    const isWholeRun = run.diagnosedAtMs === startAtMs && atMs >= startAtMs;
    // Overdue arrivals wait before they expire, so they can be missed after the diagnosis of the run's last second.
    const hasMissedMore = run.report.hasMissedMore(run.parts.map(({ arena }) => arena));
    if (isWholeRun || hasMissedMore || atMs >= run.diagnosedAtMs + MIN_DIAGNOSED_MS) this.#diagnose(run, atMs);
    this.#reportNow(run);
  }

  /** Starts a run again in a thread that had finished it, if another agent has handed over iterations for that thread. */
  #resume(index: number, run: Run): boolean {
    const nowMs = this.#now();
    if (nowMs >= run.assignment.endAtMs || !run.ranges.hasIterationsFor(index)) return false;
    const part = run.parts[index]!;
    run.parts[index] = { ...part, fromMs: part.fromMs.map(() => nowMs), finished: false };
    this.#startIn(index, run, false);
    return true;
  }

  /** Finishes a run that is idle and can get no more iterations. Otherwise reports on it, if `isWanted` is true. */
  #reportNow(run: Run | undefined, isWanted = true): void {
    if (run === undefined || this.#runs.get(run.assignment.run) !== run || this.#closed) return;
    if (isIdle(run) && (!run.ranges.expectsMore || this.#now() >= run.assignment.endAtMs)) this.#finish(run);
    else if (isWanted) this.#options.onSnapshot(this.#snapshot(run, isIdle(run) ? "idle" : "busy"));
  }

  /** An idle run sends a complete snapshot, as a finished run does, because this may be its last report. */
  #snapshot({ report, ranges, assignment }: Run, state: "busy" | "idle" | "done"): Snapshot & WithRanges {
    const snapshot = { ...report.snapshot(this.#now(), state !== "busy"), done: state === "done" };
    return assignment.ranges === undefined ? snapshot : { ...snapshot, ranges: ranges.report(state) };
  }

  /**
   * Handles a crashed thread. Its counts are kept, and its replacement continues with the same counters from the first
   * scheduled iteration that was not handled.
   */
  #crashed(index: number, why: string, culprit: string | undefined): void {
    for (const { reject } of this.#preloading[index]!.splice(0)) reject(new Error(why));
    const nowMs = this.#now();
    for (const run of this.#runs.values()) {
      const part = run.parts[index]!;
      const { arena, memory, finished } = part;
      if (finished) continue;
      for (const counts of run.freeVus) new FreeVus(counts, index).set(0);
      const { plan } = run.assignment;
      // The reason advises the author of the run that the thread was working for, and would mislead the others.
      const isVictim = culprit !== undefined && culprit !== run.assignment.run;
      const line = countCrash(
        plan,
        arena,
        memory,
        isVictim ? `run ${culprit} shared the thread, and made it hang or fail` : why,
      );
      if (plan.hasCode) run.log.say(line);
      // `resumeAtMs` is the rounded time at which the next iteration is due. Subtract half a microsecond to undo the
      // rounding, which is safe because a thread's iterations are further apart than that. Cap the time at now, because
      // other iterations may be due earlier if the load has been redistributed since.
      const fromMs = part.fromMs.map((before, i) => Math.max(before, Math.min(arena.resumeAtMs(i) - 0.0005, nowMs)));
      // The replacement thread writes its own resume time. If it crashes before that, `fromMs` stays unchanged.
      fromMs.forEach((_, i) => arena.setResumeAtMs(i, 0));
      run.parts[index] = { ...part, fromMs };
      this.#held(run, index, NOTHING_HELD);
    }
  }

  /** Schedules reading the counters at the end of each second, and a report `#reportOffsetMs` after that. */
  #scheduleReport(run: Run): void {
    const { startAtMs } = run.assignment;
    const second = Math.max(1, Math.floor((this.#now() - SAMPLE_DELAY_MS - startAtMs) / REPORT_INTERVAL_MS) + 1);
    const dueMs = startAtMs + second * REPORT_INTERVAL_MS;
    // A timer holds at most 2^31 ms, so the wait is capped at one day and then scheduled again.
    const waitMs = Math.min(86_400_000, dueMs + SAMPLE_DELAY_MS - this.#now());
    run.timer = this.#timers.setTimeout(() => {
      if (this.#now() < dueMs) return this.#scheduleReport(run);
      // Use a timestamp just before the end of the second, so that durations count in the interval that has just ended.
      const endedMs = dueMs + Math.floor((this.#now() - dueMs) / REPORT_INTERVAL_MS) * REPORT_INTERVAL_MS;
      run.report.sample(endedMs - 1);
      if (!isIdle(run)) this.#diagnose(run, endedMs - 1);
      run.timer = this.#timers.setTimeout(() => {
        this.#scheduleReport(run);
        this.#reportNow(run, !isIdle(run));
      }, this.#reportOffsetMs);
    }, waitMs);
  }

  #diagnose(run: Run, atMs: number): void {
    run.diagnosedAtMs = this.#now();
    const threads = run.parts.map(({ arena }, index) => ({ arena, thread: this.#threads.monitorOf(index) }));
    run.report.diagnose(threads, atMs);
    for (const resource of this.#options.budget.takeReached())
      for (const [id, { log }] of this.#runs) {
        const holder = this.#options.holderOf?.(resource) ?? id;
        log.warnOnce(holder === id ? SHEDDING_TEXTS[resource] : sheddingForText(resource, holder));
      }
  }

  #finish(run: Run): void {
    if (run.timer !== null) this.#timers.clearTimeout(run.timer);
    const { run: id } = run.assignment;
    this.#precision.release(id);
    this.#runs.delete(id);
    run.log.flush();
    this.#options.onSnapshot(this.#snapshot(run, "done"));
    this.#options.onFinished?.(run.report.measure(run.assignment));
  }
}

function isIdle({ parts }: Run): boolean {
  return parts.every(({ finished }) => finished);
}

/** Maps a string to a stable number in [0, 1) by golden-ratio hashing. */
function fractionOf(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0;
  return position(hash >>> 0) / CIRCLE;
}
