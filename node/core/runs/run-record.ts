// Provides pure functions on a run record: when its load ends, and how two versions of it merge.

import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { ceilingText, lowestOf } from "../../plan/schedule/ceilings.ts";
import { durationMs, lastStartMs, maxDurationMs } from "../../plan/schedule/duration.ts";
import type { Plan } from "../../plan/types.ts";
import { assert } from "../assert.ts";
import type { RunState } from "../events.ts";
import {
  MAX_CLOCK_UNCERTAINTY_MS,
  MAX_PHASE_ATTEMPTS,
  MAX_QUEUE_WAIT_MS,
  MAX_WALL_CLOCK_ERROR_MS,
  NEVER,
  NOT_AFTER_GRACE_MS,
  PHASE_SLACK_MS,
} from "../limits.ts";
import type { LineageId, MemberId, RunControl, RunRecord, RunSpec } from "../records.ts";
import { withActions } from "./actions.ts";
import { decisionsText, withDecisions } from "./decision-record.ts";
import { needsTeardown, phasesText, withPhases } from "./phase-record.ts";
import { turnText, withTurn } from "./queue-record.ts";
import { laterScaling, scalingText, withScaling } from "./scale-factors.ts";
import { timedPlanOf } from "./sequence-record.ts";
import { unreadableText, withUnreadable } from "./unreadable-record.ts";

/** Final reports are due this long after the graceful stop. The swarm waits longer only for agents that are alive. */
const CLOSING_GRACE_MS = 2000;

/**
 * Merges two versions of a run's mutable state. The merge is commutative, associative and idempotent, and a stop always
 * survives. A start time wins over none. If two swarms that had not met both set one, the lower value wins: their
 * clocks may differ, but all agents pick the same value.
 */
export function mergeControl(a: RunControl, b: RunControl): RunControl {
  const first = withTurn(comesBefore(a, b) ? a : b, a, b);
  const winner = withDecisions(withPhases(first, a, b), a.decisions, b.decisions);
  const merged = withScaling(stoppedBy(earlierStop(a, b), winner), laterScaling(a.scaling, b.scaling));
  for (const { startAtMs, stopAtMs } of [a, b]) {
    assert((merged.startAtMs ?? Infinity) <= (startAtMs ?? Infinity), "a merge never postpones the start of a run");
    assert((merged.stopAtMs ?? Infinity) <= (stopAtMs ?? Infinity), "a merge never postpones or undoes a stop");
  }
  return withUnreadable(withActions(withCeilings(withInterruption(merged, a, b), a, b), a.actions, b.actions), a, b);
}

function withCeilings(
  control: RunControl,
  { ceilings: a = [] }: RunControl,
  { ceilings: b = [] }: RunControl,
): RunControl {
  return a.length + b.length === 0 ? control : { ...control, ceilings: lowestOf([...a, ...b]) };
}

function withInterruption(control: RunControl, a: RunControl, b: RunControl): RunControl {
  const interruptedAtMs = Math.min(a.interruptedAtMs ?? NEVER, b.interruptedAtMs ?? NEVER);
  return interruptedAtMs === NEVER ? control : { ...control, interruptedAtMs };
}

/** Returns the start time of a run that the caller knows to have one. */
export function startMsOf({ control: { startAtMs } }: RunRecord): number {
  assert(startAtMs !== null, "the run has a start time");
  return startAtMs;
}

/**
 * Merges two runs that were published with different plans under one idempotency key. Each plan keeps its own start
 * time, and only a stop applies to both. A waiting run yields to one that has a start time, which may already be
 * assigned to engines.
 */
export function mergeRivals(a: RunRecord, b: RunRecord): RunRecord {
  const [aWaits, bWaits] = [a.control.startAtMs === null, b.control.startAtMs === null];
  const counts = (aWaits === bWaits ? mergeSpec(a.spec, b.spec) === a.spec : bWaits) ? a : b;
  const control = stoppedBy(earlierStop(a.control, b.control), counts.control);
  return { spec: counts.spec, control: withInterruption(control, a.control, b.control) };
}

function stoppedBy(stop: RunControl | null, control: RunControl): RunControl {
  if (stop === null) return control;
  const { abort: _abort, crossing: _crossing, ...rest } = control;
  const { stopAtMs, stopReason, abort, crossing } = stop;
  return { ...rest, stopAtMs, stopReason, ...(abort && { abort }), ...(crossing && { crossing }) };
}

function comesBefore(a: RunControl, b: RunControl): boolean {
  const [aStartMs, bStartMs] = [a.startAtMs ?? Number.POSITIVE_INFINITY, b.startAtMs ?? Number.POSITIVE_INFINITY];
  if (aStartMs !== bStartMs) return aStartMs < bStartMs;
  if (a.lineage !== b.lineage) return b.lineage === null || (a.lineage !== null && a.lineage < b.lineage);
  return a.sequence !== b.sequence ? a.sequence > b.sequence : a.author >= b.author;
}

function earlierStop(a: RunControl, b: RunControl): RunControl | null {
  if (a.stopAtMs === null) return b.stopAtMs === null ? null : b;
  if (b.stopAtMs === null) return a;
  if (a.stopAtMs !== b.stopAtMs) return a.stopAtMs < b.stopAtMs ? a : b;
  if (a.stopReason === "stopped" || b.stopReason === "stopped") return a.stopReason === "stopped" ? a : b;
  const textOf = ({ stopReason, abort, crossing }: RunControl): string =>
    `${stopReason} ${abort?.cause} ${abort?.reason} ${crossing?.threshold} ${crossing?.value} ${crossing?.windowMs}`;
  const isFlagged = ({ abort }: RunControl): boolean => abort?.exception === true;
  if (textOf(a) === textOf(b)) return isFlagged(b) && !isFlagged(a) ? b : a;
  return textOf(a) < textOf(b) ? a : b;
}

export function sameControl(a: RunControl, b: RunControl): boolean {
  return (
    a.sequence === b.sequence &&
    a.author === b.author &&
    a.startAtMs === b.startAtMs &&
    a.lineage === b.lineage &&
    a.stopAtMs === b.stopAtMs &&
    a.stopReason === b.stopReason &&
    a.interruptedAtMs === b.interruptedAtMs &&
    scalingText(a.scaling) === scalingText(b.scaling) &&
    turnText(a) === turnText(b) &&
    phasesText(a) === phasesText(b) &&
    JSON.stringify(a.actions) === JSON.stringify(b.actions) &&
    unreadableText(a) === unreadableText(b) &&
    decisionsText(a) === decisionsText(b) &&
    a.crossing?.value === b.crossing?.value &&
    a.crossing?.windowMs === b.crossing?.windowMs &&
    a.abort?.exception === b.abort?.exception &&
    a.ceilings?.map(ceilingText).join() === b.ceilings?.map(ceilingText).join()
  );
}

/**
 * Returns when a run's load ends: at its planned end, its stop or `notAfterMs`, whichever is first. A waiting run ends
 * once it could no longer complete before `notAfterMs`. After its turn, a queued run may wait only as long as any other.
 */
export function endAtMs(run: RunRecord): number {
  const { control, spec } = run;
  const { plan } = spec;
  const planned =
    control.startAtMs === null
      ? Math.min(
          spec.notAfterMs - maxDurationMs(plan) - plan.start.delayMs,
          (control.turnAtMs ?? NEVER) + maxDelayMs(plan),
        )
      : control.startAtMs + durationMs(timedPlanOf(run));
  return Math.min(planned, control.stopAtMs ?? Number.POSITIVE_INFINITY, spec.notAfterMs);
}

/** Returns whether agents may have to generate load for the run, now or later. */
export function isActive(run: RunRecord, nowMs: number): boolean {
  return nowMs < endAtMs(run);
}

/** Returns whether the run is active or may still have iterations in their graceful stop period. */
export function isEnding(run: RunRecord, nowMs: number): boolean {
  const sinceEndMs = nowMs - endAtMs(run);
  return run.spec.plan.scenarios.some(({ gracefulStopMs }) => sinceEndMs < gracefulStopMs);
}

/** Returns whether a run's load has ended, but may have iterations in flight that nothing has interrupted yet. */
export function isDraining(run: RunRecord, nowMs: number): boolean {
  const { startAtMs, interruptedAtMs, abort } = run.control;
  if (startAtMs === null || interruptedAtMs !== undefined || abort !== undefined) return false;
  return !isActive(run, nowMs) && isEnding(run, nowMs);
}

/** Returns the time by which every agent's final report is due. */
export function closedAtMs(run: RunRecord): number {
  const end = endAtMs(run);
  const elapsedMs = end - (run.control.startAtMs ?? end);
  const graces = timedPlanOf(run).scenarios.map(
    (one) => Math.min(0, lastStartMs(one) - elapsedMs) + one.gracefulStopMs,
  );
  return end + Math.max(0, ...graces) + CLOSING_GRACE_MS;
}

/** Returns until when the swarm waits for a run's teardown, or -Infinity if there is none to wait for. */
export function teardownUntilMs(run: RunRecord): number {
  const { teardown } = run.control;
  if (!needsTeardown(run) || teardown?.result !== undefined) return Number.NEGATIVE_INFINITY;
  if (teardown === undefined) return closedAtMs(run) + PHASE_SLACK_MS;
  return teardown.beganAtMs + phaseTimeoutMs(run.spec.plan, "teardown")! + PHASE_SLACK_MS;
}

/** Returns whether the result of a run's setup must be kept fresh: for iterations that will start, or for the teardown. */
export function needsRenewals(run: RunRecord, nowMs: number): boolean {
  const { setup, teardown } = run.control;
  if (run.spec.plan.renewEveryMs === undefined || setup?.result?.outcome !== "passed") return false;
  return isActive(run, nowMs) || (isDraining(run, nowMs) && needsTeardown(run) && teardown === undefined);
}

/** Returns whether a run is active or still has its teardown to do. */
export function isUnfinished(run: RunRecord, nowMs: number): boolean {
  return isActive(run, nowMs) || nowMs < teardownUntilMs(run);
}

/** The grace period covers a delayed start and clock errors, and every attempt at the setup may use up its timeout. */
function maxDelayMs(plan: Plan): number {
  return MAX_PHASE_ATTEMPTS * (phaseTimeoutMs(plan, "setup") ?? 0) + NOT_AFTER_GRACE_MS;
}

/** Returns `notAfterMs` for a run that would start at `startAtMs` if it had nothing to wait for. */
export function notAfterOf(plan: Plan, startAtMs: number): number {
  return startAtMs + (plan.start.queue ? MAX_QUEUE_WAIT_MS : 0) + maxDelayMs(plan) + maxDurationMs(plan);
}

/**
 * Returns whether a run's times are further in the future than any agent would set them. Such a run would never end.
 */
export function isFarAhead({ spec, control }: RunRecord, nowMs: number): boolean {
  const latestMs = nowMs + MAX_WALL_CLOCK_ERROR_MS;
  if ((control.scaling?.orderedAtMs ?? 0) > latestMs) return true;
  const attempts = [control.setup, control.teardown, control.renewal?.latest];
  if (attempts.some((one) => (one?.beganAtMs ?? 0) > latestMs)) return true;
  const startsBy = latestMs + spec.plan.start.delayMs;
  return (
    spec.publishedAtMs > latestMs ||
    (control.startAtMs ?? 0) > startsBy ||
    spec.notAfterMs > notAfterOf(spec.plan, startsBy)
  );
}

/** Returns a run's state from its record and the clock. Iterations may still be in flight after its load has ended. */
export function runStateAt(run: RunRecord, nowMs: number): RunState {
  if (!isActive(run, nowMs)) return nowMs < teardownUntilMs(run) ? "running" : (run.control.stopReason ?? "finished");
  return run.control.startAtMs === null || nowMs < run.control.startAtMs ? "scheduled" : "running";
}

export function hasEnded(state: RunState): boolean {
  return state !== "scheduled" && state !== "running";
}

/** Picks one of two specs that two agents published for the same run. All agents pick the same one in any order. */
export function mergeSpec(a: RunSpec, b: RunSpec): RunSpec {
  if (a.publishedAtMs !== b.publishedAtMs) return a.publishedAtMs < b.publishedAtMs ? a : b;
  return a.author <= b.author ? a : b;
}

/** Merges the specs of two versions of a run. If two releases have published it, it belongs to the one that starts it. */
export function mergeSpecsOf(a: RunRecord, b: RunRecord): RunSpec {
  const spec = mergeSpec(a.spec, b.spec);
  const { level = 0 } = (comesBefore(a.control, b.control) ? a : b).spec;
  return level === (spec.level ?? 0) ? spec : { ...spec, level };
}

/** Returns the next version of a run, in which `author` has made `change`. */
export function amended({ spec, control }: RunRecord, change: Partial<RunControl>, author: MemberId): RunRecord {
  return { spec, control: { ...control, ...change, sequence: control.sequence + 1, author } };
}

/** Returns the run as stopped before it began. Every agent that withdraws a run produces the same record. */
export function withdrawn({ spec, control }: RunRecord): RunRecord {
  return { spec, control: { ...control, stopAtMs: spec.publishedAtMs, stopReason: "stopped" } };
}

/**
 * Moves a stop time that lies in the future to now. The stop may come from another swarm whose time is ahead, and the
 * run must end when its own swarm receives it.
 */
export function stoppedByNow(run: RunRecord, nowMs: number): RunRecord {
  const ahead = (["stopAtMs", "interruptedAtMs"] as const).filter(
    (key) => (run.control[key] ?? nowMs) > nowMs + MAX_CLOCK_UNCERTAINTY_MS,
  );
  return ahead.reduce((moved, key) => ({ ...moved, control: { ...moved.control, [key]: nowMs } }), run);
}

/** Returns the `control` field of a newly published run. */
export function firstControl(author: MemberId, startAtMs: number | null, lineage: LineageId | null): RunControl {
  return { sequence: 0, author, startAtMs, lineage, stopAtMs: null, stopReason: null };
}
