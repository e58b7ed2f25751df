// The record of one run: when its load ends, and two records of one run made one.

import { durationMs } from "../../plan/schedule/duration.ts";
import type { Plan } from "../../plan/types.ts";
import type { RunState } from "../events.ts";
import { CLOCKS_APART_MS, NOT_AFTER_GRACE_MS, SURE_MS } from "../limits.ts";
import type { LineageId, MemberId, RunControl, RunRecord, RunSpec } from "../records.ts";
import { laterScaling, scalingText, withScaling } from "./scale-factors.ts";

/**
 * Two registers of one run made one. Commutative, associative, idempotent. A stop absorbs everything; a start comes before
 * none, and of two starts, which swarms that have not met may both have given, the one counts that has the lower number: their
 * clocks may differ, but all agree on it.
 */
export function mergeControl(a: RunControl, b: RunControl): RunControl {
  return withScaling(stoppedBy(earlierStop(a, b), comesBefore(a, b) ? a : b), laterScaling(a.scaling, b.scaling));
}

/**
 * The same of two that were published under one key with different plans: each plan has its own start, and only a stop is for both. One
 * that waits yields to one that has a start, for engines may have been told of that.
 */
export function mergeRivals(a: RunRecord, b: RunRecord): RunRecord {
  const [aWaits, bWaits] = [a.control.startAtMs === null, b.control.startAtMs === null];
  const counts = (aWaits === bWaits ? mergeSpec(a.spec, b.spec) === a.spec : bWaits) ? a : b;
  return { spec: counts.spec, control: stoppedBy(earlierStop(a.control, b.control), counts.control) };
}

function stoppedBy(stop: RunControl | null, control: RunControl): RunControl {
  return stop === null ? control : { ...control, stopAtMs: stop.stopAtMs, stopReason: stop.stopReason };
}

function comesBefore(a: RunControl, b: RunControl): boolean {
  const [aStartMs, bStartMs] = [a.startAtMs ?? Number.POSITIVE_INFINITY, b.startAtMs ?? Number.POSITIVE_INFINITY];
  if (aStartMs !== bStartMs) return aStartMs < bStartMs;
  if (a.lineage !== b.lineage) return (a.lineage ?? "") < (b.lineage ?? "");
  return a.sequence !== b.sequence ? a.sequence > b.sequence : a.author >= b.author;
}

function earlierStop(a: RunControl, b: RunControl): RunControl | null {
  if (a.stopAtMs === null) return b.stopAtMs === null ? null : b;
  if (b.stopAtMs === null) return a;
  if (a.stopAtMs !== b.stopAtMs) return a.stopAtMs < b.stopAtMs ? a : b;
  return a.stopReason === "stopped" ? a : b;
}

export function sameControl(a: RunControl, b: RunControl): boolean {
  return (
    a.sequence === b.sequence &&
    a.author === b.author &&
    a.startAtMs === b.startAtMs &&
    a.lineage === b.lineage &&
    a.stopAtMs === b.stopAtMs &&
    a.stopReason === b.stopReason &&
    scalingText(a.scaling) === scalingText(b.scaling)
  );
}

/** When load for this run ends: by plan, by stop, or by `notAfter`. One that waits is over when not all of it would have time any more. */
export function endAtMs(run: RunRecord): number {
  const { control, spec } = run;
  const { plan } = spec;
  const planned =
    control.startAtMs === null
      ? spec.notAfterMs - durationMs(plan) - plan.start.delayMs
      : control.startAtMs + durationMs(plan);
  return Math.min(planned, control.stopAtMs ?? Number.POSITIVE_INFINITY, spec.notAfterMs);
}

/** True while agents may have load to offer for it, now or later. */
export function isActive(run: RunRecord, nowMs: number): boolean {
  return nowMs < endAtMs(run);
}

/** True while there may be iterations of it that are still ending, or load. */
export function isEnding(run: RunRecord, nowMs: number): boolean {
  const sinceEndMs = nowMs - endAtMs(run);
  return run.spec.plan.scenarios.some(({ gracefulStopMs }) => sinceEndMs < gracefulStopMs);
}

/** What `notAfterMs` is of a run whose start is planned for then; a start that comes later, and clocks, have the grace. */
export function notAfterOf(plan: Plan, startAtMs: number): number {
  return startAtMs + durationMs(plan) + NOT_AFTER_GRACE_MS;
}

/** True if its times lie further ahead than any agent would set them: nothing would ever end such a run. */
export function isFarAhead({ spec, control }: RunRecord, nowMs: number): boolean {
  const latestMs = nowMs + CLOCKS_APART_MS;
  if ((control.scaling?.orderedAtMs ?? 0) > latestMs) return true;
  const startsBy = latestMs + spec.plan.start.delayMs;
  return (
    spec.publishedAtMs > latestMs ||
    (control.startAtMs ?? 0) > startsBy ||
    spec.notAfterMs > notAfterOf(spec.plan, startsBy)
  );
}

/** By the clock alone: once load has ended, iterations may still be in flight. */
export function runStateAt(run: RunRecord, nowMs: number): RunState {
  if (!isActive(run, nowMs)) return run.control.stopReason ?? "finished";
  return run.control.startAtMs === null || nowMs < run.control.startAtMs ? "scheduled" : "running";
}

/** Two agents may publish one run at the same moment: all keep the same of the two specs, whichever they hear first. */
export function mergeSpec(a: RunSpec, b: RunSpec): RunSpec {
  if (a.publishedAtMs !== b.publishedAtMs) return a.publishedAtMs < b.publishedAtMs ? a : b;
  return a.author <= b.author ? a : b;
}

/** The run as one that never began; the same from everybody who withdraws it. */
export function withdrawn({ spec, control }: RunRecord): RunRecord {
  return { spec, control: { ...control, stopAtMs: spec.publishedAtMs, stopReason: "stopped" } };
}

/** Whoever stops a run of another swarm may have a time that is ahead: the run ends when its own swarm hears of it. */
export function stoppedByNow(run: RunRecord, nowMs: number): RunRecord {
  const { stopAtMs } = run.control;
  return stopAtMs === null || stopAtMs <= nowMs + SURE_MS
    ? run
    : { ...run, control: { ...run.control, stopAtMs: nowMs } };
}

/** The register of a run just published. */
export function firstControl(author: MemberId, startAtMs: number | null, lineage: LineageId | null): RunControl {
  return { sequence: 0, author, startAtMs, lineage, stopAtMs: null, stopReason: null };
}
