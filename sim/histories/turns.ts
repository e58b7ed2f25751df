// Checks that the queued runs of a history took turns, and that other runs know whom they met. It judges by what the target received, and by the true times at
// which runs were published. All times are milliseconds since the simulation began.
//
// Nobody can wait for a run that they cannot know of. So the order of two runs is open if they were published at almost
// the same moment, or if the earlier one was published during a fault or to an agent that had not joined yet. Two queued
// runs of one swarm must not overlap even then.

import { ABORT_CHECK_EVERY_MS } from "../../node/core/limits.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { durationMs } from "../../node/plan/schedule/duration.ts";
import { hasFixedIterations } from "../../node/plan/schedule/iteration-shares.ts";
import type { Agent } from "../agent/agent.ts";
import { EPOCH_MS } from "../agent/clock.ts";
import { lacksAgents, refusersOf } from "./refusal-checks.ts";
import type { Disturbance, Execution, Run } from "./run.ts";
import type { Attempt } from "./shells.ts";

/** A queued run begins within this time of its turn. */
const TURN_MS = 8000;
/** A run that is published reaches every agent within this time. */
const SAME_MOMENT_MS = 300;
/** The agents may need this long after a fault to agree on a view again, and for the leases of lost members to end. */
const RECOVERY_MS = 15_000;
/** An agent that is told to leave has handed over its share and ended its iterations after this time. */
const LEAVE_MS = 8000;

/** An overlap must be in the timeline if it lasts this long, and must not if the runs are this far apart. */
const OVERLAP_MS = 1500;

export const TURN_CHECKS = {
  "names overlaps": namesOverlaps,
  "takes turns": takesTurns,
  "starts once": startsOnce,
  "starts in time": startsInTime,
};

/** The period in which the target heard from a run, from its setup to its teardown. It is empty if `fromMs` is Infinity. */
interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

function spanOf({ id }: Run, { world, shells }: Execution): Span {
  const load = world.target.spans.get(id);
  const parts: Span[] = shells.attempts.filter(({ run }) => run === id);
  if (load !== undefined) parts.push({ fromMs: load.firstMs - EPOCH_MS, untilMs: load.lastMs - EPOCH_MS });
  return {
    fromMs: Math.min(...parts.map(({ fromMs }) => fromMs)),
    untilMs: Math.max(...parts.map(({ untilMs }) => untilMs)),
  };
}

function isQueued({ drawn }: Run): boolean {
  return drawn.plan.start.queue === true;
}

function faultsIn(fromMs: number, untilMs: number, { disturbances }: Execution): Disturbance[] {
  return disturbances.filter((one) => one.fromMs <= untilMs && fromMs <= one.untilMs + RECOVERY_MS);
}

function hasOpenPlace({ publishedMs, wasOnMember }: Run, execution: Execution): boolean {
  return !wasOnMember || faultsIn(publishedMs, publishedMs + SAME_MOMENT_MS, execution).length > 0;
}

function isSurelyBefore(earlier: Run, later: Run, execution: Execution): boolean {
  return later.publishedMs >= earlier.publishedMs + SAME_MOMENT_MS && !hasOpenPlace(earlier, execution);
}

/** Returns the swarms that have taken a run. Agents that are cut off for long found a swarm of their own. */
function lineagesOf({ id }: Run, { world }: Execution): Set<string> {
  return new Set(world.agents.flatMap((one) => world.agent(one.id).runs.get(id)?.control.lineage ?? []));
}

/** Returns true if the agents have left a run's swarm: after it lost its majority, or when the run no longer held them. */
export function isLostWithItsSwarm(run: Run, execution: Execution): boolean {
  const { world, disturbances } = execution;
  const lineages = lineagesOf(run, execution);
  const { lineage } = world.agent(world.living()[0]!).view();
  return (
    (disturbances.length > 0 || run.stopsMs.length > 0 || run.drawn.lacksFiles === true) &&
    lineages.size > 0 &&
    !lineages.has(lineage)
  );
}

/** Returns true if a run may be aborted as unready. During a fault, too few of a queued run's agents may be willing. */
export function cannotRun(run: Run, execution: Execution): boolean {
  const { lacksFiles } = run.drawn;
  const mayLackSome = execution.disturbances.length > 0 && refusersOf(run, execution).length > 0;
  return lacksFiles === true || lacksAgents(run, execution) || (isQueued(run) && mayLackSome);
}

/** Returns true if agents that were cut off may have gone on with a run, unknown to the rest. */
function mayLinger(run: Run, execution: Execution): boolean {
  const { fromMs, untilMs } = spanOf(run, execution);
  const isCut = (one: Span): boolean =>
    faultsIn(one.fromMs, one.untilMs, execution).some(({ kind }) => kind !== "crash");
  // The agents that remain cannot wait for a run that none of them can read.
  const isUnreadable = execution.world.agents.some(
    ({ id }) => execution.refusers.reasonOf(id, run.drawn.plan) === "unreadable",
  );
  if ((isUnreadable || run.drawn.plan.onMinority === "hold") && isCut({ fromMs, untilMs })) return true;
  // A setup or a teardown needs no lease, so its agent completes it even if another has repeated it meanwhile.
  const attempts = execution.shells.attempts.filter((one) => one.run === run.id);
  return attempts.some((one) => one.untilMs === untilMs && isCut(one) && hasRival(one, attempts, run));
}

function hasRival(attempt: Attempt, all: readonly Attempt[], run: Run): boolean {
  return run.stopsMs.length > 0 || all.some((one) => one !== attempt && one.phase === attempt.phase);
}

function takesTurns(run: Run, _: Summary, execution: Execution): string | null {
  if (!isQueued(run)) return null;
  const own = spanOf(run, execution);
  const earlier = execution.runs.find((other) => {
    const { fromMs, untilMs } = spanOf(other, execution);
    if (other === run || untilMs <= own.fromMs) return false;
    if (lineagesOf(run, execution).union(lineagesOf(other, execution)).size > 1) return false;
    const isAhead = isSurelyBefore(other, run, execution) || (isQueued(other) && fromMs <= own.fromMs);
    return isAhead && !mayLinger(other, execution);
  });
  if (earlier === undefined) return null;
  return `it began at ${own.fromMs} ms, but ${earlier.id} went on until ${spanOf(earlier, execution).untilMs} ms`;
}

/** Checks that the timeline of an undisturbed run names the runs whose load met its own, and none that was far from it. */
function namesOverlaps(run: Run, { timeline = [] }: Summary, execution: Execution): string | null {
  const { world, history, runs, refusers } = execution;
  const load = world.target.spans.get(run.id);
  if (load === undefined || history.apart > 0) return null;
  const [fromMs, untilMs] = [load.firstMs - EPOCH_MS, load.lastMs - EPOCH_MS];
  if (faultsIn(0, untilMs + OVERLAP_MS, execution).length > 0) return null;
  const named = new Set(
    timeline.flatMap(({ kind, sameTarget, names = [] }) => (kind === "overlap" && sameTarget ? names : [])),
  );
  // Iterations may outlast the planned load, which is all that a timeline covers.
  const startMs = Math.min(...execution.shells.startsMs.get(run.id)!.values());
  const endMs = Math.min(untilMs, startMs + durationMs(run.drawn.plan), ...run.stopsMs);
  const wrong = runs.find((other) => {
    if (other === run) return false;
    const { firstMs = Infinity, lastMs = 0 } = world.target.spans.get(other.id) ?? {};
    const sharedMs = Math.min(endMs, lastMs - EPOCH_MS) - Math.max(fromMs, firstMs - EPOCH_MS);
    const canName = ({ id, startedAtMs, isRunning }: Agent): boolean =>
      isRunning &&
      startedAtMs === 0 &&
      refusers.reasonOf(id, run.drawn.plan) === null &&
      refusers.reasonOf(id, other.drawn.plan) !== "unreadable";
    if (!named.has(other.id)) return sharedMs > OVERLAP_MS && world.agents.some(canName);
    const span = spanOf(other, execution);
    // A run of fixed iterations counts as active until a monitor has seen its end.
    const isFixed = other.drawn.plan.scenarios.some(({ executor }) => hasFixedIterations(executor));
    const endedMs = span.untilMs + (isFixed ? ABORT_CHECK_EVERY_MS : 0);
    const areApart = span.fromMs > untilMs + OVERLAP_MS || endedMs < startMs - OVERLAP_MS;
    return (isQueued(run) && isQueued(other)) || (areApart && span.fromMs !== Infinity);
  });
  return wrong === undefined ? null : `${wrong.id} is ${named.has(wrong.id) ? "wrongly" : "not"} named`;
}

/** A queued run that was not stopped starts in one swarm. It may be lost only with the majority of that swarm. */
function startsOnce(run: Run, { state }: Summary, execution: Execution): string | null {
  if (!isQueued(run)) return null;
  const { id, drawn, publishedMs } = run;
  const { shells, arrivals, leavesMs } = execution;
  const lineages = lineagesOf(run, execution);
  const faults = faultsIn(publishedMs, Number.POSITIVE_INFINITY, execution);
  const starts = shells.startsMs.get(id)?.size ?? 0;
  const setups = shells.attempts.filter((one) => one.run === id && one.phase === "setup").length;
  if (run.lineages.size > 1 && hasOpenPlace(run, execution)) return null;
  if (lineages.size > 1) return hasOpenPlace(run, execution) ? null : `${lineages.size} swarms took it`;
  const twice = arrivals.count(id) - arrivals.distinct(id);
  if (twice > 0 && drawn.plan.onMinority === "stop") return `${twice} arrivals came twice`;
  if (faults.length === 0 && (starts > 1 || (setups > 1 && leavesMs.length === 0)))
    return `${starts} starts and ${setups} setups`;
  if (starts > 0 || state === "stopped" || isLostWithItsSwarm(run, execution)) return null;
  return cannotRun(run, execution) && state === "aborted" ? null : `it never started, and is ${state}`;
}

/** Returns when a run got its setup or its start, less the delay that its plan asks for, or Infinity if it never did. */
function beganMs({ id, drawn }: Run, { shells }: Execution): number {
  const setups = shells.attempts.filter(({ run }) => run === id).map(({ fromMs }) => fromMs);
  const starts = [...(shells.startsMs.get(id)?.values() ?? [])].map((atMs) => atMs - drawn.plan.start.delayMs);
  return Math.min(...setups, ...starts, shells.refusedMs.get(id) ?? Number.POSITIVE_INFINITY);
}

function endedMs(run: Run, execution: Execution): number {
  const { plan } = run.drawn;
  const startMs = Math.max(...(execution.shells.startsMs.get(run.id)?.values() ?? []));
  // Fixed iterations end a run early, but only if no fault has lost any of them.
  const endsEarly =
    hasFixedIterations(plan.scenarios[0]!.executor) && execution.arrivals.distinct(run.id) >= run.drawn.planned;
  const loadMs = endsEarly ? startMs : (Number.isFinite(startMs) ? startMs : Infinity) + durationMs(plan);
  const dueMs = Math.min(loadMs, ...run.stopsMs, execution.shells.refusedMs.get(run.id) ?? Infinity);
  return Math.max(spanOf(run, execution).untilMs, Number.isFinite(dueMs) ? dueMs : run.publishedMs);
}

function startsInTime(run: Run, _: Summary, execution: Execution): string | null {
  const atMs = Math.min(beganMs(run, execution), ...run.stopsMs);
  if (!isQueued(run) || atMs === Number.POSITIVE_INFINITY) return null;
  const mayBeAhead = execution.runs.filter((other) => {
    const isBehind = isSurelyBefore(run, other, execution) && other.wasOnMember;
    // A run that does not wait goes by its publisher's clock, which may be minutes off before that agent has joined.
    const isMisdated = !isQueued(other) && execution.runs.some((one) => !one.wasOnMember && !isQueued(one));
    return other !== run && (!isBehind || isMisdated);
  });
  const endsMs = mayBeAhead.map((other) => endedMs(other, execution));
  const turnMs = Math.max(run.publishedMs, ...endsMs.filter((endMs) => endMs <= atMs));
  if (atMs <= turnMs + TURN_MS) return null;
  // A run that was stopped while it waited may not have had its turn.
  if (atMs < beganMs(run, execution) && endsMs.some((endMs) => endMs > atMs)) return null;
  const resumedMs = Math.max(
    turnMs,
    ...faultsIn(turnMs, atMs, execution).map(({ untilMs }) => untilMs + RECOVERY_MS),
    ...execution.leavesMs.filter((leftMs) => leftMs < atMs).map((leftMs) => leftMs + LEAVE_MS),
  );
  return atMs <= resumedMs + TURN_MS ? null : `its turn came at ${turnMs} ms, but it waited until ${atMs} ms`;
}
