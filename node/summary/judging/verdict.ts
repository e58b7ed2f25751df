// Says whether a run passed and why not. Every report opens with this verdict, and it agrees with the exit code.

import { EXIT } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import type { Baseline, Failure, Outcome, Regression, Summary } from "../../core/summary-type.ts";
import { listedAgentsText } from "../agents.ts";
import { changeText, figureName, sizeText } from "../change-view.ts";
import { clipped, MIN_WORD_COLUMNS, shortened, widthOf } from "../columns.ts";
import { causeOf } from "../failures.ts";
import { counted, duration } from "../format.ts";
import { baseName, measuredText, nounOf } from "../metrics.ts";
import { differencesOf } from "./differences.ts";
import { exitCode, hasEnded, hasLostTeardown, isFailing } from "./exit-code.ts";
import { type Reason, shortfallsOf } from "./missing-load.ts";
import { stateText } from "./outcome.ts";
import { addedText } from "./own-delay.ts";
import { errorCount, isHeldUpByTarget, silenceOf } from "./silence.ts";
import { type Warning, warningsOf, warningText } from "./warnings.ts";

export interface Verdict {
  readonly word: "PASSED" | "FAILED" | "INCOMPLETE";
  readonly tone: "good" | "warn" | "bad";
  /** The reasons why the run did not pass, the most serious first. */
  readonly reasons: readonly string[];
  /** The text after `word`. It gives the reasons, shortened to fit one line, or the evidence if the run passed. */
  readonly headline: string;
  readonly isShortened: boolean;
}

/** These exit codes mean that the target was not tested as planned, so the run has neither passed nor failed. */
const INCOMPLETE: readonly number[] = [
  EXIT.invalid,
  EXIT.stoppedByPerson,
  EXIT.rateNotMet,
  EXIT.unreachable,
  EXIT.interrupted,
];

/** The warnings that determine the exit code on their own. */
const DECIDING: readonly Warning["topic"][] = [
  "not started",
  "setup failed",
  "aborted",
  "teardown failed",
  "marked as failed",
];

/** The short form of each warning in the headline of a passed run. Other topics use the warning's full text. */
const CLAUSES: Partial<Record<Warning["topic"], (summary: Summary) => string>> = {
  baseline: ({ baseline }) => baselineClause(baseline!),
  "load changed": () => "the load was changed",
  "too many series": () => "a tag had too many values",
  "uneven agent": () => "an agent stands out",
  "uneven instance": () => "an instance of the target stands out",
  "sent in bursts": () => "the generator was paused and sent in bursts",
  "timings inflated": ({ generator }) => inflation(generator).brief,
  "not measured": ({ addresses }) =>
    addresses?.length === 0 ? "no response had the backend header" : "a threshold matched no sample",
  "tokens missing": () => "not all tokens were counted",
  "not observed": ({ observed }) =>
    observed!.failed > 0 ? "scrapes of the target's metrics failed" : "not every series was observed",
  "from another run": () => "messages of another run arrived",
  "not followed": () => "a subscriber joined late or left early",
  "short of CPU": ({ agents }) => `${counted(agents.shortOfCpu!.length, "agent")} ran short of CPU`,
  "results missing": ({ unreported }) => `the last results of ${counted(unreported!.length, "agent")} are missing`,
  "not ready": ({ unready }) => `${listedAgentsText(unready!)} sent no load for a time`,
  "numbers skipped": () => "iteration numbers were skipped",
  "too few VUs": () => "the VUs were too few for more agents",
  "iterations failed": () => "iterations ended early",
  "limited by the plan": () => "the plan's limits dropped iterations",
  "setup repeated": () => "the setup was repeated",
  "teardown repeated": () => "the teardown was repeated",
  "sent again": () => "requests were sent again",
  "error events": () => "streams sent error events",
  "not counted": () => "there were failures outside http_req_failed",
  "not sent": (summary) => `some ${nounOf(summary)}s were not sent`,
  "no success": (summary) => `no ${nounOf(summary)} succeeded`,
  "no answer": (summary) => silenceOf(summary)[0]!.brief,
  "rate not met": () => "some of the load was not sent",
  "variable not sent": ({ unsentVariables }) =>
    `${clipped(printable(unsentVariables!.join(", ")), MIN_WORD_COLUMNS)} did not reach the test`,
};

const NO_REQUEST = "no request was sent";

/** With these errors the target sent no response. */
export const NO_RESPONSE: ReadonlySet<string> = new Set(["timeout", "refused", "reset", "dns", "tls"]);

/** One brief stall of the machine can mark at most this many points of the time series as `bottleneck`. */
const MAX_STALLED_POINTS = 2;

/** The line of the verdict fits a terminal of this width. */
const LINE_COLUMNS = 80;
/** The banner of a page lists this many reasons. The table of thresholds has the rest. */
const MAX_BANNER_REASONS = 10;

/**
 * Adds `outcome` to the summary of a run that has ended or is partial. A command that imitates another tool may pass
 * that tool's exit `code`, and `reasons` for it.
 */
export function withOutcome(summary: Summary, code = exitCode(summary), reasons: readonly string[] = []): Summary {
  if (!hasEnded(summary) && !summary.partial) return summary;
  const isIncomplete = INCOMPLETE.includes(code) && exitCode(summary) !== EXIT.pass;
  const ofZero = summary.partial || untested(summary).length > 0 ? "incomplete" : "passed";
  const result = code === EXIT.pass ? ofZero : isIncomplete ? "incomplete" : "failed";
  const all = result === "passed" ? [] : [...reasons, ...reasonsOf(summary, result).map(({ text }) => text)];
  const isExplained = result === "failed" ? all.some((text) => text !== NO_REQUEST) : all.length > 0;
  if (result !== "passed" && !isExplained) all.unshift(`the test set the exit code ${code}`);
  return { ...summary, outcome: { result, exitCode: code, reasons: all } };
}

export function verdictOf(summary: Summary): Verdict {
  // Recompute a stored "passed" outcome, because earlier releases stored it even if the run never tested the target.
  const isJudged = summary.outcome !== undefined && summary.outcome.result !== "passed";
  const { outcome } = isJudged ? summary : withOutcome(summary, summary.outcome?.exitCode);
  if (outcome === undefined) {
    const headline = `the run is still ${stateText(summary)}`;
    return { word: "INCOMPLETE", tone: "warn", reasons: [headline], headline, isShortened: false };
  }
  const { result, reasons } = outcome;
  if (result === "passed") return passed(summary);
  const word = result === "failed" ? "FAILED" : "INCOMPLETE";
  const candidates = [reasons.join("; "), ...shortHeadlines(summary, outcome)];
  const headline = candidates.find((text) => fits(word, text)) ?? fitted(word, candidates.at(-1)!);
  return {
    word,
    tone: result === "failed" ? "bad" : "warn",
    reasons,
    headline,
    isShortened: headline !== candidates[0],
  };
}

/**
 * Returns the banner at the top of the console and the HTML report. The most serious reason is the headline, in full,
 * and the other reasons follow. `warnings` omits any warning that a reason already states.
 */
export function bannerOf(
  summary: Summary,
): Pick<Verdict, "word" | "tone" | "headline" | "reasons"> & { warnings: Warning[] } {
  const { word, tone, headline, reasons } = verdictOf(summary);
  const shown = reasons.slice(0, MAX_BANNER_REASONS);
  const warnings = warningsOf(summary).filter(({ text }) => !shown.some((reason) => reason.endsWith(text)));
  return { word, tone, headline: shown[0] ?? headline, reasons: shown.slice(1), warnings: warnings.reverse() };
}

function fits(word: Verdict["word"], headline: string): boolean {
  return widthOf(printable(`${word}: ${headline}`)) <= LINE_COLUMNS;
}

function fitted(word: Verdict["word"], headline: string): string {
  return fits(word, headline) ? headline : shortened(printable(headline), LINE_COLUMNS - `${word}: `.length);
}

/** Returns headlines for the reasons, from longest to shortest. The last has only the most serious reason. */
function shortHeadlines(summary: Summary, { result, reasons }: Outcome): string[] {
  // Release 0.6 stored the same reasons with more digits in their percentages.
  const keyOf = (text: string): string => text.replace(/ \([+-][\d.]+%\)$/, "");
  const briefs = new Map(reasonsOf(summary, result).map(({ text, brief }) => [keyOf(text), brief]));
  const all = [...new Set(reasons.map((text) => briefs.get(keyOf(text)) ?? text))];
  const [named, count] = [
    crossedText(summary),
    `${counted(summary.thresholds.filter(isFailing).length, "threshold")} crossed`,
  ];
  return all.flatMap((_, dropped) => {
    const kept = all.slice(0, all.length - dropped);
    return [kept.join("; "), kept.map((text) => (text === named ? count : text)).join("; ")];
  });
}

function crossedText({ thresholds }: Summary): string {
  const crossed = thresholds.filter(isFailing);
  // Keep a zone selector in the name, or the threshold would seem to have failed in every zone.
  const nameOf = (selector: string): string => (/[{,]zone:/.test(selector) ? selector : baseName(selector));
  const names = [...new Set(crossed.map(({ metric }) => nameOf(metric)))].join(", ");
  return crossed.length === 1
    ? `${names} ${crossed[0]!.expression} crossed`
    : `${crossed.length} thresholds crossed (${names})`;
}

/** Returns the verdict of a passed run. It is amber if there are warnings, or problems in a run without thresholds. */
function passed(summary: Summary): Verdict {
  const { thresholds, requests, agents, checks, generator, baseline } = summary;
  const held = thresholds.filter(({ ok }) => ok).length;
  const warnings = warningsOf(summary).filter(({ topic }) => topic !== "warn threshold");
  const failedChecks = Object.values(checks).filter(({ fails }) => fails > 0).length;
  const clauses = warnings
    .toReversed()
    .filter(({ topic }) => topic !== "no success" || requests.failed === 0)
    .map((warning) => CLAUSES[warning.topic]?.(summary) ?? warningText(warning));
  const doubts = new Set([
    ...unsentVariables(summary).map(({ brief }) => brief),
    ...[...silenceOf(summary), ...failedRequests(summary)].map(({ brief }) => brief),
    ...(agents.lost > 0 ? [`${counted(agents.lost, "agent")} lost`] : []),
    ...(summary.state === "stopped" ? ["the run was stopped"] : []),
    ...(generator.verdict === "bottleneck" ? ["the generator was overloaded"] : []),
    ...(failedChecks > 0 ? [`${counted(failedChecks, "check")} failed`] : []),
    ...clauses,
  ]);
  const share = held === thresholds.length ? "" : `${held} of `;
  const limits = thresholds.length === 0 ? [] : [`${share}${counted(thresholds.length, "threshold")} held`];
  if (baseline !== undefined) {
    limits.push(baselineClause(baseline));
    doubts.delete(baselineClause(baseline));
  }
  const parts = [
    limits.join("; ") || "no thresholds were set",
    ...(doubts.size > 0 || requests.total === 0
      ? doubts
      : [`${counted(requests.total, nounOf(summary))}, none failed`]),
  ];
  while (parts.length > 2 && !fits("PASSED", parts.join("; "))) parts.pop();
  const isSure = held === thresholds.length && warnings.length === 0 && (held > 0 || doubts.size === 0);
  return {
    word: "PASSED",
    tone: isSure ? "good" : "warn",
    reasons: [],
    headline: fitted("PASSED", parts.join("; ")),
    isShortened: false,
  };
}

function baselineClause({ runs, worse, drift }: Baseline): string {
  if (runs.length === 0) return "there was no baseline";
  if (worse.length === 0 && drift?.[0] !== undefined)
    return `${figureName(drift[0])} has become ${worseText(drift[0])} in small steps`;
  return `${worse.length === 0 ? "no " : ""}worse than ${counted(runs.length, "baseline")}`;
}

function worseText({ change, noise }: Regression): string {
  return change === null ? "worse" : `${sizeText(change, noise)} worse`;
}

function baselineReasons({ baseline }: Summary): Reason[] {
  if (baseline?.result === "incomplete") {
    const busy = "the run looks worse, but its machine was busy; repeat it";
    const brief = "the run cannot be judged against its baseline";
    return [
      { text: `${brief}: ${baseline.notes[0] ?? "they share no figure"}`, brief: baseline.busyMachine ? busy : brief },
    ];
  }
  if (baseline?.result !== "failed") return [];
  const { worse, runs, narrow } = baseline;
  const doubt = narrow ? "; this may be noise, as there are too few baselines to know" : "";
  return worse.map((one, i) => {
    const against = i === 0 ? ` (${runs.length === 1 ? "run" : "runs"} ${runs.join(", ")})` : "";
    return {
      text: `worse than the baseline${against}: ${changeText(one)}${i === 0 ? doubt : ""}`,
      brief:
        i === 0
          ? `${figureName(one)} is ${worseText(one)} than the baseline${narrow ? ", maybe by chance" : ""}`
          : `${worse.length} figures are worse`,
    };
  });
}

const plain = (text: string): Reason[] => [{ text, brief: text }];

function reasonsOf(summary: Summary, result: Outcome["result"]): Reason[] {
  const after = duration(summary.durationSeconds * 1000);
  if (summary.partial) return plain(`no results came after ${after}, so the end is unknown`);
  if (summary.differences?.length)
    return [...(isHeldUpByTarget(summary) ? silenceOf(summary) : []), ...differencesOf(summary)];
  const deciding = warningsOf(summary)
    .filter(({ topic }) => DECIDING.includes(topic))
    // Only the first warning keeps its full text in the brief form, because "setup failed" alone does not say why.
    .map((warning, i) => ({ text: warningText(warning), brief: i === 0 ? warningText(warning) : warning.topic }));
  if (summary.abort !== undefined && summary.abort.cause !== "script")
    return [...deciding, ...unsentVariables(summary)];
  const brief = crossedText(summary);
  const crossed = crossedReasons(summary).map((text) => ({ text, brief }));
  const unsent = summary.state === "finished" ? shortfallsOf(summary) : [];
  const isAborted = summary.state === "aborted" && summary.abort === undefined;
  const silence = silenceOf(summary);
  const isAllSaid = silence.length > 0 && errorCount(summary, "timeout") >= summary.requests.failed;
  const failed = result === "failed" ? [...ownDelay(summary), ...(isAllSaid ? [] : failedRequests(summary))] : [];
  const isExplained =
    deciding.length + silence.length + unsent.length > 0 || (result === "failed" && summary.requests.failed > 0);
  const ofTarget = [...crossed, ...baselineReasons(summary), ...failed, ...(isExplained ? [] : untested(summary))];
  if (hasLostTeardown(summary)) return [...unsent, ...deciding, ...silence, ...ofTarget, ...unsentVariables(summary)];
  return [
    ...deciding,
    ...(summary.state === "stopped" ? plain(`the run was stopped after ${after}`) : []),
    ...silence,
    ...(result === "failed" ? [...ofTarget, ...unsent] : [...unsent, ...ofTarget]),
    ...(isAborted ? plain(`a threshold aborted the run after ${after}`) : []),
    ...unsentVariables(summary),
  ];
}

function unsentVariables(summary: Summary): Reason[] {
  return warningsOf(summary)
    .filter(({ topic }) => topic === "variable not sent")
    .map((warning) => ({ text: warningText(warning), brief: CLAUSES[warning.topic]!(summary) }));
}

export function crossedReasons(summary: Summary): string[] {
  const crossed = summary.thresholds.filter(isFailing);
  return crossed.map((one) => `threshold ${one.metric} ${one.expression} crossed (${measuredText(one, summary)})`);
}

/**
 * Returns why a run has not tested its target as planned. As in k6, Locust and Artillery, the exit code then stays 0,
 * unless the command finds that the swarm is the cause (cli/follow/differences.ts). The verdict is not a pass.
 */
export function untested(summary: Summary): Reason[] {
  const { requests, errors, iterations, failedIterations, state } = summary;
  const sent = requests.total + requests.unanswered;
  const unreached = errors.reduce((sum, { kind, count }) => sum + (NO_RESPONSE.has(kind) ? count : 0), 0);
  const ended = errors.reduce((sum, { count }) => sum + count, 0);
  const isNothingSent = ended >= requests.total && requests.bytesSent + requests.bytesReceived === 0;
  const isAllFailed = requests.failed === requests.total && (unreached >= requests.total || isNothingSent);
  if (isAllFailed && requests.failed > 0) return failedRequests(summary);
  const thrown = failedIterations?.exception ?? 0;
  if (thrown > 0 && thrown >= iterations.completed) return plain("every iteration ended with an exception");
  if (state === "finished" && wereVusSlowed(summary))
    return plain("the generator was overloaded, so its VUs sent less than they should");
  // Check bytes too: a stream or subscription that stays open until the end never counts as a finished request.
  if (requests.total > 0 || requests.bytesReceived > 0) return [];
  if (state !== "finished") return sent > 0 ? [] : plain(NO_REQUEST);
  if (sent > 0) return plain(`the target did not answer any of ${counted(sent, nounOf(summary))}`);
  return plain(
    iterations.started > 0 && iterations.completed === 0 ? "no request or iteration ever ended" : NO_REQUEST,
  );
}

/** Returns true if a saturated generator slowed the VUs. VUs have no schedule, so no dropped iteration shows that. */
export function wereVusSlowed({ vuTime, generator, series }: Summary): boolean {
  if (vuTime === undefined || generator.verdict !== "bottleneck") return false;
  const judged = series.filter((point) => point.generator !== undefined);
  // Count "strained" too. Overloaded VUs tend to synchronise, so the thread looks idle while they all pause.
  const saturated = judged.filter((point) => point.generator !== "ok").length;
  return saturated > Math.max(MAX_STALLED_POINTS, judged.length / 2);
}

const REQUEST_DURATION = /^(?:http|grpc)_req_(?:duration|latency)\b/;

/** Returns a reason if the generator's own delay may have caused a threshold on a duration to fail. */
function ownDelay({ generator, thresholds }: Summary): Reason[] {
  const { readDelay } = generator;
  const ofTime = thresholds.filter((one) => isFailing(one) && /^\s*(?:p\(|avg|med|max)/.test(one.expression));
  const areSpared = readDelay?.sparesDurations && ofTime.every(({ metric }) => REQUEST_DURATION.test(metric));
  if (ofTime.length > 0 && readDelay !== undefined && !areSpared) return [inflation(generator)];
  if (ofTime.length === 0 || generator.verdict !== "bottleneck") return [];
  const text = "the generator was overloaded, so the timings include its own delay";
  return [{ text, brief: "the generator was overloaded" }];
}

function inflation(generator: Summary["generator"]): Reason {
  const added = addedText(generator);
  if (generator.readDelay?.sparesDurations)
    return { text: `the generator may have added ${added}`, brief: "first bytes may be timed late" };
  const brief = "the generator inflated the timings";
  return { text: `${brief}: it added ${added}`, brief };
}

function failedRequests(summary: Summary): Reason[] {
  const { requests, errors, failures = [] } = summary;
  if (requests.failed === 0) return [];
  const share = `${requests.failed} of ${counted(requests.total, nounOf(summary))}`;
  const timeouts = errorCount(summary, "timeout");
  if (timeouts >= requests.failed) return plain(`the target did not answer ${share}`);
  const top = failures.find(({ kind }) => kind === "status" || errors.some((error) => error.kind === kind));
  // A request that lacks a variable is not at fault, but the earlier step whose capture found nothing.
  const used = top?.kind === "capture" ? (/\{\{(.*)\}\}/.exec(top.reason)?.[1]?.split(/\W+/) ?? []) : [];
  const variableOf = ({ reason }: Failure): string => reason.split(",")[0]!;
  const missing = failures.find((each) => each.kind === "missing_capture" && used.includes(variableOf(each)));
  if (missing !== undefined) {
    const text = `${missing.name} did not capture ${missing.reason}, so ${share} failed`;
    return [{ text, brief: `${missing.name} did not capture ${variableOf(missing)}` }];
  }
  return [{ text: `${share} failed${top ? `, most often with ${causeOf(top)}` : ""}`, brief: `${share} failed` }];
}
