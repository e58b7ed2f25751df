// Simulates the constant-vus and ramping-vus executors, in which each VU starts an iteration every 100 ms.

import { intervalMs } from "../../node/metrics/results.ts";
import { NumberBatches, type Taken } from "../../node/plan/number-batches.ts";
import { durationMs } from "../../node/plan/schedule/duration.ts";
import { ownedShareAt } from "../../node/plan/schedule/lease.ts";
import type { RangeOrders } from "../../node/plan/schedule/pools.ts";
import { LIMITED, NONE_LEFT } from "../../node/plan/schedule/range-table.ts";
import type { RunRanges } from "../../node/plan/schedule/run-ranges.ts";
import { type Assignment, stripeAt } from "../../node/plan/schedule/schedule.ts";
import { spareNumber } from "../../node/plan/schedule/spare-numbers.ts";
import { CIRCLE, ownedBelow, owns } from "../../node/plan/schedule/stripe.ts";
import { type VusExecutor, vuPeriods, vusAt } from "../../node/plan/schedule/vu-time.ts";
import type { Moment } from "./fixed-iterations.ts";
import type { VuPoint } from "./snapshot.ts";

export const VU_ITERATION_MS = 100;
/** A VU of a script waits this long for a number, as in node/engine/executors/script-numbers.ts. */
const NUMBER_WAIT_MS = 2000;
/** A child process fetches this many rows at a time. */
const BATCH = 4;

/** Returns the highest number of VUs that an executor plans. */
function maxVusOf(executor: VusExecutor): number {
  if (executor.kind === "constant-vus") return executor.vus;
  return Math.max(executor.startVUs, ...executor.stages.map(({ target }) => target));
}

/** Returns how many iterations the VUs of an executor start in `forMs` if none is missed. */
export function plannedIterations(executor: VusExecutor, forMs: number): number {
  const maxVus = maxVusOf(executor);
  let count = 0;
  for (let k = 0; slotMs(k, maxVus) < forMs; k++) if (k % maxVus < vusAt(executor, slotMs(k, maxVus))) count++;
  return count;
}

/** The VUs take turns, so that the load is even. Slot k belongs to VU k mod `maxVus`, and begins at the returned time. */
function slotMs(k: number, maxVus: number): number {
  return (k * VU_ITERATION_MS) / maxVus;
}

/**
 * One agent's part of a run with VUs. As in a real engine, the iterations and the reported VU time are derived
 * separately, so the target's count is an independent check of the summary.
 */
export class VusWork {
  /** This has a table of iteration numbers if the VUs run a script. */
  readonly ranges: Pick<RunRanges, "tables" | "apply" | "report">;
  readonly #batches: NumberBatches;
  readonly #fetched: Taken[] = [];
  #emptySinceMs = Number.POSITIVE_INFINITY;
  readonly #executor: VusExecutor;
  readonly #maxVus: number;
  readonly #widthMs: number;
  /** These are the counts of the intervals that have changed since the last report, and of the current one. */
  readonly #points = new Map<number, VuPoint>();
  #slot = 0;
  #lacksRows = false;
  /** The work has been simulated up to this many milliseconds after the start of the run. */
  #doneMs: number;
  assignment: Assignment;
  /** `sequence` counts the reports made, and `isDoneReported` is true once the final report has been made. */
  sequence = 0;
  isDoneReported = false;
  started = 0;
  /** The highest number that an iteration has got. */
  highest = 0;

  /** `nowMs` is the swarm time at which this agent learned of the run. */
  constructor(assignment: Assignment, executor: VusExecutor, nowMs: number) {
    this.assignment = assignment;
    const { ranges } = (this.#batches = new NumberBatches(assignment.plan));
    this.ranges = {
      tables: ranges.tables,
      apply: (orders) => this.#apply(orders),
      report: (state) => ranges.report(state),
    };
    this.#executor = executor;
    this.#maxVus = maxVusOf(executor);
    this.#widthMs = intervalMs(durationMs(assignment.plan));
    this.#doneMs = Math.max(0, nowMs - assignment.startAtMs);
  }

  /** Returns the fraction of the circle that this agent owns at a swarm time, or 0 outside the run or without rows. */
  widthAt(nowMs: number): number {
    const { startAtMs, endAtMs, segments } = this.assignment;
    return this.#lacksRows || nowMs < startAtMs || nowMs >= endAtMs ? 0 : stripeAt(segments, nowMs).width / CIRCLE;
  }

  /** Runs the VUs up to now, and calls `hit` with the number and the local time of each iteration. */
  take({ nowMs, offsetMs, lease, thawedMs }: Moment, hit: (k: number, atMs: number) => void): void {
    const { startAtMs, endAtMs, segments } = this.assignment;
    const sinceStartMs = (localMs: number): number => localMs + offsetMs - startAtMs;
    const untilMs = Math.min(sinceStartMs(nowMs), endAtMs - startAtMs);
    if (untilMs <= this.#doneMs) return;
    const [table] = this.ranges.tables;
    if (table !== undefined && lease.untilMs >= startAtMs - offsetMs)
      table.deal(0, ownedShareAt(lease, startAtMs - offsetMs) ? stripeAt(segments, startAtMs) : { low: 0, width: 0 });
    // VUs run neither without a lease nor while their thread is frozen.
    const fromMs = Math.max(this.#doneMs, sinceStartMs(thawedMs));
    const toMs = Math.min(untilMs, sinceStartMs(lease.untilMs));
    for (; slotMs(this.#slot, this.#maxVus) < untilMs; this.#slot++) {
      const [atMs, vu] = [slotMs(this.#slot, this.#maxVus), this.#slot % this.#maxVus];
      if (atMs < fromMs || atMs >= toMs || vu >= vusAt(this.#executor, atMs)) continue;
      if (!owns(stripeAt(segments, startAtMs + atMs), vu)) continue;
      const number = table?.pool.kind === "sequence" ? this.#nextRow() : (table?.take() ?? this.#slot);
      if (number < 0) table!.askForMore();
      this.#emptySinceMs = number === NONE_LEFT ? Math.min(this.#emptySinceMs, atMs) : Number.POSITIVE_INFINITY;
      if (number < 0 && atMs < this.#emptySinceMs + NUMBER_WAIT_MS) continue;
      this.started++;
      this.#pointOf(Math.floor(atMs / this.#widthMs)).started++;
      const k = number < 0 ? spareNumber(this.#slot) : number;
      this.highest = Math.max(this.highest, k);
      hit(k, startAtMs + atMs - offsetMs);
    }
    this.#countVuTime(fromMs, toMs);
    this.#doneMs = untilMs;
  }

  /** As in node/engine/child/child-ranges.ts, a child process returns its unused rows before any range moves. */
  #apply(orders: RangeOrders): boolean {
    if (this.#batches.newOrders(orders).some(({ release }) => release.length > 0))
      this.#batches.giveBack(this.#fetched.splice(0));
    return this.#batches.apply(orders, []);
  }

  /** A VU waits for a row for as long as it takes, because there are no spare ones. */
  #nextRow(): number {
    if (this.#fetched.length === 0) this.#fetched.push(...this.#batches.take({ pools: [0], vu: null, count: BATCH }));
    this.#lacksRows = this.#fetched.length === 0;
    return this.#fetched.shift()?.[1] ?? LIMITED;
  }

  /** Returns the points for the next report. */
  takePoints(): VuPoint[] {
    const points = [...this.#points.values()].map((point) => ({ ...point, vuMs: Math.ceil(point.vuMs) }));
    for (const { index } of points) if (index < Math.floor(this.#doneMs / this.#widthMs)) this.#points.delete(index);
    return points;
  }

  #countVuTime(fromMs: number, toMs: number): void {
    const { plan, startAtMs, segments } = this.assignment;
    for (const period of vuPeriods(plan.scenarios[0]!, [], this.#widthMs, fromMs, toMs)) {
      for (let atMs = startAtMs + period.fromMs; atMs < startAtMs + period.toMs;) {
        const changeMs = segments.find((one) => one.fromMs > atMs)?.fromMs ?? Number.POSITIVE_INFINITY;
        const endMs = Math.min(startAtMs + period.toMs, changeMs);
        this.#pointOf(period.interval).vuMs += ownedBelow(stripeAt(segments, atMs), period.vus) * (endMs - atMs);
        atMs = endMs;
      }
    }
  }

  #pointOf(index: number): VuPoint {
    const point = this.#points.get(index) ?? { index, started: 0, vuMs: 0 };
    this.#points.set(index, point);
    return point;
  }
}
