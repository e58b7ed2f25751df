// Compares the VU time that a run planned with the VU time that its agents reported.

import { intervalMs, LAST_INTERVAL } from "../../metrics/results.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import { hasVuTime, vuPeriods } from "../../plan/schedule/vu-time.ts";
import { FOREVER_MS, isForever } from "../../plan/syntax/forever.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
import type { RunControl, RunRecord } from "../records.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";

/** A report may lack this much of the latest VU time, because child processes send their results in batches. */
const VU_TIME_LAG_MS = 500;
/** After an agent's removal, its VUs may belong for up to this long to a restarted agent that does not report yet. */
const MAX_TAKEOVER_MS = 10_000;

/** The planned and the lost VU time in VU-milliseconds, both indexed by the interval of the time series. */
export interface VuLedger {
  readonly plannedMs: readonly number[];
  readonly lostMs: readonly number[];
}

/**
 * Returns the planned and lost VU time in the first `elapsedMs` of a run, or null if no scenario tracks VU time. Only
 * the first `complete` intervals can show a loss, because reports on later intervals may still arrive.
 */
export function vuLedgerOf(
  run: RunRecord,
  merged: Merged,
  elapsedMs: number,
  complete: number,
  unreported: Summary["unreported"] = [],
): VuLedger | null {
  const { plan } = run.spec;
  if (!plan.scenarios.some(({ executor }) => hasVuTime(executor))) return null;
  const widthMs = intervalMs(maxDurationMs(plan));
  const plannedMs = plannedOf(run, widthMs, elapsedMs);
  if (plan.hasLiveVus) {
    merged.intervals.forEach(({ index, vuMs = 0, missedVuMs = 0 }) => {
      if (index < plannedMs.length) plannedMs[index] = vuMs + missedVuMs;
    });
    if (unreported.length > 0) estimateUnreported(plannedMs, unreported, widthMs, elapsedMs);
  }
  const lostMs = plannedMs.map((planned, index) => (index < complete ? Math.floor(planned) : 0));
  merged.intervals.forEach(({ index, vuMs = 0 }) => {
    if (index < lostMs.length) lostMs[index] = Math.max(0, lostMs[index]! - vuMs);
  });
  return { plannedMs, lostMs };
}

/** The planned time of the intervals that have passed. It takes many steps for a ramp, and changes only with `scaling`. */
const passed = new WeakMap<Plan, { readonly scaling: RunControl["scaling"]; readonly plannedMs: readonly number[] }>();

function plannedOf(run: RunRecord, widthMs: number, elapsedMs: number): number[] {
  const plan = timedPlanOf(run);
  const { scaling } = run.control;
  const factors = scaling?.factors ?? [];
  const whole = Math.min(LAST_INTERVAL, Math.floor(elapsedMs / widthMs));
  const known = passed.get(plan);
  const plannedMs = known !== undefined && known.scaling === scaling ? known.plannedMs.slice(0, whole) : [];
  const first = plannedMs.length;
  while (plannedMs.length < Math.min(LAST_INTERVAL + 1, Math.ceil(elapsedMs / widthMs))) plannedMs.push(0);
  for (const scenario of plan.scenarios) {
    // An endless run may be years old, so the constant load after `steadyMs` is summed at once, not per interval.
    const steadyMs = Math.min(elapsedMs, Math.max(LAST_INTERVAL * widthMs, steadyFromMs(scenario) + widthMs));
    for (const { interval, vus, fromMs, toMs } of vuPeriods(scenario, factors, widthMs, first * widthMs, steadyMs))
      plannedMs[Math.min(interval, LAST_INTERVAL)]! += vus * (toMs - fromMs);
    for (const { vus, fromMs, toMs } of vuPeriods(scenario, factors, FOREVER_MS, steadyMs, elapsedMs))
      plannedMs[LAST_INTERVAL]! += vus * (toMs - fromMs);
  }
  if (whole > first) passed.set(plan, { scaling, plannedMs: plannedMs.slice(0, whole) });
  return plannedMs;
}

/**
 * If only the agents know the planned VUs, those of a lost agent are in no report until others have taken them over. This
 * raises the planned time in each such period to the lower of its values just before and just after the period.
 */
function estimateUnreported(
  plannedMs: number[],
  unreported: NonNullable<Summary["unreported"]>,
  widthMs: number,
  elapsedMs: number,
): void {
  const isUnreported = plannedMs.map(() => false);
  for (const { afterSeconds, maxSeconds } of unreported) {
    const fromMs = Math.max(0, 1000 * afterSeconds - VU_TIME_LAG_MS);
    const removed = Math.ceil((1000 * (afterSeconds + maxSeconds)) / widthMs);
    // The period ends when the most VUs are reported again.
    const later = plannedMs.slice(removed, Math.min(LAST_INTERVAL, removed + 1 + Math.ceil(MAX_TAKEOVER_MS / widthMs)));
    isUnreported.fill(true, Math.floor(fromMs / widthMs), removed + Math.max(0, later.indexOf(Math.max(...later))));
  }
  const lengthMs = (index: number): number => (index < plannedMs.length - 1 ? widthMs : elapsedMs - index * widthMs);
  for (const [index, plannedHereMs] of plannedMs.entries()) {
    if (!isUnreported[index]) continue;
    const around = [isUnreported.lastIndexOf(false, index), isUnreported.indexOf(false, index)].filter((at) => at >= 0);
    if (around.length === 0) return;
    const vus = Math.min(...around.map((at) => plannedMs[at]! / lengthMs(at)));
    plannedMs[index] = Math.max(plannedHereMs, vus * lengthMs(index));
  }
}

function steadyFromMs({ executor, startTimeMs }: Scenario): number {
  const stages = executor.kind === "ramping-vus" ? executor.stages : [];
  return stages.reduce((sum, stage) => sum + (isForever(stage.durationMs) ? 0 : stage.durationMs), startTimeMs);
}
