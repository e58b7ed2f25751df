// Tracks an agent's fraction of one run. In a large swarm, the agent's reports are estimated from it.

import { emptyTotals } from "../../node/metrics/merge.ts";
import type { Snapshot } from "../../node/metrics/results.ts";
import { curveOf, type RateCurve } from "../../node/plan/schedule/curve.ts";
import type { WithRanges } from "../../node/plan/schedule/pools.ts";
import { RunRanges } from "../../node/plan/schedule/run-ranges.ts";
import { withRates } from "../../node/plan/schedule/scaling.ts";
import { type Assignment, stripeAt } from "../../node/plan/schedule/schedule.ts";
import { CIRCLE } from "../../node/plan/schedule/stripe.ts";
import type { RunState } from "./threads.ts";

export class Share {
  assignment: Assignment;
  /** True if the latest report said that the engine has run out of iterations. */
  isIdle = false;
  #ranges: RunRanges | undefined;
  #sequence = 0;
  /** `#started` and `#late` have been estimated up to the swarm time `#countedMs`. */
  #started = 0;
  #late = 0;
  #countedMs: number;
  /** True once the run's end has passed. No more load is offered then, even if swarm time steps back. */
  #hasEnded = false;

  constructor(assignment: Assignment, nowMs: number) {
    this.assignment = assignment;
    this.#countedMs = nowMs;
  }

  assign(assignment: Assignment, nowMs: number): void {
    this.assignment = assignment;
    this.#hasEnded &&= nowMs >= assignment.endAtMs;
  }

  /** With fixed iterations, this is the fraction of the VUs that have work here. */
  widthAt(nowMs: number, state?: RunState): number {
    const { plan, startAtMs, endAtMs, segments } = this.assignment;
    this.#hasEnded ||= nowMs >= endAtMs;
    if (nowMs < startAtMs || this.#hasEnded || state?.lacksRows === true) return 0;
    const table = state?.table;
    if (table?.pool.kind !== "iterations") return stripeAt(segments, nowMs).width / CIRCLE;
    const isShared = plan.scenarios[0]!.executor.kind === "shared-iterations" && table.hasAny();
    return table.vus().filter((vu) => isShared || table.left(vu) > 0).length / table.pool.vus;
  }

  rateAt(nowMs: number): number {
    return this.#curve()?.rateAt(nowMs - this.assignment.startAtMs) ?? 0;
  }

  /** Assumes that the present share, and the `limit` on it, have applied since the last report. */
  estimate(member: string, atMs: number, limit: number): (Snapshot & WithRanges) | null {
    const { run, plan, startAtMs, endAtMs, ranges } = this.assignment;
    const width = this.widthAt(atMs);
    const done = this.#hasEnded;
    if (atMs < startAtMs && !done) return null;
    const curve = this.#curve();
    const dueBy = (swarmMs: number): number => curve?.firstAtOrAfter(Math.max(0, swarmMs - startAtMs)) ?? 0;
    const untilMs = Math.max(this.#countedMs, Math.min(atMs, endAtMs));
    const due = dueBy(untilMs) - dueBy(this.#countedMs);
    this.#countedMs = untilMs;
    this.#started += due * Math.min(width, limit);
    // Without a lease the arrivals belong to another agent, so they do not count as late here.
    if (limit > 0) this.#late += due * Math.max(0, width - limit);
    const [started, late] = [Math.round(this.#started), Math.round(this.#late)];
    const counts = { scheduled: started + late, started, completed: started, dropped: late === 0 ? [] : [late] };
    const totals = { scenarios: [{ ...emptyTotals(1).scenarios[0]!, ...counts }] };
    const snapshot = { run, member, sequence: ++this.#sequence, atMs, done, totals, points: [] };
    if (ranges === undefined) return snapshot;
    this.#ranges ??= new RunRanges(plan, 1);
    this.#ranges.apply(ranges);
    return { ...snapshot, ranges: this.#ranges.report(done ? "done" : "busy") };
  }

  #curve(): RateCurve | null {
    const { executor } = withRates(this.assignment.plan, this.assignment.factors).scenarios[0]!;
    return "curve" in executor ? curveOf(executor) : null;
  }
}
