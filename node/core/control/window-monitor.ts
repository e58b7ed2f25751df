// Aborts a run whose latest results cross a threshold with a `window`. Every member keeps its own results of that time, and
// the run's monitors ask for them with each check (abort-monitor.ts).

import { PER_SECOND } from "../../metrics/series/per-second.ts";
import type { Series } from "../../metrics/series/series.ts";
import { hasWindows } from "../../plan/syntax/thresholds.ts";
import { merge } from "../aggregation/merge-reports.ts";
import { crossingOf } from "../aggregation/window.ts";
import { ABORT_WINDOW, LONG_AGO, NEVER } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Problem } from "../phases/own-problems.ts";
import type { RunId, RunRecord } from "../records.ts";
import type { Gather } from "../results/coordinator.ts";
import type { Results } from "../results/results.ts";
import { amended, isActive, startMsOf } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { pausedUntilMs } from "../runs/scale-factors.ts";
import { isWithin } from "../view/bitset.ts";
import { WindowHistory } from "./window-history.ts";

export interface Deps {
  readonly runs: Runs;
  readonly membership: Membership;
  readonly results: Results;
}

export class WindowMonitor {
  readonly #deps: Deps;
  readonly #histories = new Map<RunId, WindowHistory>();
  readonly #asked = new Map<RunId, Gather>();
  #resplitAtMs = LONG_AGO;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Called after each of this agent's own reports. */
  noteReport({ spec: { id, plan }, control }: RunRecord, problems: readonly Problem[], nowMs: number): void {
    const snapshot = hasWindows(plan) ? this.#deps.results.latestOwn(id) : null;
    if (snapshot === null) return;
    // With `onMinority: hold`, an agent without a lease goes on as usual.
    const absences = problems.filter(
      ({ metric, fromMs, untilMs }) =>
        untilMs - fromMs >= ABORT_WINDOW.minAbsenceMs &&
        untilMs > (control.startAtMs ?? NEVER) &&
        (metric === PER_SECOND.paused || (metric === PER_SECOND.noLease && plan.onMinority !== "hold")),
    );
    const sinceMs = Math.max(control.startAtMs ?? nowMs, nowMs - ABORT_WINDOW.maxReportAgeMs);
    const history = this.#histories.getOrInsertComputed(id, () => new WindowHistory(plan, sinceMs));
    history.add(snapshot, Math.max(LONG_AGO, ...absences.map(({ untilMs }) => untilMs)), nowMs);
  }

  noteResplit(nowMs: number): void {
    this.#resplitAtMs = nowMs;
  }

  answer(run: RunId, nowMs: number): readonly Series[] {
    const record = this.#deps.runs.get(run);
    const changedAtMs = Math.max(this.#resplitAtMs, record === undefined ? LONG_AGO : pausedUntilMs(record, nowMs));
    return this.#histories.get(run)?.series(changedAtMs, nowMs) ?? [];
  }

  ask({ spec: { id, plan } }: RunRecord, nowMs: number): void {
    if (hasWindows(plan))
      this.#asked.set(id, this.#deps.results.poll(id, { kind: "window", atMs: Math.floor(nowMs) }, nowMs));
  }

  /** Returns the runs that the responses so far abort. A silent member is not waited for, as the others show the same. */
  turn(nowMs: number): RunRecord[] {
    return [...this.#asked].flatMap(([id, gather]) => {
      if (!haveAllResponded(gather) && nowMs < gather.askedAtMs + ABORT_WINDOW.maxWaitMs) return [];
      const run = this.#deps.runs.get(id)!;
      if (run.spec.plan.onMinority !== "hold" && !this.#deps.results.hasQuorum(gather)) return [];
      this.#asked.delete(id);
      return (isActive(run, nowMs) && this.#abortedBy(run, gather, nowMs)) || [];
    });
  }

  nextMs(nowMs: number): number {
    const timesMs = this.#asked.values().map(({ askedAtMs }) => askedAtMs + ABORT_WINDOW.maxWaitMs);
    return Math.min(NEVER, ...timesMs.filter((atMs) => atMs > nowMs));
  }

  forget(run: RunId): void {
    this.#histories.delete(run);
    this.#asked.delete(run);
  }

  #abortedBy(run: RunRecord, gather: Gather, nowMs: number): RunRecord | null {
    const { id, plan } = run.spec;
    const { collected, view } = gather.pendingQuery;
    const { self, agreement } = this.#deps.membership;
    collected.settle();
    const series = [...(collected.totals.series ?? []), ...this.answer(id, nowMs)];
    const isWhole = view.ids.every((member) => !agreement.isExcluded(member)) && haveAllResponded(gather);
    const own = this.#deps.results.latestOwn(id);
    const { readings } = merge(plan, own === null ? [] : [own]);
    const measuredMs = nowMs - startMsOf(run) - (plan.warmUpMs ?? 0);
    for (const [index, threshold] of plan.thresholds.entries()) {
      const { windowMs, delayAbortEvalMs } = threshold;
      if (windowMs === undefined || measuredMs < delayAbortEvalMs) continue;
      const isFull = isWhole && measuredMs >= windowMs + ABORT_WINDOW.maxReportAgeMs;
      const crossing = crossingOf(plan, index, series, isFull, readings);
      if (crossing === null) continue;
      const stop = { stopAtMs: nowMs, stopReason: "aborted", interruptedAtMs: nowMs } as const;
      return amended(run, { ...stop, crossing }, self);
    }
    return null;
  }
}

function haveAllResponded({ wanted, pendingQuery }: Gather): boolean {
  return isWithin(wanted, pendingQuery.collected.heard);
}
