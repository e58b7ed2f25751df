// Turns a summary of an earlier release into one of today, when it is read. A summary keeps the outcome that it had.

import { EXIT } from "../common/errors.ts";
import type { Finding, Outage, Outcome, Period, SeriesPoint, StoredSummary, Summary } from "../core/summary-type.ts";
import { counted } from "./format.ts";
import { failedCalls, failedRequests } from "./judging/causes.ts";
import { hasThresholdOn } from "./judging/counts.ts";
import { OF_COMMAND } from "./judging/denials.ts";
import { RULES } from "./judging/findings.ts";
import { periodReasons } from "./judging/happened.ts";
import { withOutcome } from "./judging/judge.ts";
import { advised, type Reason } from "./judging/reason.ts";
import type { Rule } from "./judging/rule.ts";
import { debugAdvice } from "./judging/test-kind.ts";
import { hasOnlyThrown, throwingScenarios } from "./judging/unserved.ts";
import { mostlyUnanswered, untested } from "./judging/untested.ts";
import { baseName } from "./metrics.ts";

/** Returns a summary of today as it is. */
export function upgraded(stored: StoredSummary): Summary {
  const { outcome, ...rest } = stored;
  if (outcome?.findings !== undefined && outcome.headline !== undefined) return stored as Summary;
  const summary: Summary = { ...rest, ...unjudgedOf(rest) };
  const hasTimeline = rest.timeline !== undefined;
  // The periods that are derived here do not say what load they have cost, so they count as an incomplete list.
  const told: Summary = hasTimeline ? summary : { ...summary, timeline: timelineOf(rest), timelineOmitted: 0 };
  const found = withOutcome(told, {}, RULES_BEFORE_0_11).outcome;
  const judged = found && { outcome: outcome === undefined ? found : completed(outcome, found, told) };
  if (hasTimeline) return { ...summary, ...judged };
  const timeline = [...told.timeline!, ...overloadsOf(told)].sort((a, b) => a.atSeconds - b.atSeconds);
  return { ...summary, ...judged, timeline, series: withIdleAgents(rest.series) };
}

/** Before 0.9, any threshold on failures stood for all of them. */
function unjudgedOf({ unjudged, thresholds }: StoredSummary): Pick<Summary, "unjudged"> {
  const hasLimit = thresholds.some(
    ({ metric, level }) => level !== "warn" && /^(?:http_req|call)_failed$/.test(baseName(metric)),
  );
  return hasLimit ? { unjudged: unjudged ?? { failed: 0, withoutResponse: 0 } } : {};
}

/** Before 0.10, a summary told only of its outages and its lost agents. */
function timelineOf({ outages = [], unreported = [], agents }: StoredSummary): Period[] {
  const silent = outages.map(({ endpoints, ...rest }: Outage): Period => ({
    kind: "no_answer",
    side: "target",
    outage: true,
    ...rest,
    ...(endpoints && { names: endpoints }),
  }));
  const lost = [...Map.groupBy(unreported, ({ afterSeconds }) => Math.round(afterSeconds))].map(
    ([atSeconds, all]): Period => ({
      kind: "agent_lost",
      side: "generator",
      atSeconds,
      seconds: Math.max(...all.map(({ maxSeconds }) => maxSeconds)),
      names: all.map(({ agent }) => agent),
      count: all.length,
      share: all.length / Math.max(all.length, agents.planned),
    }),
  );
  return [...silent, ...lost].sort((a, b) => a.atSeconds - b.atSeconds);
}

/** Before 0.10, only the time series said when the generator was the limit. Requests that wait in an outage fill it too. */
function overloadsOf({ series, outages = [], durationSeconds }: Summary): Period[] {
  const periods: Period[] = [];
  for (const [i, { t, generator }] of series.entries()) {
    const endS = series[i + 1]?.t ?? Math.max(t, durationSeconds);
    if (generator !== "bottleneck" || outages.some((one) => endS > one.atSeconds && t < one.atSeconds + one.seconds))
      continue;
    const last = periods.at(-1);
    const atSeconds = last !== undefined && last.atSeconds + last.seconds >= t ? periods.pop()!.atSeconds : t;
    periods.push({ kind: "overloaded", side: "generator", atSeconds, seconds: endS - atSeconds });
  }
  return periods;
}

/** Before 0.9, a point counted only the agents that started an iteration, so with none due they are as many as before. */
function withIdleAgents(series: readonly SeriesPoint[]): SeriesPoint[] {
  let agents = 0;
  return series.map((point) => {
    const isIdle = point.started === 0 && point.target < 1 && point.lostVUs === undefined;
    agents = point.agents || (isIdle ? agents : 0);
    return { ...point, agents };
  });
}

/** Up to 0.10, failures alone did not fail a run, and a check that always passed showed that they were expected. */
function allFailed(summary: Summary): Reason[] {
  const { requests, checks, unjudged, metrics } = summary;
  if (Object.values(checks).some(({ passes, fails }) => passes > 0 && fails === 0)) return [];
  if (requests.failed >= requests.total && (unjudged ?? requests).failed > 0) return failedRequests(summary);
  const ofCalls = metrics["call_failed"];
  const areAllCalls = requests.failed === 0 && ofCalls?.type === "rate" && ofCalls.fails === 0;
  return areAllCalls && !hasThresholdOn(summary, "call_failed") ? failedCalls(summary) : [];
}

/** Up to 0.10, the history stored no outcome. A run that had not tested its target was INCOMPLETE, with exit code 0. */
const RULES_BEFORE_0_11: readonly Rule[] = [
  ...RULES.filter((rule) => rule.claim !== null && !rule.strict),
  {
    topic: "untested",
    when: "",
    claim: "target",
    weight: "untested",
    exitCode: EXIT.pass,
    label: "finished",
    strict: true,
    find: (one) => [
      ...(hasOnlyThrown(one) ? advised("every iteration ended with an exception", debugAdvice(one)) : untested(one)),
      ...[mostlyUnanswered, allFailed, throwingScenarios].flatMap((find) => find(one)),
    ],
  },
  ...RULES.filter(({ claim }) => claim === null),
  {
    topic: "tokens missing",
    when: "Agents of 0.6 took part in a run of 0.7.",
    claim: null,
    weight: "doubt",
    harmless: "",
    warning: true,
    clause: "not all LLM tokens were counted",
    find: ({ agents: { withoutTokens, reported } }) =>
      withoutTokens === undefined
        ? []
        : [`LLM tokens and errors within streams are missing for ${withoutTokens} of ${counted(reported, "agent")}`],
  },
  ...RULES.filter(({ topic }) => topic === "packages shared" || topic === "never started").map((rule): Rule => ({
    ...rule,
    claim: null,
    weight: "doubt",
    harmless: "",
  })),
];

/** Adds findings and a headline to an outcome that has only sentences. `found` is what the rules of its time give. */
function completed(given: NonNullable<StoredSummary["outcome"]>, found: Outcome, summary: Summary): Outcome {
  const { result, exitCode, reasons } = given;
  const periods = new Set(periodReasons(summary).map(({ text }) => text));
  if (result === found.result && exitCode === found.exitCode) {
    // Older releases worded their reasons otherwise, and some knew causes that the summary has not recorded.
    const isRecorded = (text: string): boolean => periods.has(text) || found.findings.some((one) => one.text === text);
    const others = reasons.filter((text) => !isRecorded(text));
    const findings = found.findings.map(({ reason, ...one }): Finding => {
      return reason && reasons.includes(one.text) ? { ...one, reason } : one;
    });
    const kept = others.map((text): Finding => ({ topic: OF_COMMAND, claim: null, text, reason: true }));
    return { ...given, headline: found.headline, findings: [...findings, ...kept] };
  }
  // Another tool or an older rule has decided the run, which cannot be worked out again.
  const harmless = found.findings.map(({ topic, text, warning }): Finding => ({
    topic,
    claim: null,
    text,
    ...(warning !== undefined && { warning }),
  }));
  if (result === "passed") {
    const { headline } = withOutcome(
      summary,
      {},
      RULES_BEFORE_0_11.filter(({ claim }) => claim === null),
    ).outcome!;
    return { ...given, headline, findings: harmless };
  }
  const [first = `the test set the exit code ${exitCode}`, ...others] = reasons.filter((text) => !periods.has(text));
  const findings: Finding[] = [
    { topic: OF_COMMAND, claim: "target", text: first, exitCode, label: result, reason: true },
    ...others.map((text): Finding => ({ topic: OF_COMMAND, claim: null, text, reason: true })),
  ];
  return { ...given, headline: [first, ...others.slice(0, 2)].join("; "), findings: [...findings, ...harmless] };
}
