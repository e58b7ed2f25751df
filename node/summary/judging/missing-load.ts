// Finds the planned load that the generator failed to send, and explains it.

import type { Summary } from "../../core/summary-type.ts";
import { isTooMuch } from "../../metrics/self-diagnosis.ts";
import { PROCESS_CRASH, THREAD_CRASH } from "../../metrics/series/series.ts";
import { listedAgentsText } from "../agents.ts";
import { intervalS } from "../chart.ts";
import { onOneLine, timesText } from "../failures.ts";
import { counted, duration, percent, trim } from "../format.ts";
import { followsK6 } from "../k6-conventions.ts";
import { type LossCause, mainCause } from "./loss-causes.ts";
import { starvation } from "./own-delay.ts";
import { briefName, type Reason } from "./reason.ts";
import { attemptsOf, errorCount, isHeldUpByTarget } from "./silence.ts";

/** The generator may miss this fraction of the iterations, VU time or requests before the rate counts as not met. */
export const MAX_MISSED_FRACTION = 0.01;
/**
 * A stricter limit on dropped iterations, which applies if the generator was diagnosed as the `bottleneck`. The
 * diagnosis uses the same limit (node/metrics/self-diagnosis.ts).
 */
const MAX_BOTTLENECK_DROPPED_FRACTION = 0.001;
/**
 * These drop reasons come from limits in the plan. Every other reason counts against the generator, including any that
 * a later version adds.
 */
export const PLAN_LIMIT_REASONS: ReadonlySet<string> = new Set(["max_vus", "max_duration"]);

/** Beside a longer cause, the words "of the load" would push its end out of the verdict's line. */
const MAX_CAUSE_COLUMNS = 22;

/** This is given for all late drops, because pauses that are too rare for `generator.pauses` cost load too. */
const LATE_LIMIT_ADVICE = "only stalled briefly, raise --late-limit so that iterations may start later";

const UNKNOWN_CAUSE =
  "the cause is not known; an agent may have crashed, been cut off from the swarm, or run a release too old for the plan";

const AT_LIMIT = "at their limit of memory, file descriptors or iterations in flight";

const because = (what: string, detail: string, brief = what): Reason[] => [{ text: `${what}: ${detail}`, brief }];

function unsent(fraction: number, text: string, cause: LossCause | null = null): Reason[] {
  const share = `${percent(fraction)} of the load`;
  if (cause === null) return [{ text, brief: `the generator did not send ${share}`, fraction }];
  const brief = cause.isSole
    ? `${cause.text}, so ${share} was not sent`
    : `${cause.text.length > MAX_CAUSE_COLUMNS ? percent(fraction) : share} was not sent; main cause: ${cause.text}`;
  return [{ text, brief, fraction }];
}

/** Describes load that agents gave up at a limit. After the target's silence, the headline has room only for the share. */
function shed(summary: Summary, fraction: number, text: string): Reason[] {
  const share = `${percent(fraction)} of the load was not sent`;
  if (!isHeldUpByTarget(summary))
    return [
      { text: `${text}; raise that limit, or use more agents`, brief: `agents were at a limit, so ${share}`, fraction },
    ];
  return [
    { text: `${text}; requests that were waiting for the target pushed them to that limit`, brief: share, fraction },
  ];
}

/** Returns the end of a sentence about lost load, which gives its main cause and what to do. */
function explained({ kind, isSole }: LossCause, { agents }: Summary): string {
  const why = {
    agents: `${counted(agents.lost, "agent")} crashed or lost contact with the swarm; see the agents' logs`,
    quorum: "the agents had no quorum (they could not reach a majority of the swarm); see their logs",
    cpu: "agents were short of CPU; give them more CPU",
  }[kind];
  return `${isSole ? "because" : "mainly because"} ${why}`;
}

/** Returns why the rate counts as not met. Returns null if the rate was met or the run did not finish normally. */
export function whyRateNotMet(summary: Summary): string | null {
  if (summary.state !== "finished") return null;
  const reasons = missingLoad(summary);
  return reasons.length === 0 ? null : reasons.join("; ");
}

/** Returns true if a swarm that had lost agents and load never began its teardown, which is then not the test's fault. */
export function hasLostTeardown(summary: Summary): boolean {
  const { teardown, agents } = summary;
  return (
    teardown?.outcome === "failed" && teardown.attempts === 0 && agents.lost > 0 && whyRateNotMet(summary) !== null
  );
}

export function missingLoad(summary: Summary): string[] {
  return shortfallsOf(summary).map(({ text }) => text);
}

/** Returns one explanation for each way in which the generator missed more load than is tolerated. */
export function shortfallsOf(summary: Summary): Reason[] {
  const isFinished = summary.state === "finished";
  if (isFinished && summary.startedAt === null)
    return because("the run never started", "too few agents joined; check them with `loadswarm status`");
  const reasons = [
    ...refusals(summary),
    ...emptyZones(summary),
    ...crashedThreads(summary),
    ...exhaustedData(summary),
    ...[...missedIterations(summary), ...lostVuTime(summary), ...starvedVus(summary), ...unsentRequests(summary)].sort(
      (a, b) => (b.fraction ?? 1) - (a.fraction ?? 1),
    ),
  ];
  const isEmpty = isFinished && summary.iterations.started === 0 && !summary.stoppedByTest;
  return reasons.length === 0 && isEmpty
    ? because("the run sent no load", "it did not start a single iteration; check the rate, the VUs and the duration")
    : reasons;
}

function refusals({ refusals = [] }: Summary): Reason[] {
  return [...Map.groupBy(refusals, ({ target }) => target)].flatMap(([target, all]) => {
    const agents = `${all.length === 1 ? "agent" : "agents"} ${all.map(({ agent }) => agent).join(", ")}`;
    return because(
      `${agents} refused the target ${target}`,
      "allow it on every agent with --allow-target, which `loadswarm up` takes too (in the chart: allowTargets)",
      `${listedAgentsText(refusals, all)} refused the target ${briefName(target)}`,
    );
  });
}

/** Reports zones that lost all their agents. There is no minimum loss, as a small zone may have under 1 % of the load. */
function emptyZones({ zones = {}, iterations, vuTime }: Summary): Reason[] {
  if (iterations.started >= iterations.scheduled && !vuTime?.lostSeconds) return [];
  const lost = (zone: string): string => `the zone ${zone} lost all its agents`;
  return Object.entries(zones).flatMap(([zone, { withoutAgents }]) =>
    withoutAgents
      ? because(
          lost(onOneLine(zone)),
          "no other zone sends its load; start agents there, and run the test again",
          lost(briefName(zone)),
        )
      : [],
  );
}

/** Reports a thread crash if any load was missed, because even drops at the plan's limits may result from the crash. */
function crashedThreads({ failures = [], iterations, vuTime }: Summary): Reason[] {
  const crashes = failures.filter(({ kind }) => kind === THREAD_CRASH);
  if (crashes.length === 0 || (iterations.completed >= iterations.scheduled && !vuTime?.lostSeconds)) return [];
  const times = timesText(crashes.reduce((sum, { count }) => sum + count, 0));
  return because(
    `a load thread crashed ${times}, and load was lost`,
    `${onOneLine(crashes[0]!.reason)}; see the agents' logs`,
  );
}

function exhaustedData({ failedIterations, failures = [] }: Summary): Reason[] {
  if (!failedIterations?.dataExhausted) return [];
  const tables = new Set(failures.filter(({ kind }) => kind === "data_exhausted").map(({ name }) => name));
  return because(
    `the unique rows of ${[...tables].join(", ")} ran out, so the rest of the load was not sent`,
    "add rows",
    `the unique rows of ${briefName([...tables].join(", "))} ran out`,
  );
}

function missedIterations(summary: Summary): Reason[] {
  const { iterations, generator, state, refusals } = summary;
  const { scheduled, lost } = iterations;
  // A run that was ended early drops its remaining iterations on purpose.
  const isExcused = (reason: string): boolean =>
    PLAN_LIMIT_REASONS.has(reason) ||
    (reason === "stopped" && (state !== "finished" || summary.stoppedByTest === true));
  const dropped = Object.entries(iterations.dropped).reduce(
    (sum, [reason, count]) => (isExcused(reason) ? sum : sum + count),
    0,
  );
  const missed = dropped + lost;
  const isBottleneck =
    generator.verdict === "bottleneck" && isTooMuch(dropped, scheduled, MAX_BOTTLENECK_DROPPED_FRACTION);
  if (!isBottleneck && !isTooMuch(missed, scheduled, MAX_MISSED_FRACTION)) return [];
  const share = `${missed} of ${scheduled} iterations (${percent(missed / scheduled)})`;
  const reason = `${share} were dropped or lost by the generator`;
  if (refusals?.length) return unsent(missed / scheduled, reason);
  if (2 * (iterations.dropped["vus_elsewhere"] ?? 0) > missed)
    return unsent(missed / scheduled, `${reason}: the free VUs were on other agents; raise maxVUs or use fewer agents`);
  if (2 * (iterations.dropped["no_connection"] ?? 0) > missed)
    return shed(
      summary,
      missed / scheduled,
      `${share} were dropped or lost, because agents were ${AT_LIMIT} (the run's log says which)`,
    );
  const cause = mainCause(summary, {
    dropped,
    lost,
    loadIn: ({ target, started }) => [target, Math.max(0, target - started)],
  });
  const isMostlyLate = 2 * (iterations.dropped["late"] ?? 0) > missed;
  if (cause !== null) {
    const text = `${share} were dropped or lost, ${explained(cause, summary)}`;
    return unsent(missed / scheduled, isMostlyLate ? `${text}; if the generator ${LATE_LIMIT_ADVICE}` : text, cause);
  }
  const advice = isMostlyLate
    ? `; it could not start them in time, so give it more CPU; if it ${LATE_LIMIT_ADVICE}`
    : "";
  const unknown = lost > dropped ? `; ${UNKNOWN_CAUSE}` : "";
  return unsent(missed / scheduled, reason + (advice || `${unknown}; see the agents' logs`));
}

function lostVuTime(summary: Summary): Reason[] {
  const { vuTime, refusals, failedIterations, failures = [], agents } = summary;
  if (vuTime === undefined) return [];
  const { lostSeconds, plannedSeconds } = vuTime;
  if (!isTooMuch(lostSeconds, plannedSeconds, MAX_MISSED_FRACTION)) return [];
  const fraction = lostSeconds / plannedSeconds;
  const share = `${trim(lostSeconds)} of ${trim(plannedSeconds)} VU-seconds (${percent(fraction)})`;
  const crashes = failures.filter(({ kind }) => kind === PROCESS_CRASH);
  if (crashes.length > 0) {
    const { name, reason } = crashes[0]!;
    const count = crashes.reduce((sum, one) => sum + one.count, 0);
    const others = agents.lost > 0 ? ", some of them by agents that were lost" : "";
    const what = `${name} ${count > 1 ? "kept ending" : "ended"} (${onOneLine(reason)})`;
    return because(what, `that happened ${timesText(count)}, and ${share} were not run${others}; see the agents' logs`);
  }
  // A VU waits when a `unique` data table has no row left, so that table is the likely cause, and not the agents.
  if (failedIterations?.dataExhausted) return unsent(fraction, `${share} were not run`);
  const reason = `${share} were lost by the generator`;
  if (refusals?.length) return unsent(fraction, reason);
  const cause = mainCause(summary, {
    dropped: 0,
    lost: lostSeconds,
    loadIn: ({ plannedVUs = 0, lostVUs = 0 }) => [plannedVUs, lostVUs],
  });
  const isAtLimit = (summary.iterations.dropped["no_connection"] ?? 0) + errorCount(summary, "generator") > 0;
  if (agents.lost === 0 && (isAtLimit || (cause === null && isHeldUpByTarget(summary))))
    return shed(
      summary,
      fraction,
      `${reason}: agents ${isAtLimit ? "were" : "may have been"} ${AT_LIMIT} (the run's log says which)`,
    );
  if (cause !== null) return unsent(fraction, `${share} were lost, ${explained(cause, summary)}`, cause);
  const blocked = followsK6(summary) ? ", or the script may have blocked a load thread" : "";
  return unsent(
    fraction,
    `${reason}; ${UNKNOWN_CAUSE}; agents may also have been ${AT_LIMIT}${blocked}; see their logs`,
  );
}

export function hasRunOutOfResources(summary: Summary): boolean {
  const count = errorCount(summary, "generator");
  return isTooMuch(count, attemptsOf(summary, count), MAX_MISSED_FRACTION);
}

function starvedVus(summary: Summary): Reason[] {
  const why = starvation(summary);
  return why === null
    ? []
    : because(
        "the generator was kept from running, so its VUs sent too little",
        `${why}; raise its CPU limit, or stop other work on its machine`,
      );
}

/** Reports iterations that count as started although their requests never left the agent. */
function unsentRequests(summary: Summary): Reason[] {
  const countOf = (kind: string): number => errorCount(summary, kind);
  const { total, bytesSent } = summary.requests;
  if (hasRunOutOfResources(summary)) {
    const exhausted = countOf("generator");
    const all = attemptsOf(summary, exhausted);
    const share = `${exhausted} of ${all} requests (${percent(exhausted / all)})`;
    return shed(
      summary,
      exhausted / all,
      `${share} were given up, because an agent ran out of ports, file descriptors or memory`,
    );
  }
  // Check `bytesSent`, because a request that the target redirected elsewhere also counts as blocked.
  if (countOf("blocked") === 0 || countOf("blocked") + countOf("capture") < total || bytesSent > 0) return [];
  return because(
    "the run sent no load",
    "its requests were blocked by the plan's targets or by the agents' --allow-target; add their address to both",
  );
}

/** Only this many periods are listed, so that a swarm that keeps losing agents does not flood the summary. */
const MAX_SPANS = 10;

/** Returns one text, such as `up to 10 from 7s to 25s`, for each period in which VUs were lost. */
export function lostVuSpans({ series, durationSeconds }: Summary): string[] {
  const widthS = intervalS(series.map(({ t }) => t));
  const spans: { fromS: number; toS: number; max: number }[] = [];
  for (const { t, lostVUs = 0 } of series) {
    if (lostVUs === 0) continue;
    const last = spans.at(-1);
    if (last === undefined || t - last.toS > widthS / 2) spans.push({ fromS: t, toS: t + widthS, max: lostVUs });
    else Object.assign(last, { toS: t + widthS, max: Math.max(last.max, lostVUs) });
  }
  const texts = spans.slice(0, MAX_SPANS).map(({ fromS, toS, max }) => {
    return `up to ${trim(max)} from ${duration(fromS * 1000)} to ${duration(Math.min(toS, durationSeconds) * 1000)}`;
  });
  return spans.length > MAX_SPANS ? [...texts, `and ${spans.length - MAX_SPANS} more periods`] : texts;
}
