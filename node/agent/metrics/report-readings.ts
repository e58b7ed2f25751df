// Converts a run's summary into the readings of its report (metrics/catalogue/report-meters.ts).

import { mostSeriousFirst } from "../../common/seriousness.ts";
import type { RunRecord } from "../../core/records.ts";
import { ownerOf } from "../../core/runs/actions.ts";
import type { Summary, ThresholdResult } from "../../core/summary-type.ts";
import type { Meter } from "../../metrics/catalogue/meter.ts";
import { labelValue, type Reading } from "../../metrics/catalogue/reading.ts";
import { ENDED_REVISION, REPORT_METERS as M } from "../../metrics/catalogue/report-meters.ts";
import { grafanaRangeOf } from "../../summary/grafana-range.ts";
import { verdictOf } from "../../summary/judging/verdict.ts";
import { durationsOfRun, measuredText } from "../../summary/metrics.ts";
import { currentPeriod, periodLabel, periodsOf, periodText } from "../../summary/periods.ts";
import { waitingText } from "../../summary/queued.ts";
import { SIDES } from "../../summary/rendering/happened.ts";
import { testName } from "../../summary/run-name.ts";
import { hasEnded, isFailing, kindText, lacksData, stateText } from "../../summary/state.ts";

/** Each of these takes a series, or three for a period. Crossed thresholds and the most serious periods are kept. */
const MAX_THRESHOLDS = 100;
const MAX_PERIODS = 20;
/** Azure Monitor allows 1,023 characters in a label's value, and Mimir 2,048 bytes. */
const MAX_SENTENCE_LENGTH = 600;

export const QUANTILES = [
  ["0.5", "med"],
  ["0.95", "p(95)"],
  ["0.99", "p(99)"],
] as const;

const NO_QUORUM = { state: "no quorum", headline: "too few agents can reach each other to carry the run on" };

export type Waiting = Parameters<typeof waitingText>[0];

export interface Moment {
  readonly nowMs: number;
  /** The interval of this agent's pushes. */
  readonly pushMs: number;
  /** It is null while this agent has a quorum. */
  readonly noQuorumSinceMs: number | null;
}

/**
 * The time of an agent without a quorum almost stands still. Its report then replaces that of an agent that has
 * crashed, but not that of a majority that goes on.
 */
function liveRevision({ nowMs, noQuorumSinceMs }: Moment): number {
  return Math.round(noQuorumSinceMs === null ? nowMs : noQuorumSinceMs + (nowMs - noQuorumSinceMs) / 1000) / 1000;
}

/**
 * Of two final summaries, the one that a command has judged wins, then the one with more results, as in the history,
 * and then the later one.
 */
export function revisionOf(summary: Summary, moment: Moment): number {
  if (!hasEnded(summary)) return liveRevision(moment);
  const { outcome, agents, requests, endedAt } = summary;
  const results = Math.min(ENDED_REVISION / 1000 - 1, agents.reported + requests.total);
  const seconds = endedAt === null ? 0 : Math.round((moment.nowMs - Date.parse(endedAt)) / 1000);
  return ENDED_REVISION * (outcome?.byCommand ? 2 : 1) + 1000 * results + Math.min(999, Math.max(0, seconds));
}

/** A large plan is gathered only every 15 s, and another agent needs about as long to take over from a crashed reporter. */
const nextReportByMs = ({ nowMs, pushMs }: Moment): number => nowMs + 30_000 + 3 * pushMs;

/** Reports a run that has not started. It needs no summary, which would take a query to every agent. */
export function waitingReadings({ spec, control }: RunRecord, waiting: Waiting, moment: Moment): Reading[] {
  const { state, headline } =
    moment.noQuorumSinceMs === null
      ? { state: waiting.queued === undefined ? "scheduled" : "queued", headline: waitingText(waiting) ?? "" }
      : NO_QUORUM;
  const reading = readerOf(spec.id, "");
  return [
    reading(
      M.info,
      liveRevision(moment),
      spec.plan.name,
      spec.plan.label ?? "",
      ownerOf(control).owner ?? "",
      state,
      "",
      "",
      headline,
    ),
    reading(M.time, spec.publishedAtMs / 1000, "from"),
    reading(M.time, nextReportByMs(moment) / 1000, "to"),
  ];
}

export function reportReadings(record: RunRecord, summary: Summary, moment: Moment): Reading[] {
  const { startedAt, requests, agents, generator } = summary;
  const reading = readerOf(record.spec.id, startedAt ?? "");
  const revision = revisionOf(summary, moment);
  const range = grafanaRangeOf(summary, moment.pushMs);
  const ofGenerator = startedAt === null ? "" : generator.verdict;
  const head = [
    reading(
      M.info,
      revision,
      testName(summary),
      summary.label ?? "",
      summary.owner ?? "",
      ...statusOf(summary),
      ofGenerator,
    ),
    reading(M.time, (range?.fromMs ?? record.spec.publishedAtMs) / 1000, "from"),
    reading(M.time, (range?.toMs ?? nextReportByMs(moment)) / 1000, "to"),
  ];
  if (startedAt === null) return head;
  const startSeconds = Date.parse(startedAt) / 1000;
  const durations = durationsOfRun(summary);
  const thresholds = summary.thresholds.toSorted((a, b) => Number(a.ok) - Number(b.ok)).slice(0, MAX_THRESHOLDS);
  return [
    ...head,
    reading(M.time, startSeconds, "start"),
    reading(M.requests, requests.total - requests.failed, "ok"),
    reading(M.requests, requests.failed, "fail"),
    ...(durations?.count
      ? QUANTILES.map(([quantile, key]) => reading(M.duration, durations[key] / 1000, quantile))
      : []),
    reading(M.pushInterval, moment.pushMs / 1000),
    // Without a quorum, nobody knows yet whether the other agents are lost or carry on.
    reading(M.load, summary.noQuorum ? Number.NaN : loadRatioOf(summary)),
    reading(M.lostAgents, summary.noQuorum ? Number.NaN : agents.lost),
    ...thresholds.map((one) => reading(M.threshold, revision, ...thresholdLabels(one, summary))),
    ...marksOf(summary).flatMap(({ side, text, atSeconds, seconds }, i) => [
      reading(M.period, revision, String(i + 1), side, text),
      reading(M.periodTime, startSeconds + atSeconds, String(i + 1), "start"),
      reading(M.periodTime, startSeconds + atSeconds + seconds, String(i + 1), "end"),
    ]),
  ];
}

/** The warm-up is marked like a period, because graphs show its failures and the verdict does not. */
function marksOf(summary: Summary): { side: string; text: string; atSeconds: number; seconds: number }[] {
  const periods = mostSeriousFirst(periodsOf(summary))
    .slice(0, MAX_PERIODS)
    .toSorted((a, b) => a.atSeconds - b.atSeconds)
    .map((period) => {
      // The whole sentence changes with each second of a live run, and each change would begin a new series.
      const text = hasEnded(summary) ? periodText(period, summary) : periodLabel(period, summary);
      return { ...period, side: SIDES[period.side].name, text };
    });
  if (summary.warmUp === undefined) return periods;
  const text = "the warm-up, which the graphs show and the summary leaves out";
  return [{ side: SIDES.test.name, text, atSeconds: 0, seconds: summary.warmUp.seconds }, ...periods];
}

export function loadRatioOf({ iterations, vuTime }: Summary): number {
  const ofIterations = iterations.scheduled > 0 ? iterations.started / iterations.scheduled : 1;
  const ofVuTime = vuTime?.plannedSeconds ? 1 - vuTime.lostSeconds / vuTime.plannedSeconds : 1;
  return Math.min(ofIterations, ofVuTime);
}

function readerOf(run: string, start: string): (meter: Meter, value: number, ...texts: string[]) => Reading {
  return (meter, value, ...texts) => {
    const labels = [run, start, ...texts.map((text) => labelValue(text, MAX_SENTENCE_LENGTH))];
    return { meter, labels, value, startMs: 0 };
  };
}

function statusOf(summary: Summary): [state: string, verdict: string, tone: string, headline: string] {
  if (summary.noQuorum) return [NO_QUORUM.state, "", "", NO_QUORUM.headline];
  if (hasEnded(summary)) {
    const { word, tone, headline } = verdictOf(summary);
    return [summary.state, word, tone, headline];
  }
  const period = currentPeriod(summary);
  const now = period === undefined ? [] : [`now: ${periodLabel(period, summary)}`];
  const crossed = summary.thresholds.filter(isFailing).map(({ metric }) => `${metric} is crossed so far`);
  return [stateText(summary), "", "", [...now, ...new Set(crossed)].join("; ")];
}

function thresholdLabels(threshold: ThresholdResult, summary: Summary): string[] {
  const { metric, expression, value, ok, level } = threshold;
  const name = `${metric}: ${expression}${kindText(threshold)}`;
  const result = ok ? (lacksData(threshold) ? "no data" : "held") : level === "warn" ? "warning" : "crossed";
  if (hasEnded(summary)) return [name, measuredText(threshold, summary), result];
  // Each new text begins a new series, so a live value has only two digits.
  const rounded = value === null ? null : Number(value.toPrecision(2));
  const text = measuredText({ ...threshold, value: rounded }, summary);
  return [name, rounded === value ? text : `about ${text}`, `${result} so far`];
}
