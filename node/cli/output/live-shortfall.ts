// Finds the main reason why a running test sends less load than planned.

import type { SeriesPoint, Summary } from "../../core/summary-type.ts";
import { PROCESS_CRASH, THREAD_CRASH } from "../../metrics/series/series.ts";
import { listedAgentsText } from "../../summary/agents.ts";
import { onOneLine } from "../../summary/failures.ts";
import { counted } from "../../summary/format.ts";
import { hasTooFewVus } from "../../summary/judging/cost.ts";
import { isHeldUpByTarget } from "../../summary/judging/silence.ts";

/** A rate below this fraction of the planned rate is too slow. Callers also allow one iteration for rounding. */
export const MIN_RATE_FRACTION = 0.95;
/** The load is judged over this many seconds. A higher value would keep a warning on screen long after a recovery. */
const WINDOW_SECONDS = 4;
/** Missing load is reported only if this many of the last `WINDOW_SECONDS` were too slow, so one stall is ignored. */
const MIN_SECONDS_BEHIND = 2;

const DROP_TEXTS: ReadonlyMap<string, string> = new Map([
  ["max_vus", "all VUs are busy, so iterations are dropped; raise maxVUs"],
  ["vus_elsewhere", "the free VUs are on other agents, so iterations are dropped; raise maxVUs or use fewer agents"],
  ["no_connection", "the agents are at a resource limit, so iterations are dropped; the run's log says which"],
]);

export class LiveShortfall {
  /** Snapshots of the cumulative counts of dropped iterations. Recent drops are the difference between two snapshots. */
  readonly #ledgers: { atSeconds: number; dropped: Summary["iterations"]["dropped"] }[] = [];
  #noQuorumAtSeconds = Number.NEGATIVE_INFINITY;

  /** Returns why load is missing, or null. Call it with every summary. Any host or zone name ends the returned text. */
  reasonOf(summary: Summary): string | null {
    if (summary.state !== "running" || summary.phase !== undefined) return null;
    if (summary.noQuorum) this.#noQuorumAtSeconds = summary.durationSeconds;
    const drops = this.#recentDrops(summary);
    const points = recentPoints(summary);
    const missed = missedIn(points.map(({ target, started }) => [target, target - started]));
    const isBehind =
      missed > 0 || missedIn(points.map((point) => [point.plannedVUs ?? 0, lostVUs(point, summary)])) > 0;
    const [refusal] = summary.refusals ?? [];
    const [reason = "", count = 0] = drops[0] ?? [];
    // A refused target is a permanent problem, so report it at once instead of waiting for `WINDOW_SECONDS` of data.
    if (refusal !== undefined && (reason === "refused_target" || (isBehind && count === 0)))
      return `an agent's --allow-target does not cover ${refusal.target}`;
    if (!isBehind) return null;
    if (summary.noQuorum) return "the agents cannot reach a majority of the swarm; see loadswarm status";
    // What fell due without a quorum is dropped as late once the quorum is back.
    if (summary.durationSeconds - this.#noQuorumAtSeconds <= 2 * WINDOW_SECONDS)
      return "the agents could not reach a majority of the swarm";
    if (summary.failedIterations?.dataExhausted) return "a table has run out of unique rows";
    // More VUs or agents would only leave more requests waiting.
    if (reason !== "late" && count > 0 && hasOutageIn(summary, points))
      return "requests wait for the target, so iterations are dropped";
    // Drops are the cause if they explain at least half of the missed load. Otherwise some agent is not sending.
    if (count === 0 || 2 * count < missed) return whyAgentsAreSilent(summary, points);
    if (reason === "late") return overloadText(summary, points);
    return DROP_TEXTS.get(reason) ?? `iterations are dropped as ${reason}`;
  }

  /** Returns how many iterations were dropped lately for each reason, the most frequent first. */
  #recentDrops({ durationSeconds, iterations: { dropped } }: Summary): [reason: string, count: number][] {
    const ledgers = this.#ledgers;
    // The time series lags behind the drop counts, so count drops over twice `WINDOW_SECONDS`.
    const untilSeconds = durationSeconds - 2 * WINDOW_SECONDS;
    ledgers.splice(
      0,
      ledgers.findLastIndex(({ atSeconds }) => atSeconds <= untilSeconds),
    );
    const before = ledgers[0] !== undefined && ledgers[0].atSeconds <= untilSeconds ? ledgers[0].dropped : {};
    ledgers.push({ atSeconds: durationSeconds, dropped });
    return Object.entries(dropped)
      .map(([reason, count]): [string, number] => [reason, count - (before[reason] ?? 0)])
      .filter(([, count]) => count > 0)
      .sort((a, b) => b[1] - a[1]);
  }
}

function hasOutageIn({ outages = [] }: Summary, points: readonly SeriesPoint[]): boolean {
  return outages.some(({ atSeconds, seconds }) => atSeconds + seconds >= points[0]!.t);
}

function overloadText(summary: Summary, points: readonly SeriesPoint[]): string {
  if (isHeldUpByTarget(summary) || hasOutageIn(summary, points))
    return "the target has left requests unanswered, and the generator is overloaded";
  const advice = hasTooFewVus(summary) ? "more agents cannot help, so raise maxVUs" : "add agents or CPU";
  return `the generator is overloaded; ${advice}; if it only stalled, raise --late-limit`;
}

function recentPoints({ current, recent, series }: Summary): SeriesPoint[] {
  return current === undefined ? [] : (recent ?? series).filter(({ t }) => t <= current.t).slice(-WINDOW_SECONDS);
}

/** Points in `recent` have no `lostVUs`, so for them use the difference between planned and actual VUs. */
function lostVUs({ plannedVUs = 0, vus = 0, lostVUs: lost = 0 }: SeriesPoint, { recent }: Summary): number {
  return recent === undefined ? lost : plannedVUs - vus;
}

/** Returns the load that was missed in these seconds, or 0 if it is within the tolerance. */
function missedIn(seconds: readonly [planned: number, missed: number][]): number {
  const tolerance = 1 - MIN_RATE_FRACTION;
  const allPlanned = seconds.reduce((sum, [planned]) => sum + planned, 0);
  const allMissed = seconds.reduce((sum, [, missed]) => sum + missed, 0);
  const behind = seconds.filter(([planned, missed]) => missed > tolerance * planned);
  return behind.length >= MIN_SECONDS_BEHIND && allMissed > tolerance * allPlanned + 1 ? allMissed : 0;
}

/** Returns the likeliest reason why agents send too little. Causes that apply now take priority over earlier ones. */
function whyAgentsAreSilent(summary: Summary, points: readonly SeriesPoint[]): string {
  const { agents, zones = {}, failures = [], unready = [], series } = summary;
  const emptyZone = Object.keys(zones).find((zone) => zones[zone]!.withoutAgents);
  if (emptyZone !== undefined) return `no agent is left in the zone ${emptyZone}`;
  const since = series.slice(
    Math.max(
      0,
      series.findLastIndex(({ t }) => t <= points[0]!.t),
    ),
  );
  const lost = since.reduce((sum, point) => sum + (point.lost ?? 0), 0);
  if (lost > 0) return `the share of ${counted(lost, "lost agent")} was not sent`;
  if (points.some(({ generator }) => generator === "bottleneck")) return overloadText(summary, points);
  const crash = failures.find(({ kind }) => kind === THREAD_CRASH || kind === PROCESS_CRASH);
  if (crash !== undefined) return `a load thread or process has crashed: ${onOneLine(crash.reason)}`;
  if (agents.shortOfCpu !== undefined) return `${counted(agents.shortOfCpu.length, "agent")} ran short of CPU`;
  if (unready.length > 0) return `${listedAgentsText(unready)} did not get ready: ${onOneLine(unready[0]!.reason)}`;
  return "not every agent sends or reports its share; see loadswarm status";
}
