// Simulates an agent's load engine. It sends each arrival as a real engine would, or in large swarms only tracks which
// fraction of the rate the agent offers.

import type { Snapshot } from "../../node/metrics/results.ts";
import { mergeSeries } from "../../node/metrics/series/merge.ts";
import { NUMBERS_READ } from "../../node/metrics/series/series.ts";
import { curveOf, type RateCurve } from "../../node/plan/schedule/curve.ts";
import { hasFixedIterations } from "../../node/plan/schedule/iteration-shares.ts";
import { type BacklogSchedule, LATE_LIMIT_MS, LateBacklog } from "../../node/plan/schedule/late-backlog.ts";
import { arrivalOfRange, rangeOfArrival } from "../../node/plan/schedule/late-pools.ts";
import { awaitsRenewal, type Lease, skippedUntilMs, UNBOUNDED } from "../../node/plan/schedule/lease.ts";
import type { Holds } from "../../node/plan/schedule/moving-vus.ts";
import { RunRanges } from "../../node/plan/schedule/run-ranges.ts";
import { withRates } from "../../node/plan/schedule/scaling.ts";
import { type Arrival, type Assignment, OwnArrivals, stripeAt } from "../../node/plan/schedule/schedule.ts";
import { CIRCLE } from "../../node/plan/schedule/stripe.ts";
import type { Pass, VuEvent } from "../../node/plan/schedule/vu-passing.ts";
import { hasVuTime } from "../../node/plan/schedule/vu-time.ts";
import { EPOCH_MS, type LocalClock } from "./clock.ts";
import { FixedIterationsWork } from "./fixed-iterations.ts";
import { type Recorded, recordedBy } from "./recorded.ts";
import { type Counts, snapshotOf } from "./snapshot.ts";
import type { Target } from "./target.ts";
import type { Threading } from "./thread.ts";
import { type Sink, THREAD_TICK_MS, ThreadsWork } from "./threads.ts";
import { VusWork } from "./vus.ts";

interface Work {
  assignment: Assignment;
  curve: RateCurve;
  /** The arrivals that this agent owns, or null if only shares are simulated. */
  readonly arrivals: OwnArrivals | null;
  readonly backlog: LateBacklog;
  readonly ranges: RunRanges;
  /** The backlog has been followed up to this swarm time. */
  backlogAtMs: number;
  started: number;
  late: number;
  madeUp: number;
  /** If only shares are simulated, `started` and `late` have been estimated up to this swarm time. */
  countedMs: number;
  sequence: number;
  done: boolean;
  /** True once the run's end has passed. No more load is offered then, even if swarm time steps back. */
  hasEnded: boolean;
  /** The agent's stripe covers the fraction `width` of the circle until the local time `changesAtMs`. */
  width: number;
  changesAtMs: number;
}

export interface EngineOptions {
  readonly member: string;
  /** The agent's number decides which series it records. */
  readonly index: number;
  /** The agent records this many values of the tag `user`. */
  readonly users: number;
  readonly clock: LocalClock;
  /** The target that receives the arrivals. With null, only shares are simulated. */
  readonly target: Pick<Target, "hit" | "run"> | null;
  readonly threading?: Threading | undefined;
  /** If true, the engine offers no load before its first lease. If false, it starts with an unbounded lease. */
  readonly needsLease: boolean;
}

/** Runs the simulator's plans, which have one scenario with one step and an arrival rate, VUs or fixed iterations. */
export class SimulatedEngine {
  readonly #options: EngineOptions;
  readonly #work = new Map<string, Work>();
  readonly #fixedWork = new Map<string, FixedIterationsWork>();
  readonly #vusWork = new Map<string, VusWork>();
  readonly #threadsWork = new Map<string, ThreadsWork>();
  readonly #recorded = new Map<string, Recorded[]>();
  /** Swarm time minus local time, as last reported by the state machine. */
  #offsetMs = 0;
  /** The current lease, whose times are in local time. */
  #lease: Lease;
  /** The largest fraction of the rate that this engine can send. It is finite only while the engine is saturated. */
  #ceiling = Number.POSITIVE_INFINITY;
  #credit = 0;
  /** The fixed iterations that this engine still had to start when its process ended. */
  abandoned = 0;

  constructor(options: EngineOptions) {
    this.#options = options;
    this.#lease = options.needsLease ? { ...UNBOUNDED, untilMs: Number.NEGATIVE_INFINITY } : UNBOUNDED;
  }

  get offsetMs(): number {
    return this.#offsetMs;
  }

  /** True if iterations take time. `turnThreads` must then be called regularly. */
  get hasThreads(): boolean {
    return this.#options.threading !== undefined;
  }

  /**
   * Runs the threads of a run, and then gives them `pass`. Returns what they hold if that has changed, and their events.
   * Returns "done" after the run's last report.
   */
  turnThreads(run: string, localMs: number, pass?: Pass): { holds: Holds | null; events: VuEvent[] } | "done" {
    const work = this.#threadsWork.get(run);
    if (work === undefined || work.isDoneReported) return "done";
    const isLeased = localMs <= this.#lease.untilMs;
    const holds = work.turn(localMs + this.#offsetMs, isLeased);
    if (pass !== undefined) work.takePass(pass, isLeased);
    return { holds, events: work.events.splice(0) };
  }

  /** Returns true if the run is new. */
  assignThreads(assignment: Assignment, localMs: number): boolean {
    const { threading, target, clock } = this.#options;
    const known = this.#threadsWork.get(assignment.run);
    known?.assign(assignment);
    if (known !== undefined) return false;
    const timeOf = (swarmMs: number): number => EPOCH_MS + clock.virtual(swarmMs - this.#offsetMs);
    const sink: Sink = {
      start: (k, atMs) => void (k !== null && target!.hit(assignment.run, k, timeOf(atMs))),
      run: (vu, fromMs, toMs) => target!.run(vu, timeOf(fromMs), timeOf(toMs)),
    };
    this.#threadsWork.set(assignment.run, new ThreadsWork(assignment, threading!, sink, localMs + this.#offsetMs));
    return true;
  }

  /** Returns true if the core waits for a report on its orders. */
  assign(assignment: Assignment, localMs: number): boolean {
    const closed = this.#assignFixed(assignment, localMs) ?? this.#assignVus(assignment, localMs);
    if (closed === null) {
      this.#assignArrivals(assignment, localMs);
      this.#adoptLate(this.#work.get(assignment.run)!, localMs + this.#offsetMs);
    }
    const isAwaited = assignment.ranges !== undefined && closed?.ranges.apply(assignment.ranges) === true;
    if (isAwaited && closed instanceof FixedIterationsWork && closed.reported === "idle") closed.reported = "busy";
    return isAwaited;
  }

  #assignArrivals(assignment: Assignment, localMs: number): void {
    const nowMs = localMs + this.#offsetMs;
    const work = this.#work.get(assignment.run);
    const isAhead = nowMs < Math.min(assignment.startAtMs, work?.assignment.startAtMs ?? Number.POSITIVE_INFINITY);
    if (work === undefined || (isAhead && work.assignment.startAtMs !== assignment.startAtMs)) {
      this.#work.set(assignment.run, this.#workOf(assignment, nowMs));
      return;
    }
    this.#take(work, localMs);
    if (assignment.factors !== work.assignment.factors) work.curve = curveUnder(assignment);
    work.assignment = assignment;
    work.changesAtMs = Number.NEGATIVE_INFINITY;
    work.arrivals?.retarget(assignment.segments, work.curve);
    work.backlog.retarget(scheduleOf(assignment));
    // Arrivals that the update has made overdue start now at the earliest.
    this.#take(work, localMs, localMs);
  }

  #adoptLate(work: Work, nowMs: number): void {
    const { assignment, ranges, backlog } = work;
    if (assignment.ranges === undefined || work.done) return;
    ranges.apply(assignment.ranges);
    for (const range of ranges.takeLate())
      if (!backlog.adopt(arrivalOfRange(assignment.plan, range).k, nowMs).isKept) work.late++;
  }

  /** Sets the lease. The engine offers no load after `untilMs`, which is a local time. */
  lease(untilMs: number, localMs: number, shareKeptSinceMs = Number.POSITIVE_INFINITY): void {
    // On a plain renewal both leases cover the arrivals that are due by now, so processing them can wait.
    const before = this.#lease;
    const isRenewal = localMs <= Math.min(before.untilMs, untilMs) && this.#ceiling === Number.POSITIVE_INFINITY;
    if (!isRenewal) this.run(localMs);
    if (localMs <= before.untilMs)
      return void (this.#lease = {
        ...before,
        untilMs: untilMs === Number.NEGATIVE_INFINITY ? localMs - 0.001 : untilMs,
      });
    if (untilMs <= localMs) return;
    const gap = { generation: before.generation + 1, lapsedAtMs: before.untilMs, renewedAtMs: localMs };
    this.#lease = { ...gap, shareKeptSinceMs, untilMs };
    for (const work of this.#work.values()) {
      if (work.assignment.ignoresLease === true) continue;
      work.arrivals?.skipUntil(skippedUntilMs(this.#lease) + this.#offsetMs);
      this.#take(work, localMs, localMs);
    }
  }

  /** Sets the offset from local time to swarm time. */
  clock(offsetMs: number, localMs: number): void {
    this.run(localMs);
    const isStep = Math.abs(offsetMs - this.#offsetMs) > LATE_LIMIT_MS;
    for (const work of this.#work.values()) {
      const overAtMs = Math.max(work.assignment.endAtMs, work.backlog.openUntilMs);
      work.hasEnded ||= localMs + this.#offsetMs >= overAtMs && work.backlog.size === 0;
    }
    this.#offsetMs = offsetMs;
    for (const work of this.#work.values()) {
      work.changesAtMs = Number.NEGATIVE_INFINITY;
      // Arrivals in the interval that the clock step skipped were never due on this agent.
      if (isStep) work.arrivals?.skipUntil(localMs + offsetMs);
      // Those that a small step makes due are sent now at the earliest, and so not at all if the lease has ended.
      else if (localMs > this.#lease.untilMs) this.#take(work, localMs, localMs);
    }
  }

  /**
   * Limits the engine to the fraction `capacity` of its current share, even if the share changes. 1 removes the limit.
   */
  saturate(capacity: number, localMs: number): void {
    this.run(localMs);
    const width = Math.max(0, ...[...this.#work.values()].map((work) => work.width));
    this.#ceiling = capacity < 1 ? width * capacity : Number.POSITIVE_INFINITY;
  }

  /** Sends all arrivals that are due by `localMs`. */
  run(localMs: number): void {
    if (this.#options.target === null) return;
    for (const work of this.#work.values()) this.#take(work, localMs);
    for (const work of this.#fixedWork.values()) this.#takeClosed(work, localMs);
    for (const work of this.#vusWork.values()) this.#takeClosed(work, localMs);
  }

  /** Resumes load threads that were frozen until `localMs`. They check their lease before they send anything. */
  thaw(localMs: number): void {
    if (this.#options.target === null) return;
    for (const work of this.#work.values()) this.#take(work, localMs, localMs);
    for (const work of this.#fixedWork.values()) this.#takeClosed(work, localMs, localMs);
    for (const work of this.#vusWork.values()) this.#takeClosed(work, localMs, localMs);
  }

  /** Sends the arrivals that are due and then discards all work, because the process has exited. */
  end(localMs: number): void {
    this.run(localMs);
    for (const table of this.#fixedWork.values().map(({ ranges }) => ranges.tables[0]!))
      for (const vu of table.vus()) this.abandoned += table.left(vu);
    this.#work.clear();
    this.#fixedWork.clear();
    this.#vusWork.clear();
    this.#threadsWork.clear();
  }

  /** Calls `each` for every running plan with the share that this agent holds and the share that it actually offers. */
  shares(localMs: number, each: (plan: string, held: number, offered: number) => void): void {
    for (const { assignment } of this.#threadsWork.values()) {
      const nowMs = localMs + this.#offsetMs;
      const isRunning = nowMs >= assignment.startAtMs && nowMs < assignment.endAtMs;
      const width = isRunning ? stripeAt(assignment.segments, nowMs).width / CIRCLE : 0;
      if (width > 0) each(assignment.plan.name, width, this.#offered({ width, assignment }, localMs));
    }
    if (this.#work.size + this.#vusWork.size + this.#fixedWork.size === 0) return;
    for (const { assignment, width } of this.#fixedWork.values()) {
      if (width > 0) each(assignment.plan.name, width, this.#offered({ width, assignment }, localMs));
    }
    for (const work of this.#vusWork.values()) {
      const [assignment, width] = [work.assignment, work.widthAt(localMs + this.#offsetMs)];
      if (width > 0) each(assignment.plan.name, width, this.#offered({ width, assignment }, localMs));
    }
    for (const work of this.#work.values()) {
      if (localMs >= work.changesAtMs) this.#measure(work, localMs);
      if (work.width === 0) continue;
      each(work.assignment.plan.name, work.width, this.#offered(work, localMs));
    }
  }

  /** Returns a cumulative report for each active run. The last report of a run has `done` set. */
  reports(localMs: number): Snapshot[] {
    const nowMs = localMs + this.#offsetMs;
    const reports: Snapshot[] = [];
    for (const work of this.#work.values()) {
      const { assignment } = work;
      if (work.done || (nowMs < assignment.startAtMs && !work.hasEnded)) continue;
      if (work.arrivals === null) this.#estimate(work, localMs);
      const isWaiting = work.backlog.size > 0 || (work.arrivals?.peek()?.atMs ?? Infinity) < assignment.endAtMs;
      work.done = work.hasEnded || (nowMs >= Math.max(assignment.endAtMs, work.backlog.openUntilMs) && !isWaiting);
      work.sequence++;
      const { sequence, done, madeUp } = work;
      const [started, late] = [Math.round(work.started), Math.round(work.late)];
      const head = { run: assignment.run, member: this.#options.member, sequence, atMs: nowMs };
      reports.push(withRanges(this.#report({ ...head, done, started, late, madeUp }), work, done ? "done" : "busy"));
    }
    for (const [run, work] of this.#fixedWork) {
      const { started, left, state, reported } = work;
      if (nowMs < work.assignment.startAtMs || reported === "done" || (state === "idle" && reported === "idle"))
        continue;
      work.reported = state;
      const head = {
        run,
        member: this.#options.member,
        sequence: ++work.sequence,
        atMs: nowMs,
        done: state === "done",
      };
      const counts = { ...head, started, late: 0, stopped: left };
      // An idle engine records nothing more, which is why the core may leave its final report out.
      const last = this.recorded(run).at(-1);
      const isUnchanged = reported === "idle" && state === "done" && last?.requests === started;
      reports.push(withRanges(isUnchanged ? snapshotOf(counts, last) : this.#report(counts), work, state));
    }
    for (const [run, work] of this.#vusWork) {
      if (nowMs < work.assignment.startAtMs || work.isDoneReported) continue;
      work.isDoneReported = nowMs >= work.assignment.endAtMs;
      const head = { run, member: this.#options.member, sequence: ++work.sequence, atMs: nowMs };
      const counts = { started: work.started, late: 0, vuPoints: work.takePoints() };
      const report = this.#report({ ...head, ...counts, done: work.isDoneReported });
      const snapshot = work.ranges.tables[0]?.pool.kind === "numbers" ? withNumbersRead(report, work.highest) : report;
      reports.push(withRanges(snapshot, work, snapshot.done ? "done" : "busy"));
    }
    for (const [run, work] of this.#threadsWork) {
      if (nowMs < work.assignment.startAtMs || work.isDoneReported) continue;
      work.isDoneReported = nowMs >= work.assignment.endAtMs + THREAD_TICK_MS && work.isIdle;
      const head = { run, member: this.#options.member, sequence: ++work.sequence, atMs: nowMs };
      const snapshot = this.#report({ ...head, started: work.started, late: work.dropped, done: work.isDoneReported });
      reports.push(withRanges(snapshot, work, snapshot.done ? "done" : "busy"));
    }
    return reports;
  }

  /** Returns what each report on a run held, oldest first. The checks may read this even after the process has ended. */
  recorded(run: string): readonly Recorded[] {
    return this.#recorded.get(run) ?? [];
  }

  #report(counts: Counts): Snapshot {
    const { run, sequence, atMs, started } = counts;
    const recorded = recordedBy(this.#options.index, this.#options.users, sequence, atMs, started);
    if (!this.#recorded.has(run)) this.#recorded.set(run, []);
    this.#recorded.get(run)!.push(recorded);
    return snapshotOf(counts, recorded);
  }

  /** Accepts an assignment of constant or ramping VUs. Returns null if the assignment has another kind of executor. */
  #assignVus(assignment: Assignment, localMs: number): VusWork | null {
    const { executor } = assignment.plan.scenarios[0]!;
    if (!hasVuTime(executor)) return null;
    const work = this.#vusWork.get(assignment.run) ?? new VusWork(assignment, executor, localMs + this.#offsetMs);
    this.#vusWork.set(assignment.run, work);
    this.#takeClosed(work, localMs);
    work.assignment = assignment;
    return work;
  }

  /** Accepts an assignment of fixed iterations. Returns null if the assignment has another kind of executor. */
  #assignFixed(assignment: Assignment, localMs: number): FixedIterationsWork | null {
    const { executor } = assignment.plan.scenarios[0]!;
    if (!hasFixedIterations(executor)) return null;
    const known = this.#fixedWork.get(assignment.run);
    if (known !== undefined) this.#takeClosed(known, localMs);
    const work = known ?? new FixedIterationsWork(assignment, executor, localMs);
    this.#fixedWork.set(assignment.run, work);
    work.assign(assignment);
    return work;
  }

  /** Starts the due iterations of a closed-model run. */
  #takeClosed(work: FixedIterationsWork | VusWork, localMs: number, thawedMs = Number.NEGATIVE_INFINITY): void {
    const { clock, target } = this.#options;
    const lease = work.assignment.ignoresLease === true ? UNBOUNDED : this.#lease;
    work.take({ nowMs: localMs, offsetMs: this.#offsetMs, lease, thawedMs }, (k, atMs) => {
      target?.hit(work.assignment.run, k, EPOCH_MS + clock.virtual(atMs));
    });
  }

  #workOf(assignment: Assignment, nowMs: number): Work {
    const { startAtMs, segments } = assignment;
    const curve = curveUnder(assignment);
    const arrivals = this.#options.target === null ? null : new OwnArrivals(curve, startAtMs, segments, nowMs);
    const counts = {
      started: 0,
      late: 0,
      madeUp: 0,
      backlog: new LateBacklog(scheduleOf(assignment)),
      ranges: new RunRanges(assignment.plan, 1),
      backlogAtMs: nowMs,
      countedMs: Math.max(nowMs, startAtMs),
      sequence: 0,
      done: false,
      hasEnded: false,
    };
    return { assignment, curve, arrivals, ...counts, width: 0, changesAtMs: Number.NEGATIVE_INFINITY };
  }

  /** Estimates the counts by assuming that the current share and lease have applied since the last report. */
  #estimate(work: Work, localMs: number): void {
    const { curve, assignment, countedMs } = work;
    if (localMs >= work.changesAtMs) this.#measure(work, localMs);
    const untilMs = Math.max(countedMs, Math.min(localMs + this.#offsetMs, assignment.endAtMs));
    const due =
      curve.firstAtOrAfter(untilMs - assignment.startAtMs) - curve.firstAtOrAfter(countedMs - assignment.startAtMs);
    const offered = this.#offered(work, localMs);
    work.countedMs = untilMs;
    work.started += due * offered;
    // Without a lease the arrivals belong to another agent, so they do not count as late here.
    if (offered > 0) work.late += due * (work.width - offered);
  }

  /** Returns the fraction of the swarm's rate that this engine offers at `localMs`. */
  #offered({ width, assignment }: Pick<Work, "width" | "assignment">, localMs: number): number {
    const isAllowed = localMs <= this.#lease.untilMs || assignment.ignoresLease === true;
    return isAllowed ? Math.min(width, this.#ceiling) : 0;
  }

  /**
   * Sends the due arrivals of one run. Each is sent at its due time, or at `thawedMs` if the threads were frozen until
   * then.
   */
  #take(work: Work, localMs: number, thawedMs = Number.NEGATIVE_INFINITY): void {
    const { arrivals, assignment, backlog } = work;
    const nowMs = localMs + this.#offsetMs;
    if (arrivals === null || nowMs < assignment.startAtMs || work.hasEnded) return;
    const leaseMs = assignment.ignoresLease === true ? Number.POSITIVE_INFINITY : this.#lease.untilMs + this.#offsetMs;
    const fromMs = thawedMs + this.#offsetMs;
    if (backlog.size > 0 && fromMs > work.backlogAtMs) backlog.onDelay(fromMs, fromMs - work.backlogAtMs);
    work.backlogAtMs = Math.max(work.backlogAtMs, fromMs);
    for (;;) {
      const arrival = arrivals.peek();
      if (arrival === null || arrival.atMs >= assignment.endAtMs || arrival.atMs > nowMs) break;
      if (arrival.atMs > leaseMs && awaitsRenewal(this.#lease, localMs)) break;
      if (arrival.atMs > fromMs) this.#makeUp(work, arrival.atMs, leaseMs);
      arrivals.advance();
      // An arrival that is due long after the lease has ended may belong to another agent.
      if (arrival.atMs > leaseMs) continue;
      const sentMs = Math.max(arrival.atMs, fromMs);
      if (!this.#hasCapacity(work)) work.late++;
      else if (sentMs <= leaseMs && !backlog.isLate(arrival.atMs, sentMs)) {
        backlog.onDelay(sentMs, sentMs - arrival.atMs);
        this.#send(work, backlog.exchange(arrival.k, arrival.atMs) ?? arrival, sentMs);
      } else if (!backlog.add(arrival, sentMs)) work.late++;
    }
    this.#makeUp(work, nowMs, leaseMs);
  }

  /** Follows the backlog of late arrivals up to `untilMs`. Both times are swarm times. */
  #makeUp(work: Work, untilMs: number, leaseMs: number): void {
    const { backlog } = work;
    for (let atMs = work.backlogAtMs; backlog.size > 0;) {
      atMs = Math.max(atMs, backlog.nextAtMs(atMs));
      if (atMs > leaseMs) atMs = Math.max(atMs, backlog.deadlineMs);
      if (atMs > untilMs) break;
      if (backlog.isClosed(atMs)) {
        const { k } = backlog.shift();
        if (backlog.mayMove(atMs)) work.ranges.releaseLate(rangeOfArrival(work.assignment.plan, { scenario: 0, k }));
        else work.late++;
      } else if (backlog.claimSlot(atMs)) {
        work.madeUp++;
        this.#send(work, backlog.shift(), atMs);
      }
    }
    work.backlogAtMs = Math.max(work.backlogAtMs, untilMs);
  }

  #send(work: Work, { k }: Arrival, swarmMs: number): void {
    const { clock, target } = this.#options;
    work.started++;
    target?.hit(work.assignment.run, k, EPOCH_MS + clock.virtual(swarmMs - this.#offsetMs));
  }

  #hasCapacity({ width }: Work): boolean {
    this.#credit += width <= this.#ceiling ? 1 : this.#ceiling / width;
    if (this.#credit < 1) return false;
    this.#credit -= 1;
    return true;
  }

  #measure(work: Work, localMs: number): void {
    const { startAtMs, endAtMs, segments } = work.assignment;
    const nowMs = localMs + this.#offsetMs;
    work.width = 0;
    let changesMs = Number.POSITIVE_INFINITY;
    if (work.hasEnded) changesMs = Number.POSITIVE_INFINITY;
    else if (nowMs < startAtMs) changesMs = startAtMs;
    else if (nowMs < endAtMs) {
      changesMs = endAtMs;
      for (const [index, { fromMs, stripe }] of segments.entries()) {
        if (index > 0 && fromMs > nowMs) {
          changesMs = Math.min(changesMs, fromMs);
          break;
        }
        work.width = stripe.width / CIRCLE;
      }
    }
    work.changesAtMs = changesMs - this.#offsetMs;
  }
}

function curveUnder({ plan, factors }: Assignment): RateCurve {
  const { executor } = withRates(plan, factors).scenarios[0]!;
  if (!("curve" in executor)) throw new Error("the simulator runs arrival rates only");
  return curveOf(executor);
}

function scheduleOf(assignment: Assignment): BacklogSchedule {
  const { plan, factors = [], segments, startAtMs, endAtMs, graceMs, ranges } = assignment;
  const { executor, gracefulStopMs } = plan.scenarios[0]!;
  if (!("curve" in executor)) throw new Error("the simulator runs arrival rates only");
  const endMs = Math.min(endAtMs, startAtMs + curveOf(executor).durationMs);
  const hardEndMs = endMs + Math.min(gracefulStopMs, graceMs ?? gracefulStopMs);
  return { executor, factors, segments, startMs: startAtMs, endMs, hardEndMs, gracefulStopMs, late: ranges?.late };
}

function withRanges(
  snapshot: Snapshot,
  work: FixedIterationsWork | VusWork | ThreadsWork | Work,
  state: "busy" | "idle" | "done",
): Snapshot {
  return { ...snapshot, ...(work.assignment.ranges && { ranges: work.ranges.report(state) }) };
}

/** A simulated script reads the number of each iteration. */
function withNumbersRead(snapshot: Snapshot, highest: number): Snapshot {
  const { totals } = snapshot;
  const value = { type: "gauge", value: highest, atMs: 0, min: 0, max: highest } as const;
  const read = { metric: NUMBERS_READ, tags: [{ name: "scenario", value: "hits", isReserved: true }], value };
  return { ...snapshot, totals: { ...totals, series: mergeSeries(totals.series ?? [], [read]) } };
}
