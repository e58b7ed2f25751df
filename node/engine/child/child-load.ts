// Manages the load of one test on this agent, from the first assignment to the final report. It tells each child
// process which users to run, and records the results of those users.

import { DROP_REASONS, type DropReason, intervalMs, type Snapshot } from "../../metrics/results.ts";
import { PER_SECOND } from "../../metrics/series/per-second.ts";
import { FAILURES, PROCESS_CRASH } from "../../metrics/series/series.ts";
import { allowedUntilMs } from "../../plan/schedule/allowance.ts";
import { durationMs } from "../../plan/schedule/duration.ts";
import { UNBOUNDED } from "../../plan/schedule/lease.ts";
import { AgentMoves, type Holds, NOTHING_HELD } from "../../plan/schedule/moving-vus.ts";
import { poolsOf, type WithRanges } from "../../plan/schedule/pools.ts";
import { type Assignment, stripeAt } from "../../plan/schedule/schedule.ts";
import { cut, type Stripe } from "../../plan/schedule/stripe.ts";
import { monotonicMs, type SharedClock } from "../../timing/clock.ts";
import { nextChangeMs } from "../executors/scenario.ts";
import { type MeteredShare, VuMeter } from "../executors/vu-meter.ts";
import type { Arena } from "../recording/arena.ts";
import { recordHeldBack } from "../recording/held-back.ts";
import { coverTime } from "../recording/overrun.ts";
import { OwnDelays } from "../recording/own-delays.ts";
import { type Measured, RunReport } from "../recording/report.ts";
import { SecondCounter } from "../recording/second-counter.ts";
import { TargetWatch } from "../recording/target-watch.ts";
import { WarmUp } from "../recording/warm-up.ts";
import { Evidence } from "../session/evidence.ts";
import { reservedTags, seriesKey } from "../session/keys.ts";
import type { EngineListener } from "../threads/listener.ts";
import { type AboutNumbers, ChildRanges } from "./child-ranges.ts";
import type { ChildBatch, ChildTest } from "./contract.ts";
import type { Worker } from "./worker.ts";

/** The number of users is compared with the schedule at this interval, counted from the start of the run. */
const TICK_MS = 100;
/** The report for a second is delayed this long, so it includes the processes' results for that second but not the next. */
const REPORT_DELAY_MS = 100;
/** A process stops its users if the agent is silent for this long, even in a run that ignores the loss of quorum. */
const MAX_LEASE_MS = 10_000;
/** An agent that starts at most this long after the run counts as on time. Its VU time counts from the run's start. */
const FRESH_START_MS = 250;

/** The state of one child process. If the process crashes, its replacement takes over this state. */
interface Part {
  readonly arena: Arena;
  readonly recorder: ReturnType<ChildTest["recorderOf"]>;
  readonly meters: VuMeter[];
  share: MeteredShare;
  /** This is null while no process is ready. */
  worker: Worker | null;
  sent: string;
  /** The CPU time that the process had used at its latest batch. */
  cpuSeconds: number;
  isReplaced: boolean;
}

export interface LoadHost {
  readonly member: string;
  readonly clock: SharedClock;
  readonly listener: EngineListener;
  readonly setupData: string | null;
  /** Called when the users have been told to stop for the rest of the run. They have `graceMs` to finish. */
  onEnding(graceMs: number): void;
}

export class ChildLoad {
  #assignment: Assignment;
  readonly #host: LoadHost;
  readonly #report: RunReport;
  readonly #test: ChildTest;
  readonly #parts: Part[];
  readonly #widthMs: number;
  readonly #isLate: boolean;
  readonly #meteredFromMs: number;
  /** Null unless the agents divide numbers among themselves for this plan, as for a fixed number of iterations. */
  readonly #ranges: ChildRanges | null;
  readonly #moves: AgentMoves;
  #timer: NodeJS.Timeout | undefined;
  #urgent: NodeJS.Immediate | undefined;
  #reportedSecond = 0;
  #isEnding = false;
  #isInterrupted = false;
  #hasEndedWell = false;
  /** A batch does not say when each of its results came, so all are taken to be as early as they can be. */
  #batchBeganMs = 0;

  constructor(assignment: Assignment, test: ChildTest, host: LoadHost) {
    const { run, plan, startAtMs } = assignment;
    this.#assignment = assignment;
    this.#host = host;
    this.#report = new RunReport(run, host.member, plan, startAtMs);
    this.#test = test;
    this.#widthMs = intervalMs(durationMs(plan));
    const nowMs = host.clock.nowMs();
    this.#isLate = nowMs > startAtMs + FRESH_START_MS;
    this.#meteredFromMs = this.#isLate ? nowMs : startAtMs;
    const ofRanges = {
      reportSoon: () => this.#reportSoon(),
      dropped: this.#dropped.bind(this),
      madeUp: (scenario: number, lateMs: number) => this.#parts[0]!.arena.madeUp(scenario, lateMs),
    };
    this.#ranges = poolsOf(plan).length > 0 ? new ChildRanges(assignment, ofRanges) : null;
    this.#moves = new AgentMoves(startAtMs, test.processes);
    this.#parts = Array.from({ length: test.processes }, (_, index) => {
      const { arena } = this.#report.addArena();
      if (test.credentials) arena.series.credentials = test.credentials;
      Evidence.of(arena.series).ofLoad(plan, (swarmMs) => swarmMs);
      const { warmUpMs } = plan;
      const isInWarmUp = (atMs: number): boolean => atMs < startAtMs + warmUpMs!;
      if (warmUpMs !== undefined) arena.series.warmUp = new WarmUp(isInWarmUp, () => this.#batchBeganMs);
      const share = shareOf(assignment, index, test.processes);
      return {
        arena,
        recorder: test.recorderOf(arena),
        meters: [],
        share,
        worker: null,
        sent: "",
        cpuSeconds: 0,
        isReplaced: false,
      };
    });
    this.#followMoves();
  }

  get startAtMs(): number {
    return this.#assignment.startAtMs;
  }

  assign(assignment: Assignment): void {
    const endAtMs = Math.min(assignment.endAtMs, this.#isEnding ? this.#assignment.endAtMs : assignment.endAtMs);
    this.#assignment = { ...assignment, startAtMs: this.startAtMs, endAtMs };
    for (const [index, part] of this.#parts.entries()) {
      const meters = this.#metersOf(part);
      part.share = shareOf(this.#assignment, index, this.#parts.length);
      for (const meter of meters) meter.retarget(part.share, this.#host.clock.nowMs(), this.#lease());
    }
    this.#followMoves();
    if (assignment.allowed?.duration !== undefined) this.sendLease();
    if (this.#isEnding && assignment.graceMs !== undefined) this.#host.onEnding(this.#graceLeftMs());
    this.#tick();
  }

  /** Called when a process has become ready. The VU time during which no process was ready counts as lost. */
  attach(index: number, worker: Worker): void {
    const part = this.#parts[index]!;
    const nowMs = this.#host.clock.nowMs();
    if (this.#isLate || nowMs > this.startAtMs + FRESH_START_MS) this.#count(part, nowMs);
    Object.assign(part, { worker, sent: "", cpuSeconds: 0 });
    this.#ranges?.attach(worker);
    this.#moves.begin(index, nowMs);
    this.#sendLease(worker);
    if (this.#host.setupData !== null) worker.send({ kind: "setupData", data: this.#host.setupData });
    if (this.#isEnding) worker.send({ kind: "end", isGraceful: false, graceMs: 0 });
    else this.#tick();
  }

  /** Called when a process has ended. Its users count as running only up to the last results that it sent. */
  detach(index: number, crash: string | null): void {
    const part = this.#parts[index]!;
    part.worker = null;
    part.isReplaced = true;
    part.arena.abandon();
    this.hold(index, NOTHING_HELD);
    this.#ranges?.attach(null);
    if (crash === null) return;
    const { series } = part.arena;
    const tags = reservedTags({ name: `${this.#test.subject}'s process`, status: "0", kind: PROCESS_CRASH });
    const reason = { name: "reason", value: crash, isReserved: false };
    const slot = series.intern(seriesKey(FAILURES, [...tags, reason]), "failures");
    const [evidence, atMs] = [Evidence.of(series), this.#host.clock.nowMs()];
    series.failure(slot);
    if (evidence.failed(slot, atMs)) evidence.addExample({ atMs, status: 0 });
  }

  take(index: number, worker: Worker, batch: ChildBatch): void {
    const part = this.#parts[index]!;
    const atMs = this.#host.clock.swarmOf(worker.monotonicOf(batch.atMs));
    const sinceStartMs = Math.min(atMs - Math.min(batch.elapsedMs / 2, TICK_MS), this.#endAtMs() - 1) - this.startAtMs;
    this.#batchBeganMs = atMs - batch.elapsedMs;
    const target = TargetWatch.of(part.arena.series);
    target.look(atMs, atMs - this.startAtMs);
    const shortestMs = part.recorder.record(batch, Math.max(0, Math.floor(sinceStartMs / this.#widthMs)), atMs);
    // A batch says only that its requests ended during it. If one may have begun before the load's end, nothing changes.
    if (this.#batchBeganMs - shortestMs > this.#endAtMs())
      coverTime(part.arena.series, this.startAtMs, atMs - shortestMs);
    if (batch.isLast) target.close();
    for (const held of batch.heldBack ?? []) recordHeldBack(part.arena.series, held);
    this.#test.folder?.take(batch.uses, part.arena.series);
    const cpuMs = 1000 * (batch.cpuSeconds - part.cpuSeconds);
    part.cpuSeconds = batch.cpuSeconds;
    OwnDelays.of(part.arena.series).onBatch({ ...batch, cpuMs }, atMs - this.startAtMs);
    this.#count(part, batch.isLast ? this.#host.clock.nowMs() : atMs);
    this.#hasEndedWell ||= batch.isLast;
    this.#ranges?.setIdle(batch.idleVersion ?? -1);
    if (this.#ranges?.isDone()) this.end(true);
  }

  takeNumbers(message: AboutNumbers): void {
    this.#ranges?.take(message);
  }

  #reportSoon(): void {
    clearImmediate(this.#urgent);
    this.#urgent = setImmediate(() => this.#host.listener.onSnapshot(this.#snapshot(false)));
  }

  #dropped(scenario: number, reason: DropReason, count: number): void {
    const sinceStartMs = Math.max(0, Math.min(this.#host.clock.nowMs(), this.#endAtMs() - 1) - this.startAtMs);
    this.#parts[0]!.arena.dropped(
      scenario,
      Math.floor(sinceStartMs / this.#widthMs),
      DROP_REASONS.indexOf(reason),
      count,
    );
    SecondCounter.of(this.#parts[0]!.arena.series, PER_SECOND.dropped, reason).add(sinceStartMs, count);
  }

  /** Takes a process's report of the users that it still runs outside its stripe. */
  hold(index: number, holds: Holds): void {
    this.#moves.take(index, holds);
    // The core asks again for the rows of users that have ended when it gets the next report.
    if (this.#ranges !== null) this.#reportSoon();
    const nowMs = this.#host.clock.nowMs();
    if (nowMs >= this.startAtMs && nowMs < this.#endAtMs() && !this.#isEnding) this.#sendUsers(nowMs);
    this.#reportHolds();
  }

  #followMoves(): void {
    const { segments, waits } = this.#assignment;
    const shares = this.#parts.map(({ share }) =>
      share.segments.map(({ fromMs, stripe }, i) => ({ fromMs, stripe: { ...stripe, within: segments[i]!.stripe } })),
    );
    this.#moves.follow(segments, shares, waits);
  }

  #reportHolds(): void {
    const holds = this.#moves.report();
    // Notify in a microtask, because the listener may call `assign`, which must not happen during a tick.
    if (holds !== null) queueMicrotask(() => this.#host.listener.onHolds?.(this.#assignment.run, holds));
  }

  retarget(change: (elapsedMs: number, isLate: boolean) => void): void {
    const nowMs = this.#host.clock.nowMs();
    for (const part of this.#parts) this.#count(part, nowMs);
    change(Math.max(0, nowMs - this.startAtMs), this.#isLate);
    this.#tick();
  }

  sendLease(): void {
    for (const { worker } of this.#parts) if (worker !== null) this.#sendLease(worker);
  }

  /** Stops the users now, whatever the assignment says. */
  end(isGraceful: boolean, maxGraceMs = Number.POSITIVE_INFINITY): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#assignment = { ...this.#assignment, endAtMs: Math.min(this.#endAtMs(), this.#host.clock.nowMs()) };
    const graceMs = Math.min(maxGraceMs, this.#graceLeftMs());
    const isLeaving = this.#assignment.ranges?.handsOver ?? (this.#assignment.graceMs ?? 0) > 0;
    const isStopped = this.#assignment.interruptAtMs !== undefined;
    for (const { worker } of this.#parts) worker?.send({ kind: "end", isGraceful, graceMs, isLeaving, isStopped });
    this.#host.onEnding(graceMs);
  }

  measure(): Measured {
    this.#flushEvidence();
    return this.#report.measure(this.#assignment);
  }

  /** Stops the timer. This is enough to discard a load that has not begun. */
  cancel(): void {
    clearImmediate(this.#urgent);
    clearTimeout(this.#timer);
  }

  finish(): void {
    this.cancel();
    const { listener } = this.#host;
    if (this.#reportedSecond === 0) this.#diagnose(this.#endAtMs() - 1);
    for (const part of this.#parts) {
      this.#count(part, this.#endAtMs());
      part.arena.abandon();
    }
    // After a final crash, the iterations that are left count as lost.
    if (this.#hasEndedWell) this.#ranges?.dropAll(this.#assignment, this.#host.clock.nowMs() - this.startAtMs);
    listener.onSnapshot(this.#snapshot(true));
    listener.onFinished?.(this.measure());
  }

  #tick(): void {
    clearTimeout(this.#timer);
    const nowMs = this.#host.clock.nowMs();
    const elapsedMs = nowMs - this.startAtMs;
    this.#ranges?.follow(this.#assignment, this.#lease(), nowMs);
    if (nowMs >= this.#endAtMs()) this.end(this.#assignment.graceMs === undefined);
    else if (elapsedMs >= 0 && !this.#isEnding) this.#sendUsers(nowMs);
    if (this.#test.isInterruptible && !this.#isInterrupted && nowMs >= (this.#assignment.interruptAtMs ?? Infinity)) {
      this.#isInterrupted = true;
      for (const { worker } of this.#parts) worker?.send({ kind: "interrupt" });
    }
    this.#reportHolds();
    const nextMs = elapsedMs < 0 ? 0 : (Math.floor(elapsedMs / TICK_MS) + 1) * TICK_MS;
    const untilEndMs = this.#isEnding ? TICK_MS : this.#endAtMs() - nowMs;
    const untilChangeMs = nextChangeMs(this.#assignment.segments, nowMs) - nowMs;
    this.#timer = setTimeout(
      () => this.#tick(),
      Math.ceil(Math.min(nextMs - elapsedMs, untilEndMs, untilChangeMs, 1000)),
    );
    const second = Math.floor((elapsedMs - REPORT_DELAY_MS) / 1000);
    if (second > this.#reportedSecond) this.#reportSecond(second);
  }

  #sendUsers(nowMs: number): void {
    const users = this.#test.usersAt(nowMs - this.startAtMs, this.#assignment.factors ?? []);
    for (const [index, part] of this.#parts.entries()) {
      const { worker, share } = part;
      const changes = this.#moves.changesOf(index);
      const { fromMs, vus: held } = this.#moves.waitsOf(index);
      const unconfirmed = changes.around(Math.min(fromMs, nowMs)).filter((segment) => segment.fromMs <= nowMs);
      const open = unconfirmed.map(({ stripe }) => stripe).reduce(commonPart);
      const moves = { sinceMs: Math.max(0, changes.lastMs(nowMs)), open: { low: open.low, width: open.width }, held };
      const wanted = { ...users, ...moves, allowed: this.#assignment.allowed, stripe: stripeAt(share.segments, nowMs) };
      const text = JSON.stringify(wanted);
      if (worker === null || text === part.sent) continue;
      if (part.sent === "") this.#sendLease(worker);
      part.sent = text;
      const startMs = worker.childMs(this.#host.clock.monotonicOf(this.startAtMs));
      worker.send({
        kind: "users",
        startMs,
        isLate: this.#isLate || part.isReplaced,
        isRestarted: part.isReplaced,
        firstPlaces: this.#assignment.plan.scenarios.map(({ firstPlace = 0 }) => firstPlace),
        ...wanted,
      });
    }
  }

  #reportSecond(second: number): void {
    const { clock, listener } = this.#host;
    this.#reportedSecond = second;
    this.sendLease();
    for (const part of this.#parts) if (part.worker === null) this.#count(part, clock.nowMs());
    const endedMs = this.startAtMs + 1000 * second - 1;
    this.#report.sample(endedMs);
    if (!this.#isEnding) this.#diagnose(endedMs);
    // Notify in a microtask, because the listener may call `assign`, which must not happen during a tick.
    const snapshot = this.#snapshot(false);
    queueMicrotask(() => listener.onSnapshot(snapshot));
  }

  /**
   * Builds a report. If the process has no iterations left, the report is as complete as a final one, as it may be the
   * last.
   */
  #snapshot(done: boolean): Snapshot & WithRanges {
    this.#flushEvidence();
    const ranges = this.#ranges?.report(done);
    const snapshot = { ...this.#report.snapshot(this.#host.clock.nowMs(), done || ranges?.isIdle === true), done };
    return ranges === undefined ? snapshot : { ...snapshot, ranges };
  }

  #flushEvidence(): void {
    for (const { arena } of this.#parts) Evidence.of(arena.series).flush();
  }

  #count(part: Part, atMs: number): void {
    for (const meter of this.#metersOf(part)) meter.count(atMs, this.#lease());
  }

  #metersOf(part: Part): VuMeter[] {
    const { arena, meters, share } = part;
    const times = { startAtMs: this.startAtMs, widthMs: this.#widthMs, fromMs: this.#meteredFromMs };
    for (const scenario of this.#test.metered.slice(meters.length)) {
      const inPlan = this.#assignment.plan.scenarios.findIndex(({ name }) => name === scenario.name);
      const blocked = (): number =>
        part.worker === null ? Number.POSITIVE_INFINITY : (part.worker.last?.blockedUsers?.[inPlan] ?? 0);
      const firstPlace = this.#assignment.plan.scenarios[inPlan]?.firstPlace ?? 0;
      meters.push(new VuMeter({ scenario, firstPlace, index: meters.length, arena, blocked, ...times }, share));
    }
    return meters;
  }

  #diagnose(atMs: number): void {
    const threads = this.#parts.map(({ arena, worker }) => ({ arena, thread: worker }));
    // Skip the diagnosis if a process has crashed, because a crash does not mean that the generator is overloaded.
    if (threads.every(({ thread }) => thread !== null)) this.#report.diagnose(threads, atMs);
  }

  #sendLease(worker: Worker): void {
    const lastMs = Math.min(this.#lease().untilMs, allowedUntilMs(this.#assignment));
    const untilMs = Math.min(this.#host.clock.monotonicOf(lastMs), monotonicMs() + MAX_LEASE_MS);
    worker.send({ kind: "lease", untilMs: Math.max(0, worker.childMs(untilMs)) });
  }

  #lease(): typeof UNBOUNDED {
    return this.#assignment.ignoresLease === true ? UNBOUNDED : this.#host.clock.lease();
  }

  #endAtMs(): number {
    return Math.min(this.#assignment.endAtMs, this.startAtMs + durationMs(this.#assignment.plan));
  }

  #graceLeftMs(): number {
    const { graceMs, plan } = this.#assignment;
    return this.#endAtMs() + (graceMs ?? plan.scenarios[0]!.gracefulStopMs) - this.#host.clock.nowMs();
  }
}

function commonPart(a: Stripe, b: Stripe): Stripe {
  const low = Math.max(a.low, b.low);
  return { low, width: Math.max(0, Math.min(a.low + a.width, b.low + b.width) - low) };
}

function shareOf({ segments, factors, endAtMs }: Assignment, index: number, processes: number): MeteredShare {
  const weights = new Array<number>(processes).fill(1);
  return {
    segments: segments.map(({ fromMs, stripe }) => ({ fromMs, stripe: cut(weights, stripe)[index]! })),
    factors,
    endAtMs,
  };
}
