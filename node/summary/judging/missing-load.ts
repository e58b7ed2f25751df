// Finds the planned load that the generator failed to send, and explains it.

import type { IterationCounts, Period, Summary } from "../../core/summary-type.ts";
import { isTooMuch, MAX_MISSED_FRACTION } from "../../metrics/self-diagnosis.ts";
import { PROCESS_CRASH, THREAD_CRASH } from "../../metrics/series/series.ts";
import { listedAgentsText } from "../agents.ts";
import { intervalS } from "../chart.ts";
import { onOneLine, timesText } from "../failures.ts";
import { counted, duration, percent, trim } from "../format.ts";
import { followsK6 } from "../k6-conventions.ts";
import { nounOf } from "../metrics.ts";
import { shortageAdvice, takerText } from "../other-runs.ts";
import { briefName, periodsOf } from "../periods.ts";
import { firstLines } from "../selection.ts";
import { attemptsOf, errorCount, hasThresholdOn, scenarioOf, selectorsOn } from "./counts.ts";
import { causesOf, isHeldUpByTarget, missedIn, unexplainedText } from "./happened.ts";
import { starvation } from "./own-delay.ts";
import type { Reason } from "./reason.ts";

/**
 * A stricter limit on dropped iterations, which applies if the generator was diagnosed as the `bottleneck`. The
 * diagnosis uses the same limit (node/metrics/self-diagnosis.ts).
 */
const MAX_BOTTLENECK_DROPPED_FRACTION = 0.001;
/**
 * These drop reasons come from limits in the plan. Every other reason counts against the generator, including any that
 * a later version adds.
 */
const PLAN_LIMIT_REASONS: ReadonlySet<string> = new Set(["max_vus", "max_duration"]);

/** This is given for all late drops, because pauses that are too rare for `generator.pauses` cost load too. */
const LATE_LIMIT_ADVICE =
  "if the generator only stalled briefly, raise --late-limit so that iterations may start later";

/** A drop reason with more than this part of the missed iterations stands for all of them. */
const MOSTLY = 0.9;

const AT_LIMIT = "at their limit of memory, file descriptors or iterations in flight";

const because = (what: string, detail: string, brief = what): Reason[] => [{ text: `${what}: ${detail}`, brief }];

function unsent(fraction: number, text: string, rest = ""): Reason[] {
  return [{ text, brief: `${percent(fraction)} of the load was not sent${rest}`, fraction }];
}

/** Describes load that agents gave up at a limit. */
function shed(summary: Summary, fraction: number, text: string): Reason[] {
  const isOfOtherRun = takerText(summary, "limit") !== null;
  if (isHeldUpByTarget(summary) && !isOfOtherRun)
    return unsent(fraction, `${text}; requests that were waiting for the target pushed them to that limit`);
  const brief = `agents were at a limit, so ${percent(fraction)} of the load was not sent`;
  return [
    { text: `${text}; ${shortageAdvice(summary, "limit", "raise that limit, or use more agents")}`, brief, fraction },
  ];
}

/** Ends the sentence `what` with the causes that the timeline has for `missed` iterations or VU-seconds of `all`. */
function explained(
  summary: Summary,
  what: string,
  [missed, all]: readonly [number, number],
  amountOf: (period: Period) => number,
): Reason {
  const { because, unexplained } = causesOf(summary, missed, amountOf);
  // These have no time in the timeline, and are reasons of their own.
  const isTold = [refusals, emptyZones, crashedThreads, exhaustedData].some((find) => find(summary).length > 0);
  const rest = isTold ? "" : unexplainedText(unexplained);
  const blocked = followsK6(summary) ? "; the script may have blocked a load thread" : "";
  const likely = summary.unready?.length ? "; an agent may have been left out only after the start" : blocked;
  const guess = rest === "" ? "" : likely;
  const { lost } = summary.agents;
  const ofAgents = lost > 0 ? `; ${counted(lost, "agent")} crashed or lost contact with the swarm` : "";
  const advice = because === "" && !isTold ? `${ofAgents}; see the agents' logs` : "";
  return unsent(missed / all, `${what}${because && `, ${because}`}${rest}${guess}${advice}`, rest)[0]!;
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
    return because(
      "the run never started",
      "too few agents joined, an upgrade did not end, or it was queued for a week; see `loadswarm status`",
    );
  const shares = [missedIterations, lostVuTime, starvedVus, unsentRequests]
    .flatMap((find) => find(summary))
    .sort((a, b) => (b.fraction ?? 1) - (a.fraction ?? 1));
  const reasons = [
    ...refusals(summary),
    ...emptyZones(summary),
    ...crashedThreads(summary),
    ...exhaustedData(summary),
    // A headline has only the largest share, because two figures for "the load" would seem to contradict each other.
    ...shares.map((one) => ({ ...one, brief: shares[0]!.brief })),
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

/**
 * Counts the dropped iterations that count against the generator. A run that was ended early drops its rest on purpose, and
 * a ceiling has a rule of its own.
 */
function droppedByGenerator({ iterations, state, stoppedByTest }: Summary): number {
  const isExcused = (reason: string): boolean =>
    PLAN_LIMIT_REASONS.has(reason) ||
    reason === "ceiling" ||
    (reason === "stopped" && (state !== "finished" || stoppedByTest === true));
  return Object.entries(iterations.dropped).reduce((sum, [reason, count]) => sum + (isExcused(reason) ? 0 : count), 0);
}

/** Counts and describes what the plan's own limits have dropped of these iterations. */
export function droppedByPlan(summary: Summary, all: readonly IterationCounts[]): { count: number; text: string } {
  const countOf = (reason: string): number => all.reduce((sum, { dropped }) => sum + (dropped[reason] ?? 0), 0);
  const reasons = [...PLAN_LIMIT_REASONS].filter((reason) => countOf(reason) > 0);
  const count = reasons.reduce((sum, reason) => sum + countOf(reason), 0);
  const { scheduled } = summary.iterations;
  const ofTarget = periodsOf(summary).filter(({ side }) => side === "target");
  const hasWaited = 2 * ofTarget.reduce((sum, { withoutVu = 0 }) => sum + withoutVu, 0) > countOf("max_vus");
  const busy = `all VUs were busy (${hasWaited ? "they waited for the target" : "raise maxVUs, unless the target hung"})`;
  const causes = reasons.map((reason) => (reason === "max_vus" ? busy : "the time ran out (raise maxDuration)"));
  const share = `${count} of ${scheduled} iterations (${percent(count / scheduled)})`;
  return { count, text: `${share} were dropped, because ${causes.join(" or ")}` };
}

/** Reports what the plan's limits have dropped in the scenarios that no threshold on `dropped_iterations` selects. */
export function planLimits(summary: Summary): Reason[] {
  const { iterations, scenarios } = summary;
  const selected = selectorsOn(summary, "dropped_iterations").map(scenarioOf);
  if (selected.includes(undefined)) return [];
  const others = Object.entries(scenarios).filter(([name]) => !selected.includes(name));
  const { count, text } = droppedByPlan(
    summary,
    selected.length === 0 ? [iterations] : others.map(([, one]) => one.iterations),
  );
  // What the generator has missed is added, unless that is too much by itself and so has a reason of its own.
  const missed = count + (missedIterations(summary).length > 0 ? 0 : droppedByGenerator(summary) + iterations.lost);
  if (count === 0 || !isTooMuch(missed, iterations.scheduled, MAX_MISSED_FRACTION)) return [];
  const limit = iterations.dropped["max_vus"] ? "all VUs were busy" : "maxDuration ran out";
  const allow = "to allow that, set a threshold on dropped_iterations";
  return unsent(missed / iterations.scheduled, `${text}; ${allow}`, `, because ${limit}`);
}

/** Reports requests that were blocked, or that met a closed connection. A threshold on failures may expect those. */
export function unreachedRequests(summary: Summary): Reason[] {
  const { failures = [] } = summary;
  // A redirect that leaves the plan's targets is blocked too, but has a status and is an ordinary failure.
  const all = failures.filter(({ kind, status }) => (kind === "blocked" && status === 0) || kind === "idle_close");
  const count = all.reduce((sum, one) => sum + one.count, 0);
  const total = attemptsOf(summary, count);
  if (hasThresholdOn(summary, "http_req_failed") || !isTooMuch(count, total, MAX_MISSED_FRACTION)) return [];
  const brief = `${count} of ${total} ${nounOf(summary)}s (${percent(count / total)}) did not reach their destination`;
  return [{ text: `${brief}; see "${all[0]!.kind}" in the list of errors`, brief }];
}

/** `isTooMuch` lets a small run miss a little more, for a brief stall. The loss of an agent is no such stall. */
function wentWithAgent({ agents }: Summary, lost: number, planned: number): boolean {
  return agents.lost > 0 && lost > MAX_MISSED_FRACTION * planned;
}

function missedIterations(summary: Summary): Reason[] {
  const { iterations, generator } = summary;
  const { scheduled, lost } = iterations;
  const dropped = droppedByGenerator(summary);
  const missed = dropped + lost;
  const isBottleneck =
    generator.verdict === "bottleneck" && isTooMuch(dropped, scheduled, MAX_BOTTLENECK_DROPPED_FRACTION);
  if (!isBottleneck && !isTooMuch(missed, scheduled, MAX_MISSED_FRACTION) && !wentWithAgent(summary, lost, scheduled))
    return [];
  const share = `${missed} of ${scheduled} iterations (${percent(missed / scheduled)})`;
  const reason = `${share} were dropped or lost by the generator`;
  if (summary.refusals?.length) return unsent(missed / scheduled, reason);
  if (2 * (iterations.dropped["vus_elsewhere"] ?? 0) > missed)
    return unsent(missed / scheduled, `${reason}: the free VUs were on other agents; raise maxVUs or use fewer agents`);
  if ((iterations.dropped["no_connection"] ?? 0) > MOSTLY * missed)
    return shed(
      summary,
      missed / scheduled,
      `${share} were dropped, because agents were ${AT_LIMIT} (the run's log says which)`,
    );
  const found = explained(summary, `${share} were dropped or lost`, [missed, scheduled], missedIn);
  const isMostlyLate = 2 * (iterations.dropped["late"] ?? 0) > missed;
  return [
    isMostlyLate && takerText(summary, "cpu") === null
      ? { ...found, text: `${found.text}; ${LATE_LIMIT_ADVICE}` }
      : found,
  ];
}

function lostVuTime(summary: Summary): Reason[] {
  const { vuTime, refusals, failedIterations, failures = [], agents } = summary;
  if (vuTime === undefined) return [];
  const { lostSeconds, plannedSeconds } = vuTime;
  if (
    !isTooMuch(lostSeconds, plannedSeconds, MAX_MISSED_FRACTION) &&
    !wentWithAgent(summary, lostSeconds, plannedSeconds)
  )
    return [];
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
  if (refusals?.length) return unsent(fraction, `${share} were lost by the generator`);
  const isAtLimit = (summary.iterations.dropped["no_connection"] ?? 0) + errorCount(summary, "generator") > 0;
  if (isAtLimit && !periodsOf(summary).some(({ kind }) => kind === "agent_lost" || kind === "no_quorum"))
    return shed(summary, fraction, `${share} were lost, because agents were ${AT_LIMIT} (the run's log says which)`);
  const amountOf = ({ missedVuSeconds = 0 }: Period): number => missedVuSeconds;
  return [explained(summary, `${share} were lost`, [lostSeconds, plannedSeconds], amountOf)];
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
        `${why}; ${shortageAdvice(summary, "cpu", "raise its CPU limit, or stop other work on its machine")}`,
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
  const texts = spans.map(({ fromS, toS, max }) => {
    return `up to ${trim(max)} from ${duration(fromS * 1000)} to ${duration(Math.min(toS, durationSeconds) * 1000)}`;
  });
  return firstLines(texts, MAX_SPANS, "period");
}
