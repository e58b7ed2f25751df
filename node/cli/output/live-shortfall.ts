// Finds the main reason why a running test sends less load than planned.

import { mostSeriousFirst } from "../../common/seriousness.ts";
import type { Period, SeriesPoint, Summary } from "../../core/summary-type.ts";
import { PROCESS_CRASH, THREAD_CRASH } from "../../metrics/series/series.ts";
import { listedAgentsText } from "../../summary/agents.ts";
import { onOneLine } from "../../summary/failures.ts";
import { counted } from "../../summary/format.ts";
import { hasTooFewVus } from "../../summary/judging/cost.ts";
import { muchHeldBack } from "../../summary/judging/held-back.ts";
import { causeByOtherRun } from "../../summary/other-runs.ts";
import { periodsOf } from "../../summary/periods.ts";

/** A rate below this fraction of the planned rate is too slow. Callers also allow one iteration for rounding. */
export const MIN_RATE_FRACTION = 0.95;
/** The load is judged over this many seconds. A higher value would keep a warning on screen long after a recovery. */
const WINDOW_SECONDS = 4;
/** Missing load is reported only if this many of the last `WINDOW_SECONDS` were too slow, so one stall is ignored. */
const MIN_SECONDS_BEHIND = 2;

/** The load of a period is missing for this long after it, until others have taken it over. */
const AFTERMATH_SECONDS = 5;

const LIMIT_TEXTS: ReadonlyMap<string | undefined, string> = new Map([
  ["max_vus", "all VUs are busy, so iterations are dropped; raise maxVUs"],
  ["vus_elsewhere", "the free VUs are on other agents, so iterations are dropped; raise maxVUs or use fewer agents"],
  ["no_connection", "the agents are at a resource limit, so iterations are dropped; the run's log says which"],
]);

/** Returns why load is missing now, or null. Any host or zone name ends the returned text. */
export function shortfallOf(summary: Summary): string | null {
  if (summary.state !== "running" || summary.phase !== undefined) return null;
  const [held] = muchHeldBack(summary);
  if (held !== undefined) return held.brief;
  const points = recentPoints(summary);
  const isBehind =
    isShort(points.map(({ target, started }) => [target, target - started])) ||
    isShort(points.map((point) => [point.plannedVUs ?? 0, lostVUs(point, summary)]));
  const [refusal] = summary.refusals ?? [];
  // A refused target is a permanent problem, so report it at once instead of waiting for `WINDOW_SECONDS` of data.
  if (refusal !== undefined && (isBehind || summary.iterations.dropped["refused_target"]))
    return `an agent's --allow-target does not cover ${refusal.target}`;
  if (!isBehind) return null;
  if (summary.noQuorum) return "the agents cannot reach a majority of the swarm; see loadswarm status";
  if (summary.failedIterations?.dataExhausted) return "a table has run out of unique rows";
  const emptyZone = Object.entries(summary.zones ?? {}).find(([, { withoutAgents }]) => withoutAgents);
  if (emptyZone !== undefined) return `no agent is left in the zone ${emptyZone[0]}`;
  const cause = mostSeriousFirst(periodsOf(summary)).find(
    ({ side, missedIterations, atSeconds, seconds }) =>
      side !== "other_run" &&
      (side !== "target" || missedIterations) &&
      atSeconds + seconds + AFTERMATH_SECONDS >= points[0]!.t,
  );
  return cause === undefined ? whyAgentsAreSilent(summary) : causeText(cause, summary);
}

function causeText(period: Period, summary: Summary): string {
  const { kind, side, detail, count = 1 } = period;
  const ofOtherRun = causeByOtherRun(period, summary);
  if (ofOtherRun !== null) return ofOtherRun;
  // More VUs or agents would only leave more requests waiting.
  if (side === "target") return "requests wait for the target, so iterations are dropped";
  if (kind === "unreachable") return "some agents have trouble reaching the target; check their network";
  if (kind === "agent_lost") return `the share of ${counted(count, "lost agent")} was not sent`;
  if (kind === "no_quorum") return "the agents could not reach a majority of the swarm";
  const advice = hasTooFewVus(summary) ? "more agents cannot help, so raise maxVUs" : "add agents or CPU";
  return LIMIT_TEXTS.get(detail) ?? `the generator is overloaded; ${advice}; if it only stalled, raise --late-limit`;
}

function recentPoints({ current, recent, series }: Summary): SeriesPoint[] {
  return current === undefined ? [] : (recent ?? series).filter(({ t }) => t <= current.t).slice(-WINDOW_SECONDS);
}

/** Points in `recent` have no `lostVUs`, so for them use the difference between planned and actual VUs. */
function lostVUs({ plannedVUs = 0, vus = 0, lostVUs: lost = 0 }: SeriesPoint, { recent }: Summary): number {
  return recent === undefined ? lost : plannedVUs - vus;
}

/** Returns true if these seconds have missed more load than is tolerated. */
function isShort(seconds: readonly [planned: number, missed: number][]): boolean {
  const tolerance = 1 - MIN_RATE_FRACTION;
  const allPlanned = seconds.reduce((sum, [planned]) => sum + planned, 0);
  const allMissed = seconds.reduce((sum, [, missed]) => sum + missed, 0);
  const behind = seconds.filter(([planned, missed]) => missed > tolerance * planned);
  return behind.length >= MIN_SECONDS_BEHIND && allMissed > tolerance * allPlanned + 1;
}

/** Returns the reasons that the timeline has no period for. */
function whyAgentsAreSilent({ failures = [], unready = [] }: Summary): string {
  const crash = failures.find(({ kind }) => kind === THREAD_CRASH || kind === PROCESS_CRASH);
  if (crash !== undefined) return `a load thread or process has crashed: ${onOneLine(crash.reason)}`;
  if (unready.length > 0) return `${listedAgentsText(unready)} did not get ready: ${onOneLine(unready[0]!.reason)}`;
  return "not every agent sends or reports its share; see loadswarm status";
}
