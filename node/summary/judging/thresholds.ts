// Says which thresholds were crossed or had no data, which endpoint is most to blame, and whether the generator can be.

import type { Histogram, Step, Summary, ThresholdResult } from "../../core/summary-type.ts";
import { type Expression, readExpression } from "../../plan/syntax/thresholds.ts";
import { firstNames } from "../format.ts";
import { baseName, measuredText } from "../metrics.ts";
import { shortageAdvice } from "../other-runs.ts";
import { briefName, endpointText, periodsOf } from "../periods.ts";
import { isFailing, lacksData, ownThresholds } from "../state.ts";
import { addedMs, inflation, MIN_EXPLAINED_FRACTION } from "./own-delay.ts";
import type { Reason, Subject } from "./reason.ts";

const REQUEST_DURATION = /^(?:http|grpc)_req_(?:duration|latency)$/;
const REQUEST_TIME = /^(?:(?:http|grpc)_req_|ws_connecting|sse_time_|llm_time_|call_duration)/;
/** The rows of the endpoints cover the same requests as a threshold without tags, or with only this one. */
const OF_ALL_ENDPOINTS = /^\w+(?:\{expected_response:\s*true\})?$/;

/** An endpoint is named if it has this part of the requests at fault, and they are this many times as common in it. */
const MIN_BLAMED_FRACTION = 0.5;
const TIMES_THE_OTHERS = 2;
/** The first line names this many thresholds without data. */
const MAX_NAMES = 2;

export function crossedReasons(summary: Summary): Reason[] {
  return reasonsOf(ownThresholds(summary).filter(isFailing), "threshold", summary);
}

export function crossedDefaults(summary: Summary): Reason[] {
  return reasonsOf(failingDefaults(summary), "default threshold", summary);
}

function failingDefaults({ thresholds }: Summary): ThresholdResult[] {
  return thresholds.filter((one) => one.default && !one.ok);
}

export function defaultHints(summary: Summary): string[] {
  const crossed = summary.state === "finished" ? failingDefaults(summary) : [];
  if (crossed.length === 0) return [];
  const flags = crossed.map(
    ({ metric }) => `--threshold '${metric}=${metric === "checks" ? "rate>0.95" : "rate<0.05"}'`,
  );
  return [`it applies where the test has none; to replace it, set your own, as in ${flags.join(" ")}`];
}

/** These expressions hold for any value. Tests use them to get a row in the summary, or to accept all failures. */
const ALWAYS_TRUE = /^(?:[\w().]+>=0|rate<=1)$/;

function lackingData(summary: Summary): ThresholdResult[] {
  return ownThresholds(summary).filter(
    (one) => lacksData(one) && one.level !== "warn" && !ALWAYS_TRUE.test(one.expression.replaceAll(" ", "")),
  );
}

/** Names each gauge of the target whose thresholds have not seen the run. */
export function withoutReadings(summary: Summary): Reason[] {
  const byMetric = new Map(lackingData(summary).flatMap(({ metric, unseen }) => (unseen ? [[metric, unseen]] : [])));
  const error = summary.observed?.error;
  return Array.from(byMetric, ([metric, { missing, due, end }]) => {
    const counts = missing > 0 ? [`${missing} of its ${due} readings`] : [];
    const brief = `the threshold on ${metric} lacks ${[...counts, ...(end ? ["the end of the run"] : [])].join(" and ")}`;
    return { brief, text: `${brief}; ${error ?? "they were NaN, or no agent could take them"}` };
  });
}

export function withoutData(summary: Summary): Reason[] {
  const empty = lackingData(summary).filter(({ unseen }) => unseen === undefined);
  const names = [...new Set(empty.map(({ metric }) => metric))];
  const brief = `${empty.length === 1 ? "the threshold" : "the thresholds"} on ${firstNames(names.map(briefName), MAX_NAMES)} had no data`;
  return names.map((name) => ({ text: `a threshold on ${name} had no data; ${adviceFor(name)}`, brief }));
}

function adviceFor(selector: string): string {
  const mended = selector.replace(/(?<=[{,]group:)(?!::)/, "::");
  if (mended !== selector) return `the tag of a group begins with "::", as in ${mended}`;
  return `check ${selector.includes("{") ? "its tags, and " : ""}that a healthy run reaches what adds to it`;
}

const isTime = (name: string): boolean =>
  !name.endsWith("_failed") && (REQUEST_TIME.test(name) || name.endsWith("_duration"));

function subjectsOf({ metric, isCondition }: ThresholdResult): Subject[] {
  if (isCondition) return ["failures", "unknown"];
  const name = baseName(metric);
  if (name === "checks") return ["checks"];
  if (name === "iteration_failed") return ["failures", "checks"];
  if (/^(?:http_req|call)_failed$/.test(name)) return ["failures"];
  if (isTime(name)) return ["times"];
  // Nothing says what a count or a metric of the test's own depends on, unless it selects responses by their status.
  return /[{,](?:status|expected_response):/.test(metric) ? ["failures", "unknown"] : ["times", "unknown"];
}

/** Tells whether a threshold on a duration was crossed, also one that only warns. */
export function hasCrossedDuration({ thresholds }: Summary): boolean {
  return thresholds.some((one) => !one.ok && !one.isCondition && isTime(baseName(one.metric)));
}

function reasonsOf(crossed: readonly ThresholdResult[], noun: string, summary: Summary): Reason[] {
  const textOf = (one: ThresholdResult, shown = (text: string): string => text): string =>
    `${noun} ${shown(one.metric)} ${shown(one.expression)} crossed (${measuredText(one, summary)})`;
  // A zone's selector stays in the name, or the threshold would seem to have failed in every zone.
  const names = new Set(crossed.map(({ metric }) => briefName(/[{,]zone:/.test(metric) ? metric : baseName(metric))));
  const [blamed] = crossed.flatMap((one) => blamedEndpoint(one, summary) ?? []);
  const what =
    crossed.length === 1
      ? textOf(crossed[0]!, briefName)
      : `${crossed.length} ${noun}s crossed (${[...names].join(", ")})`;
  const brief = blamed === undefined ? what : `${what}, mostly by ${endpointText(blamed, summary)}`;
  return crossed.map((one) => ({ text: textOf(one), brief, about: subjectsOf(one) }));
}

/** Returns the expression of a threshold that a time has exceeded, or null for any other threshold. */
function upperLimitOf({ expression }: ThresholdResult): Expression | null {
  const read = readExpression(expression, "http_req_duration");
  return read.ok && read.value.comparison.startsWith("<") && read.value.aggregator !== "count" ? read.value : null;
}

function blamedEndpoint(threshold: ThresholdResult, summary: Summary): string | undefined {
  const rows = Object.entries(summary.endpoints ?? summary.steps);
  const metric = baseName(threshold.metric);
  const limit = REQUEST_DURATION.test(metric) ? upperLimitOf(threshold) : null;
  if (rows.length < 2 || !OF_ALL_ENDPOINTS.test(threshold.metric)) return undefined;
  if (limit === null && metric !== "http_req_failed") return undefined;
  const atFault = (row: Step): number => (limit === null ? row.failed : countAbove(row.histogram, limit.bound));
  const counts = rows.map(([name, row]) => ({ name, requests: row.requests, faults: atFault(row) }));
  const worst = counts.reduce((most, one) => (one.faults > most.faults ? one : most));
  const others = (field: "requests" | "faults"): number => counts.reduce((sum, one) => sum + one[field], -worst[field]);
  const hasMost = worst.faults > 0 && worst.faults >= MIN_BLAMED_FRACTION * (worst.faults + others("faults"));
  const standsOut = worst.faults * others("requests") >= TIMES_THE_OTHERS * others("faults") * worst.requests;
  return hasMost && standsOut ? worst.name : undefined;
}

function countAbove(histogram: Histogram | undefined, limitMs: number): number {
  const { counts = [], offset = 0, scale = 0 } = histogram ?? {};
  const endOf = (i: number): number => 2 ** ((offset + i + 1) / 2 ** scale);
  return counts.reduce((sum, count, i) => sum + (endOf(i) > limitMs ? count : 0), 0);
}

/** Returns a reason if the generator's own delay is large enough to have crossed a threshold on a time. */
export function ownDelay(summary: Summary): Reason[] {
  const explained = summary.thresholds.filter(isFailing).filter((one) => {
    const limit = upperLimitOf(one);
    if (limit === null || one.value === null) return false;
    const delayMs = ownDelayMs(baseName(one.metric), limit, summary);
    return delayMs > 0 && delayMs >= MIN_EXPLAINED_FRACTION * (one.value - limit.bound);
  });
  if (explained.length === 0) return [];
  if (explained.some(({ metric }) => REQUEST_TIME.test(metric))) return [inflation(summary.generator)];
  const advice = shortageAdvice(summary, "cpu", "repeat the test with more CPU for it");
  const text = `the generator was overloaded, so the timings include its own delay; ${advice}`;
  return [{ text, brief: "the timings include the generator's own delay" }];
}

/** Returns the most that the generator may have added to one statistic of a metric. */
function ownDelayMs(metric: string, { aggregator }: Expression, summary: Summary): number {
  if (summary.generator.readDelay?.sparesDurations && REQUEST_DURATION.test(metric)) return 0;
  const isPercentile = typeof aggregator === "object";
  if (REQUEST_TIME.test(metric)) return addedMs(summary, isPercentile ? `p(${aggregator.percentile})` : aggregator);
  // An iteration, a group or a time of the script's own includes every wait for the generator, which nothing measures.
  const overloaded = periodsOf(summary).filter(({ kind }) => kind === "overloaded");
  const seconds = overloaded.reduce((sum, one) => sum + one.seconds, 0);
  const beyond = isPercentile ? 1 - aggregator.percentile / 100 : aggregator === "med" ? 0.5 : 0;
  return seconds >= beyond * summary.durationSeconds ? 1000 * seconds : 0;
}
