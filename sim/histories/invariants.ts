// Checks an executed history against the target's own counts and the summaries that the agents return at the end.
//
// The following is not checked, because it is not guaranteed:
// - A plan with `onMinority: hold` may exceed its rate during a partition. So may a run that two swarms received before
// they met, because each swarm offers the full rate.
//
// The following known defects are tolerated, so that they do not hide new ones:
// - If a run begins just as two swarms meet, each may have set its own start, so a few arrivals are missed or sent
// twice.
// - Only a few neighbours replicate a crashed agent's report. If they crash too, however much later, its results are
// lost. With two agents, or in a small partition, there may be only one replica (1 of 8,000 histories: crash 911793).
// - An agent whose host clock was paused may keep a wrong swarm time, and a second then holds more than the rate.

import type { RunId, RunRecord } from "../../node/core/records.ts";
import { needsPreparation } from "../../node/core/runs/phase-record.ts";
import { endAtMs } from "../../node/core/runs/run-record.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { hasFixedIterations } from "../../node/plan/schedule/iteration-shares.ts";
import { EPOCH_MS } from "../agent/clock.ts";
import { sequenceMetric } from "../agent/recorded.ts";
import { differenceFromRecorded } from "../checks/recorded-results.ts";
import { REFUSAL_CHECKS, refusersOf } from "./refusal-checks.ts";
import type { Execution, Run } from "./run.ts";
import { cannotRun, isLostWithItsSwarm, TURN_CHECKS } from "./turns.ts";

export interface Finding {
  /** The name of the violated guarantee, which is usually a key of `SWARM_CHECKS` or `RUN_CHECKS`. */
  readonly guarantee: string;
  readonly detail: string;
}

/** A description of the violation, or null if the guarantee held. */
type Verdict = string | null;

/** The "never more" bound as a multiple of the rate. The margin covers clock differences and network delay. */
const MAX_RATIO = 1.05;
const REPLY_MS = 2500;
const STOP_MS = 2000;
/** Swarm time may differ from the simulation's time by this much. */
const CLOCKS_MS = 1000;
/** Two swarms know each other's runs within this time after they meet. */
const MEETING_MS = 3000;
/** The effects of a disturbance may last this long after it has ended. */
const AFTERMATH_MS = 20_000;
/**
 * A crash loses up to this many seconds of an agent's results, because reports are sent once a second and take time to
 * arrive.
 */
const UNREPORTED_S = 1.3;

/**
 * The description of a difference is truncated to this many characters, because a series may differ in hundreds of
 * places.
 */
const MAX_DETAIL_LENGTH = 300;

/** These checks apply to the swarm as a whole. */
const SWARM_CHECKS: Readonly<Record<string, (execution: Execution) => Verdict>> = {
  "one view": ({ views }) => (views.agreed ? null : `no agreement by the end: ${views.transitions.at(-1)?.text}`),
  "no forks": ({ views: { forks } }) =>
    forks[0] === undefined ? null : `view ${forks[0].number} of ${forks[0].lineage} twice`,
  "takes plans": ({ refusals }) => (refusals.length === 0 ? null : refusals.join(" ")),
  ends: ({ allEnded }) => (allEnded ? null : "a run is still active after two minutes"),
};

/** These checks apply to each run. `summary` comes from the first agent that returned one. */
const RUN_CHECKS: Readonly<Record<string, (run: Run, summary: Summary, execution: Execution) => Verdict>> = {
  "same summary": sameSummary,
  answers: ({ replies }) => {
    const worstMs = Math.max(...replies.map(({ tookMs }) => tookMs));
    return worstMs <= REPLY_MS ? null : `after ${worstMs} ms`;
  },
  begins: (run, { state }, execution) => {
    const { minAgents, queue } = run.record.spec.plan.start;
    const refusing = refusersOf(run, execution);
    const agents = execution.world.running().filter((agent) => !refusing.includes(agent)).length;
    // "starts once" judges queued runs.
    return state !== "scheduled" || queue || agents < minAgents || isLostWithItsSwarm(run, execution)
      ? null
      : `waits for ${minAgents} agents, and there are ${agents}`;
  },
  "no false ends": falseEnds,
  "no false losses": (_, { agents }, execution) => {
    const isAllowed = wasPartitioned(execution) || execution.disturbances.some(({ kind }) => kind === "crash");
    return isAllowed || (agents.lost === 0 && agents.coverage === 1) ? null : JSON.stringify(agents);
  },
  reports,
  "sent once": sentOnce,
  "never more": neverMore,
  "in full": inFull,
  stops,
  ...TURN_CHECKS,
  ...REFUSAL_CHECKS,
};

export function checkHistory(execution: Execution): Finding[] {
  const findings: Finding[] = [];
  const find = (guarantee: string, verdict: Verdict, run?: RunId): void => {
    if (verdict !== null) findings.push({ guarantee, detail: run === undefined ? verdict : `${run}: ${verdict}` });
  };
  for (const [guarantee, verdict] of Object.entries(SWARM_CHECKS)) find(guarantee, verdict(execution));
  for (const run of execution.runs) {
    const summary = run.replies.find((one) => one.summary !== null)?.summary ?? null;
    if (summary === null) find("known", unknown(run, execution), run.id);
    else
      for (const [guarantee, verdict] of Object.entries(RUN_CHECKS))
        find(guarantee, verdict(run, summary, execution), run.id);
  }
  return findings;
}

/** Returns true if a partition, pause, slowdown or the restart of most agents kept some agents from hearing the rest of their swarm in time. */
function wasPartitioned({ disturbances }: Execution): boolean {
  return disturbances.some(
    ({ kind }) => kind === "partition" || kind === "pause" || kind === "slow" || kind === "restart",
  );
}

/** Returns true if agents were ever out of contact, either within one swarm or because there were two swarms. */
function wasSeparated(execution: Execution): boolean {
  return execution.history.apart > 0 || wasPartitioned(execution);
}

/**
 * Returns true if the run may exceed its plan, either through `onMinority: hold` or because two swarms both started it.
 */
function mayBeMore(run: Run, execution: Execution): boolean {
  if (run.drawn.plan.onMinority === "hold") return wasSeparated(execution);
  const startMs = (recordOf(run, execution)?.control.startAtMs ?? Number.NEGATIVE_INFINITY) - EPOCH_MS;
  const metMs = execution.disturbances.filter(({ kind }) => kind === "merge").map(({ fromMs }) => fromMs);
  return run.lineages.size > 1 || metMs.some((ms) => Math.abs(ms - startMs) < MEETING_MS);
}

/** Returns the run's record from an agent that knows its start time, or undefined if the run never started. */
function recordOf({ id }: Run, { world }: Execution): RunRecord | undefined {
  const records = world.living().map((one) => world.agent(one).runs.get(id));
  return records.find((one) => (one?.control.startAtMs ?? null) !== null);
}

function isIterations({ drawn }: Run): boolean {
  return hasFixedIterations(drawn.plan.scenarios[0]!.executor);
}

function unknown(run: Run, execution: Execution): Verdict {
  // Only agents that cannot read the plan are left.
  if (run.replies.length === 0) return null;
  // A run of another swarm has a summary only if it has results, and a run that waited for its agents may have none.
  if (needsPreparation(run.record.spec) && isLostWithItsSwarm(run, execution)) return null;
  const author = execution.world.find(run.record.spec.author)!;
  return author.isRunning || execution.disturbances.length === 0 ? "no agent knows the run" : null;
}

function sameSummary(run: Run, summary: Summary, execution: Execution): Verdict {
  const { replies, record } = run;
  const other = replies.find((one) => JSON.stringify(one.summary) !== JSON.stringify(summary));
  if (other === undefined) {
    const { agents } = execution.world;
    // An agent also reports that it is not ready, or on a setup or teardown, although its engine has recorded nothing.
    const withLoad = agents.filter(({ index }) => sequenceMetric(index) in summary.metrics).length;
    const mayLackLoad = needsPreparation(record.spec) || refusersOf(run, execution).length > 0;
    const withoutLoad = mayLackLoad ? Math.max(0, summary.agents.reported - withLoad) : 0;
    return differenceFromRecorded(summary, agents, withoutLoad);
  }
  if (other.summary === null) return "some agents do not know the run";
  const keys = Object.keys(summary) as (keyof Summary)[];
  const pairs = keys.map((key) => [key, JSON.stringify(summary[key]), JSON.stringify(other.summary![key])] as const);
  const differing = pairs.filter(([, one, another]) => one !== another);
  return differing
    .map(([key, one, another]) => `${key} ${one} and ${another}`)
    .join(", ")
    .slice(0, MAX_DETAIL_LENGTH);
}

/**
 * Checks that no run ended without cause. A threshold may abort a run only if duplicates were permitted, and the swarm
 * itself may stop one of two runs of the same plan.
 */
function falseEnds(run: Run, { state }: Summary, execution: Execution): Verdict {
  const hasTwin = execution.runs.some(
    ({ id, record }) => id !== run.id && record.spec.planHash === run.record.spec.planHash,
  );
  if (state === "aborted" && cannotRun(run, execution)) return null;
  const isFalse =
    state === "aborted" ? !mayBeMore(run, execution) : state === "stopped" && run.stopsMs.length === 0 && !hasTwin;
  return isFalse ? `${state} without cause` : null;
}

/**
 * Checks that the summary matches the target's count, except for results lost with an agent, which the summary must
 * admit.
 */
function reports(run: Run, { iterations, agents }: Summary, execution: Execution): Verdict {
  const { id, drawn } = run;
  const came = execution.arrivals.count(id);
  const missing = came - iterations.started;
  if (missing === 0) return null;
  const gone = execution.world.agents.filter(
    ({ state }) => state !== "running" && (state !== "left" || wasSeparated(execution)),
  ).length;
  // If several parts of the swarm sent the load, the surplus hides the missing results.
  const isAdmitted = agents.lost > 0 || agents.coverage < 1 || iterations.lost > 0 || mayBeMore(run, execution);
  const isLittle = wasSeparated(execution) || missing <= UNREPORTED_S * drawn.perSecond * gone;
  const isExplained = missing > 0 && gone > 0 && isAdmitted && isLittle;
  return isExplained ? null : `${iterations.started} reported, ${came} came; ${JSON.stringify(agents)}`;
}

function sentOnce(run: Run, _: Summary, execution: Execution): Verdict {
  if (mayBeMore(run, execution)) return null;
  const [came, distinct] = [execution.arrivals.count(run.id), execution.arrivals.distinct(run.id)];
  return came === distinct ? null : `${came - distinct} of ${came} arrived twice`;
}

/**
 * Checks the rate limit. Fixed iterations have no rate, because all VUs start at once, so their total is checked
 * instead.
 */
function neverMore(run: Run, _: Summary, execution: Execution): Verdict {
  if (mayBeMore(run, execution)) return null;
  const { planned } = run.drawn;
  const came = execution.arrivals.count(run.id);
  if (isIterations(run)) return came <= planned ? null : `${came} instead of ${planned}`;
  const wasClockPaused = execution.history.actions.some(({ action }) => action.kind === "pause" && action.clockToo);
  if (wasClockPaused) return null;
  const { perSecond } = run.drawn;
  const busiest = execution.arrivals.worstSecond(run.id);
  // After a stall or a lapse of the lease, a second may also hold the arrivals of the second before.
  const ratio = wasPartitioned(execution) ? MAX_RATIO + 1 : MAX_RATIO;
  return busiest <= ratio * perSecond + 1 ? null : `${busiest} in a second instead of ${perSecond}`;
}

/**
 * Checks that an undisturbed run sent all planned arrivals, except for fixed iterations that a leaving agent had not
 * started.
 */
function inFull(run: Run, summary: Summary, execution: Execution): Verdict {
  const { arrivals, disturbances } = execution;
  const { state, iterations } = summary;
  const record = recordOf(run, execution);
  // "a refusing agent costs no load" judges the others.
  if (refusersOf(run, execution).length > 0) return null;
  if (state !== "finished" || record === undefined || mayBeMore(run, execution)) return null;
  const startAtMs = record.control.startAtMs!;
  const fromMs = execution.shells.startsMs.get(run.id)?.get(startAtMs) ?? startAtMs - EPOCH_MS;
  const untilMs = fromMs + endAtMs(record) - startAtMs;
  if (disturbances.some((one) => one.fromMs <= untilMs + CLOCKS_MS && fromMs <= one.untilMs + AFTERMATH_MS))
    return null;
  const came = arrivals.distinct(run.id);
  const left = isIterations(run) ? (iterations.dropped["stopped"] ?? 0) : 0;
  return Math.abs(came + left - run.drawn.planned) < 1 ? null : `${came} of ${run.drawn.planned} came`;
}

/** Checks that a stop took effect in time, provided that all agents were reachable. */
function stops({ id, stopsMs }: Run, _: Summary, { arrivals, disturbances, history }: Execution): Verdict {
  const lastMs = arrivals.lastMs(id) - EPOCH_MS;
  const isLate = stopsMs.some((atMs) => {
    const isUndisturbed = disturbances.every((one) => atMs + STOP_MS < one.fromMs || atMs > one.untilMs + AFTERMATH_MS);
    return isUndisturbed && history.apart === 0 && lastMs > atMs + STOP_MS;
  });
  return isLate ? `stopped at ${stopsMs.join(", ")} ms, but the last request arrived at ${lastMs} ms` : null;
}
