// Simulates an agent's load threads with VUs whose iterations take time. They hand over VUs and pass arrivals with the
// code of the real threads.

import type { BacklogSchedule } from "../../node/plan/schedule/late-backlog.ts";
import { arrivalOfRange, rangeOfArrival } from "../../node/plan/schedule/late-pools.ts";
import { AgentMoves, type Holds } from "../../node/plan/schedule/moving-vus.ts";
import { RunRanges } from "../../node/plan/schedule/run-ranges.ts";
import {
  type Assignment,
  LAST_REQUEST_LEAD_MS,
  mergeSegments,
  type Segment,
  stripeAt,
} from "../../node/plan/schedule/schedule.ts";
import { cut, isSpread, owns, type Stripe } from "../../node/plan/schedule/stripe.ts";
import { plannedVus } from "../../node/plan/schedule/vu-ids.ts";
import { LAST_PASS_MS, type Pass, type Passed, Passing, type VuEvent } from "../../node/plan/schedule/vu-passing.ts";
import { ownsVu, type Turns, turnsOf } from "../../node/plan/schedule/vu-turns.ts";
import { Thread, type ThreadHost, type Threading } from "./thread.ts";

/** The threads run at this interval, and handle what has fallen due since. */
export const THREAD_TICK_MS = 10;

/** What the target sees of the threads. All times are swarm times. */
export type Sink = Pick<ThreadHost, "start" | "run">;

export class ThreadsWork {
  readonly ranges: RunRanges;
  /** The events that the core has yet to get. */
  readonly events: VuEvent[] = [];
  readonly #threading: Threading;
  readonly #turns: Turns;
  readonly #moves: AgentMoves;
  readonly #threads: readonly Thread[];
  readonly #passings = new WeakMap<Stripe, Passing>();
  #turnMs: number;
  assignment: Assignment;
  started = 0;
  dropped = 0;
  sequence = 0;
  isDoneReported = false;

  constructor(assignment: Assignment, threading: Threading, sink: Sink, nowMs: number) {
    const { plan, startAtMs } = assignment;
    const { executor } = plan.scenarios[0]!;
    const turns = turnsOf(plan, 0) ?? { vus: plannedVus(executor), groups: plannedVus(executor) };
    this.assignment = assignment;
    this.ranges = new RunRanges(plan, 1);
    this.#threading = threading;
    this.#turns = turns;
    this.#turnMs = nowMs;
    this.#moves = new AgentMoves(startAtMs, threading.threads);
    const host: ThreadHost = {
      threading,
      turns,
      preAllocatedVUs: "curve" in executor ? executor.preAllocatedVUs! : turns.vus,
      run: sink.run,
      start: (k, atMs) => {
        this.started++;
        sink.start(k, atMs);
      },
      overflow: (thread, { k }, atMs) => this.#place(thread, { k, passes: 0, busyVus: 0 }, atMs),
      release: (k, mayMove) => {
        const stripe = stripeAt(this.assignment.segments, this.#turnMs);
        if (mayMove) this.ranges.releaseLate(rangeOfArrival(plan, { scenario: 0, k }, stripe));
        else this.dropped++;
      },
    };
    this.#threads = this.#shares().map((segments) => new Thread(host, startAtMs, this.#scheduleOf(segments), nowMs));
    this.assign(assignment);
    for (const index of this.#threads.keys()) this.#moves.begin(index, nowMs);
  }

  get isIdle(): boolean {
    return this.#threads.every(({ busy, late }) => busy.size + (late?.size ?? 0) === 0);
  }

  assign(assignment: Assignment): void {
    this.assignment = assignment;
    const shares = this.#shares();
    this.#moves.follow(assignment.segments, shares, assignment.waits);
    this.#threads.forEach((thread, index) => {
      thread.segments = mergeSegments(thread.segments, shares[index]!);
      thread.moves.follow(shares[index]!, this.#moves.waitsOf(index));
      thread.arrivals?.retarget(shares[index]!);
      thread.late?.retarget(this.#scheduleOf(shares[index]!)!);
      thread.numbers.recheck();
    });
    if (assignment.ranges === undefined || this.isDoneReported) return;
    this.ranges.apply(assignment.ranges);
    for (const range of this.ranges.takeLate()) {
      const { k } = arrivalOfRange(assignment.plan, range);
      if (!this.#threadOf(range.vu).late!.adopt(k, this.#turnMs).isKept) this.dropped++;
    }
  }

  /** Runs the threads up to `nowMs`. Returns what the agent holds, if that has changed. */
  turn(nowMs: number, isLeased: boolean): Holds | null {
    // The threads could send nothing while they were frozen or had no lease.
    const hasRun = isLeased && nowMs - this.#turnMs < 2 * THREAD_TICK_MS;
    this.#turnMs = nowMs;
    let hasNews = false;
    for (const [index, thread] of this.#threads.entries()) {
      const { moves, busy } = thread;
      for (const iteration of hasRun ? [] : busy.values()) iteration.seenMs = nowMs;
      if (!hasRun) thread.arrivals?.skipUntil(nowMs);
      if (isLeased) this.#start(thread, nowMs);
      const { plan, endAtMs, graceMs = plan.scenarios[0]!.gracefulStopMs, interruptAtMs = Infinity } = this.assignment;
      const hardEndMs = Math.min(endAtMs + graceMs, interruptAtMs - LAST_REQUEST_LEAD_MS);
      thread.end(Math.min(nowMs, hardEndMs), () => nowMs >= hardEndMs);
      const holds =
        nowMs < moves.nextAtMs ? null : moves.report(nowMs, (stripe) => [this.#held(thread, stripe, nowMs)]);
      if (holds !== null) this.#moves.take(index, holds);
      hasNews ||= holds !== null;
    }
    for (const [index, { moves, numbers }] of hasNews ? this.#threads.entries() : []) {
      moves.follow([], this.#moves.waitsOf(index));
      numbers.recheck();
    }
    return this.#moves.report();
  }

  /** Takes arrivals from another agent. Call `turn` first, so that this agent's own arrivals have started. */
  takePass({ place, arrivals }: Pass, isLeased: boolean): void {
    const thread = this.#threadOf(place);
    for (const arrival of arrivals) {
      const dueMs = thread.late!.dueMsOf(arrival.k, this.#turnMs);
      if (isLeased && thread.late!.isInTime(dueMs, this.#turnMs)) this.#place(thread, arrival, this.#turnMs);
      else this.dropped++;
    }
  }

  /** Starts an arrival on any thread of this agent, or else passes it to the next agent, or else drops it. */
  #place({ stripe }: Thread, arrival: Passed, nowMs: number): void {
    const { run, endAtMs } = this.assignment;
    const free = this.#threads.find((thread) => thread.hasFreeVu(nowMs));
    if (free !== undefined) return void free.begin(arrival.k, nowMs);
    const passing = this.#passings.getOrInsertComputed(stripe, () => new Passing(stripe, this.#turns));
    const onward = nowMs < endAtMs - LAST_PASS_MS ? passing.onward(arrival, nowMs) : null;
    if (onward === null) this.dropped++;
    else this.events.push({ kind: "pass", pass: { run, scenario: 0, place: passing.nextPlace, arrivals: [onward] } });
  }

  #threadOf(place: number): Thread {
    const owner = this.#threads.find(({ segments }) => owns(stripeAt(segments, this.#turnMs), place));
    return owner ?? this.#threads[0]!;
  }

  #held(thread: Thread, stripe: Stripe, nowMs: number): number[] {
    if (thread.moves.isRemoved) thread.end(nowMs, (vu) => !ownsVu(stripe, vu, this.#turns));
    return thread.numbers.heldOutside(stripe, [...thread.busy.keys()]);
  }

  #start(thread: Thread, nowMs: number): void {
    const { run, startAtMs, endAtMs } = this.assignment;
    if (nowMs < startAtMs) return;
    if (thread.arrivals !== null) thread.startDue(nowMs, endAtMs);
    if (nowMs < endAtMs) thread.follow(nowMs);
    if (thread.arrivals !== null) thread.makeUp(nowMs);
    else if (nowMs < endAtMs) while (thread.hasFreeVu(nowMs)) thread.begin(null, nowMs);
    if (this.#turns.spread === undefined || isSpread(thread.stripe)) return;
    if (thread.overload.check(nowMs, () => thread.busyMs(nowMs))) this.events.push({ kind: "overloaded", run });
  }

  #scheduleOf(segments: readonly Segment[]): BacklogSchedule | null {
    const { plan, startAtMs, endAtMs, graceMs = Number.POSITIVE_INFINITY, ranges } = this.assignment;
    const { executor, gracefulStopMs } = plan.scenarios[0]!;
    if (!("curve" in executor)) return null;
    const span = { startMs: startAtMs, endMs: endAtMs, hardEndMs: endAtMs + Math.min(gracefulStopMs, graceMs) };
    return { executor, turns: this.#turns, factors: [], segments, ...span, gracefulStopMs, late: ranges?.late };
  }

  #shares(): Segment[][] {
    const weights = new Array<number>(this.#threading.threads).fill(1);
    const parts = this.assignment.segments.map(({ stripe }) => cut(weights, stripe));
    return weights.map((_, index) =>
      this.assignment.segments.map(({ fromMs, stripe }, i) => ({
        fromMs,
        stripe: { ...parts[i]![index]!, within: stripe },
      })),
    );
  }
}
