// Ends a run before its planned end: if an `abortOnFail` threshold fails or is blind, if its fixed iterations have completed,
// if a ceiling has dropped too much of it, or if the allow-list refuses all its requests. The first members in hash order are
// the run's monitors. Each checks every two seconds, and any one of them can end the run.

import { MAX_REFUSALS } from "../../metrics/results.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import type { Plan } from "../../plan/types.ts";
import { isAfterLoad } from "../aggregation/phases.ts";
import { ABORT_CHECK_EVERY_MS, ABORT_MONITORS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Abort, RunId, RunRecord } from "../records.ts";
import { amended, endAtMs, hasEnded, isActive, isDraining, startMsOf } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";
import type { Summary } from "../summary-type.ts";
import { firstInHashOrder } from "../view/rings.ts";
import { abortForVus, mayLackVus } from "./ceilings.ts";

/** For this long after the end, no threshold aborts a run. With less, a run that ends as planned could count as aborted. */
const FINAL_REPORTS_MS = 1000;
/** A threshold must be found blind for this long. Nobody observes without a quorum, so the observer needs time to catch up. */
const CONFIRM_BLIND_MS = 4000;

export class AbortMonitor {
  readonly #runs: Runs;
  readonly #membership: Membership;
  /** For each run, the swarm time of this agent's next check. */
  readonly #nextCheckMs = new Map<RunId, number>();
  /** The runs that have sent a request, so that the allow-list cannot have refused them all. */
  readonly #sending = new Set<RunId>();
  readonly #blindSinceMs = new Map<RunId, number>();

  constructor(runs: Runs, membership: Membership) {
    this.#runs = runs;
    this.#membership = membership;
  }

  /**
   * Returns the runs whose results this agent must gather now. Every member keeps the schedule, so that a member that
   * becomes a monitor does not start late.
   */
  due(nowMs: number): RunRecord[] {
    const due: RunRecord[] = [];
    for (const run of this.#monitored(nowMs)) {
      const startAtMs = startMsOf(run);
      if (nowMs < this.#dueMs(run)) continue;
      // Refusals usually show at once, so a run that is checked only for them is checked ever more rarely.
      const pauseMs = mayEndEarly(run) ? 0 : (nowMs - startAtMs) / 2;
      this.#nextCheckMs.set(run.spec.id, nowMs + Math.max(ABORT_CHECK_EVERY_MS, pauseMs));
      if (this.isMonitor(run.spec.id)) due.push(run);
    }
    return due;
  }

  nextDueMs(nowMs: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const run of this.#monitored(nowMs)) {
      next = Math.min(next, this.#dueMs(run));
    }
    return next;
  }

  /**
   * Returns the run with a stop recorded if it has finished or an `abortOnFail` threshold fails. Otherwise returns
   * null.
   */
  verdict(run: RunRecord, summary: Summary, nowMs: number): RunRecord | null {
    const isAfterEnd = nowMs >= endAtMs(run);
    const isOver = hasEnded(summary.state) || isAfterLoad(summary);
    if (isAfterEnd && isOver) this.#nextCheckMs.set(run.spec.id, Number.POSITIVE_INFINITY);
    // Right after its end, a run without any iterations left is still waiting for the final reports.
    if (isAfterEnd && (isOver || !isDraining(run, nowMs) || nowMs < endAtMs(run) + FINAL_REPORTS_MS)) return null;
    const elapsedMs = nowMs - run.control.startAtMs!;
    const failed = run.spec.plan.thresholds.some(
      (threshold, index) =>
        threshold.abortOnFail &&
        threshold.windowMs === undefined &&
        threshold.level !== "warn" &&
        elapsedMs >= (run.spec.plan.warmUpMs ?? 0) + threshold.delayAbortEvalMs &&
        summary.thresholds[index]?.ok === false,
    );
    if (hasRequests(summary)) this.#sending.add(run.spec.id);
    const isFinished =
      summary.state === "finished" ||
      isAfterLoad(summary) ||
      (!isAfterEnd && isAllRefused(timedPlanOf(run), summary, elapsedMs));
    const { self } = this.#membership;
    // A finished run has nothing left to abort, even if a threshold fails.
    if (isFinished) return amended(run, { stopAtMs: nowMs, stopReason: "finished" }, self);
    const ofVus = abortForVus(summary, nowMs);
    if (ofVus !== null) return amended(run, ofVus, self);
    const abort = failed || isAfterEnd ? null : this.#blindAbort(run, summary, nowMs);
    if (!failed && abort === null) return null;
    return amended(
      run,
      { stopAtMs: nowMs, stopReason: "aborted", interruptedAtMs: nowMs, ...(abort && { abort }) },
      self,
    );
  }

  /** An `abortOnFail` threshold without readings can no longer protect the target, so the load must not go on. */
  #blindAbort(run: RunRecord, { thresholds }: Summary, nowMs: number): Abort | null {
    const { id, plan } = run.spec;
    const measuredMs = nowMs - startMsOf(run) - (plan.warmUpMs ?? 0);
    const blind = plan.thresholds.find(
      ({ abortOnFail, level, delayAbortEvalMs }, index) =>
        abortOnFail && level !== "warn" && measuredMs >= delayAbortEvalMs && thresholds[index]?.unseen !== undefined,
    );
    if (blind === undefined) this.#blindSinceMs.delete(id);
    if (blind === undefined || nowMs < this.#blindSinceMs.getOrInsert(id, nowMs) + CONFIRM_BLIND_MS) return null;
    return { cause: "blind", reason: `the threshold on ${blind.metric} has abortOnFail, but got no more readings` };
  }

  forget(run: RunId): void {
    this.#nextCheckMs.delete(run);
    this.#sending.delete(run);
    this.#blindSinceMs.delete(run);
  }

  #dueMs(run: RunRecord): number {
    return this.#nextCheckMs.get(run.spec.id) ?? startMsOf(run) + ABORT_CHECK_EVERY_MS;
  }

  #monitored(nowMs: number): RunRecord[] {
    return this.#runs.all().filter((run) => {
      const { plan } = run.spec;
      if (run.control.startAtMs === null || !this.#runs.isOurs(run)) return false;
      // As in k6, a threshold also aborts the iterations that outlast the planned end.
      if (!isActive(run, nowMs))
        return (plan.thresholds.some(({ abortOnFail }) => abortOnFail) || mayLackVus(run)) && isDraining(run, nowMs);
      return mayEndEarly(run) || (plan.hasCode && !this.#sending.has(run.spec.id));
    });
  }

  /** Returns whether this agent is one of the members that monitor the run. Agents that cannot read it are never chosen. */
  isMonitor(run: RunId): boolean {
    const record = this.#runs.get(run);
    if (record === undefined) return false;
    const ids = this.#membership.agreement.ableMembers(record).map(({ id }) => id);
    return firstInHashOrder(run, ids, ABORT_MONITORS).includes(this.#membership.self);
  }
}

function hasRequests({ requests, warmUp }: Summary): boolean {
  return requests.total + (warmUp?.requests ?? 0) > 0;
}

function mayEndEarly(run: RunRecord): boolean {
  const { thresholds, scenarios } = run.spec.plan;
  if (run.spec.plan.mayEndEarly || mayLackVus(run)) return true;
  return (
    thresholds.some(({ abortOnFail }) => abortOnFail) || scenarios.some(({ executor }) => hasFixedIterations(executor))
  );
}

/** Only code can have hosts that were not checked when it was published. A later scenario may have other hosts. */
function isAllRefused({ hasCode, scenarios }: Plan, summary: Summary, elapsedMs: number): boolean {
  const { refusals = [], iterations, agents } = summary;
  if (!hasCode || refusals.length === 0 || hasRequests(summary)) return false;
  if (scenarios.some(({ startTimeMs }) => elapsedMs < startTimeMs + ABORT_CHECK_EVERY_MS)) return false;
  // An agent that has refused nothing may be waiting for its first response.
  const refusing = new Set(refusals.map(({ agent }) => agent));
  return iterations.started === 0 || refusing.size >= Math.min(agents.reported, MAX_REFUSALS);
}
