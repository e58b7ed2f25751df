// Judges what was played by the target's own count and by what every agent says in the end.
//
// Not judged, for it is not promised:
// - Whether arrivals come twice where agents were cut off or stood still: what is promised then is the rate, and the number
//   of iterations.
// - Whether too much came of a plan with `onMinority: hold` where a swarm was in parts, or of a run that two swarms were given
//   before they met: each offers all of it.
//
// Nor what is known to go wrong, so that it does not hide the rest:
// - An agent that leaves before it has been let in may take a run with it that was published there, and what would have
//   been its share is offered by nobody for a second or two. So are a few arrivals of a run that begins as two swarms meet,
//   or they come twice: each may have given it a start.
// - What a crashed agent had done is known to the few neighbours that hold its reports: if they crash too, however long after, it is lost.
//   Of two agents, or of those who were cut off together, there may be only one (one of 8,000 histories: crash 911793).
// - An arrival or two of a run that is stopped in the very moment in which it begins are not reported.
// - If its machine's clock stood still, an agent may keep a wrong swarm time, and a second then holds more than the rate.

import type { RunId, RunRecord } from "../../node/core/records.ts";
import { endAtMs } from "../../node/core/runs/run-record.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { isDealt } from "../../node/plan/schedule/iteration-shares.ts";
import { EPOCH_MS } from "../agent/clock.ts";
import { LET_IN_MS, type Played, type Run } from "./run.ts";

export interface Finding {
  /** The promise that was broken, by its name in `OF_ALL` or `OF_RUNS`. */
  readonly promise: string;
  readonly detail: string;
}

/** What is wrong, or null. */
type Verdict = string | null;

/** A second can hold one arrival more than its rate, wherever it begins; clocks and the network cost the rest. */
const MORE = 1.05;
const ANSWER_MS = 2500;
const STOP_MS = 2000;
/** Swarm time may differ from that of the simulation by this. */
const CLOCKS_MS = 1000;
/** Two swarms that meet know each other's runs after that. */
const MEETING_MS = 3000;
/** After a disturbance has ended so much may still be amiss. */
const AFTERMATH_MS = 20_000;
/** Reports come once a second, and take a moment: a crash costs what was sent since the last. */
const UNREPORTED_S = 1.3;

/** Characters: a series may differ in hundreds of places. */
const MAX_TOLD = 300;

/** What is promised of the swarm. */
const OF_ALL: Readonly<Record<string, (played: Played) => Verdict>> = {
  "one view": ({ views }) => (views.agreed ? null : `not in the end: ${views.turns.at(-1)?.text}`),
  "no forks": ({ views: { forks } }) =>
    forks[0] === undefined ? null : `view ${forks[0].number} of ${forks[0].lineage} twice`,
  "takes plans": ({ refusals }) => (refusals.length === 0 ? null : refusals.join(" ")),
  ends: ({ isOver }) => (isOver ? null : "a run is still on after two minutes"),
};

/** What is promised of each run. `summary`: of the first agent that has one. */
const OF_RUNS: Readonly<Record<string, (run: Run, summary: Summary, played: Played) => Verdict>> = {
  "same summary": sameSummary,
  answers: ({ told }) => {
    const worstMs = Math.max(...told.map(({ tookMs }) => tookMs));
    return worstMs <= ANSWER_MS ? null : `after ${worstMs} ms`;
  },
  begins: ({ record }, { state }, { world }) => {
    const { minAgents } = record.spec.plan.start;
    const agents = world.running().length;
    return state !== "scheduled" || agents < minAgents
      ? null
      : `waits for ${minAgents} agents, and there are ${agents}`;
  },
  "no false ends": falseEnds,
  "no false losses": (_, { agents }, played) => {
    const isAllowed = wasSplit(played) || played.disturbances.some(({ kind }) => kind === "crash" || kind === "hasty");
    return isAllowed || (agents.lost === 0 && agents.coverage === 1) ? null : JSON.stringify(agents);
  },
  reports,
  "sent once": sentOnce,
  "never more": neverMore,
  "in full": inFull,
  stops,
};

export function judge(played: Played): Finding[] {
  const findings: Finding[] = [];
  const find = (promise: string, verdict: Verdict, run?: RunId): void => {
    if (verdict !== null) findings.push({ promise, detail: run === undefined ? verdict : `${run}: ${verdict}` });
  };
  for (const [promise, verdict] of Object.entries(OF_ALL)) find(promise, verdict(played));
  for (const run of played.runs) {
    const summary = run.told.find((one) => one.summary !== null)?.summary ?? null;
    if (summary === null) find("known", unknown(run, played), run.id);
    else for (const [promise, verdict] of Object.entries(OF_RUNS)) find(promise, verdict(run, summary, played), run.id);
  }
  return findings;
}

/** Whether there were agents that could not hear others of their swarm, or not in time. */
function wasSplit({ disturbances }: Played): boolean {
  return disturbances.some(({ kind }) => kind === "cut" || kind === "pause" || kind === "slow");
}

/** The same of any others. */
function wasInParts(played: Played): boolean {
  return played.history.apart > 0 || wasSplit(played);
}

/** Whether more than was planned may have come: all parts go on, or swarms that had not met have both begun it. */
function mayBeMore(run: Run, played: Played): boolean {
  if (run.drawn.plan.onMinority === "hold") return wasInParts(played);
  const startMs = (recordOf(run, played)?.control.startAtMs ?? Number.NEGATIVE_INFINITY) - EPOCH_MS;
  const metMs = played.disturbances.filter(({ kind }) => kind === "merge").map(({ fromMs }) => fromMs);
  return run.lineages.size > 1 || metMs.some((ms) => Math.abs(ms - startMs) < MEETING_MS);
}

/** As it began; undefined if it did not. */
function recordOf({ id }: Run, { world }: Played): RunRecord | undefined {
  const records = world.living().map((one) => world.agent(one).runs.get(id));
  return records.find((one) => (one?.control.startAtMs ?? null) !== null);
}

function isIterations({ drawn }: Run): boolean {
  return isDealt(drawn.plan.scenarios[0]!.executor);
}

function unknown({ record: { spec } }: Run, played: Played): Verdict {
  const author = played.world.find(spec.author)!;
  const wasLetIn = spec.publishedAtMs - EPOCH_MS > author.startedAtMs + LET_IN_MS;
  return author.isRunning || (wasLetIn && played.disturbances.length === 0) ? "nobody knows it" : null;
}

function sameSummary({ told }: Run, summary: Summary): Verdict {
  const other = told.find((one) => JSON.stringify(one.summary) !== JSON.stringify(summary));
  if (other === undefined) return null;
  if (other.summary === null) return "not all agents know it";
  const keys = Object.keys(summary) as (keyof Summary)[];
  const pairs = keys.map((key) => [key, JSON.stringify(summary[key]), JSON.stringify(other.summary![key])] as const);
  const differing = pairs.filter(([, one, another]) => one !== another);
  return differing
    .map(([key, one, another]) => `${key} ${one} and ${another}`)
    .join(", ")
    .slice(0, MAX_TOLD);
}

/** Thresholds hold unless something came twice, where it may; and of two runs of one plan published at once, one is ended. */
function falseEnds(run: Run, { state }: Summary, played: Played): Verdict {
  const hasTwin = played.runs.some(
    ({ id, record }) => id !== run.id && record.spec.planHash === run.record.spec.planHash,
  );
  const cameTwice = wasSplit(played) && played.arrivals.distinct(run.id) < played.arrivals.count(run.id);
  const isFalse =
    state === "aborted"
      ? !cameTwice && !mayBeMore(run, played)
      : state === "stopped" && run.stopsMs.length === 0 && !hasTwin;
  return isFalse ? `${state} by nobody` : null;
}

/** What came is what is reported, but for what went with crashed agents; and that is said. */
function reports(run: Run, { iterations, agents }: Summary, played: Played): Verdict {
  const { id, drawn } = run;
  const came = played.arrivals.count(id);
  const missing = came - iterations.started;
  if (missing === 0) return null;
  const gone = played.world.agents.filter(
    ({ state }) => state !== "running" && (state !== "left" || wasInParts(played)),
  ).length;
  // What was sent by several parts hides what is missing.
  const isSaid = agents.lost > 0 || agents.coverage < 1 || iterations.lost > 0 || mayBeMore(run, played);
  const isLittle = wasInParts(played) || missing <= UNREPORTED_S * drawn.perSecond * gone;
  const isExplained = missing > 0 && gone > 0 && isSaid && isLittle;
  return isExplained || iterations.scheduled === 0
    ? null
    : `${iterations.started} reported, ${came} came; ${JSON.stringify(agents)}`;
}

function sentOnce(run: Run, _: Summary, played: Played): Verdict {
  if (mayBeMore(run, played) || wasSplit(played)) return null;
  const [came, distinct] = [played.arrivals.count(run.id), played.arrivals.distinct(run.id)];
  return came === distinct ? null : `${came - distinct} of ${came} came twice`;
}

/** Virtual users have no rate, for they begin all at once, but a number of iterations. */
function neverMore(run: Run, _: Summary, played: Played): Verdict {
  if (mayBeMore(run, played)) return null;
  const { planned } = run.drawn;
  const came = played.arrivals.count(run.id);
  if (isIterations(run)) return came <= planned ? null : `${came} instead of ${planned}`;
  const stoodStill = played.history.deeds.some(({ deed }) => deed.kind === "pause" && deed.clockToo);
  if (stoodStill) return null;
  const { perSecond } = run.drawn;
  const most = played.arrivals.worstSecond(run.id);
  return most <= MORE * perSecond + 1 ? null : `${most} in a second instead of ${perSecond}`;
}

/** Everything that was planned, where nothing was amiss while the run was on; but for iterations that a leaver had not started. */
function inFull(run: Run, summary: Summary, played: Played): Verdict {
  const { arrivals, disturbances } = played;
  const { state, iterations } = summary;
  const record = recordOf(run, played);
  if (state !== "finished" || record === undefined || mayBeMore(run, played)) return null;
  const [fromMs, untilMs] = [record.control.startAtMs! - EPOCH_MS, endAtMs(record) - EPOCH_MS];
  if (disturbances.some((one) => one.fromMs <= untilMs + CLOCKS_MS && fromMs <= one.untilMs + AFTERMATH_MS))
    return null;
  const came = arrivals.distinct(run.id);
  const left = isIterations(run) ? (iterations.dropped["stopped"] ?? 0) : 0;
  return Math.abs(came + left - run.drawn.planned) < 1 ? null : `${came} of ${run.drawn.planned} came`;
}

/** Where everybody could hear of it. */
function stops({ id, stopsMs }: Run, _: Summary, { arrivals, disturbances, history }: Played): Verdict {
  const lastMs = arrivals.lastMs(id) - EPOCH_MS;
  const isLate = stopsMs.some((atMs) => {
    const isWell = disturbances.every((one) => atMs + STOP_MS < one.fromMs || atMs > one.untilMs + AFTERMATH_MS);
    return isWell && history.apart === 0 && lastMs > atMs + STOP_MS;
  });
  return isLate ? `stopped at ${stopsMs.join(", ")} ms, and the last came at ${lastMs} ms` : null;
}
