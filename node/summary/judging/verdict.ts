// Says whether a run passed and why not. Every report opens with this verdict, and it agrees with the exit code.

import { EXIT } from "../../common/errors.ts";
import type { Outcome, Period, Summary } from "../../core/summary-type.ts";
import { counted } from "../format.ts";
import { nounOf } from "../metrics.ts";
import { periodsOf } from "../periods.ts";
import { hasEnded, hasHeld, lacksData, stateText } from "../state.ts";
import { baselineClause } from "./causes.ts";
import { exitCode, type Finding, findingsOf, type Warning, warningsOf } from "./findings.ts";
import { HAPPENED, headlinePeriods } from "./happened.ts";
import type { Weight } from "./rules.ts";
import { NO_REQUEST } from "./untested.ts";

export interface Verdict {
  readonly word: "PASSED" | "FAILED" | "INCOMPLETE";
  readonly tone: "good" | "warn" | "bad";
  /** The reasons why the run did not pass, the most serious first. Reports list the periods of the timeline themselves. */
  readonly reasons: readonly string[];
  /** The text after `word`: what decided the run, or the evidence if it passed, and then its most serious periods. */
  readonly headline: string;
  /** True if the headline leaves out reasons or their details. */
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

/** A headline has this many reasons, or this many doubts if the run has passed. Lesser ones follow in the report. */
const MAX_HEADLINE_REASONS = 3;
const MAX_HEADLINE_DOUBTS = 2;
/** The banner of a page lists this many reasons. The table of thresholds has the rest. */
const MAX_BANNER_REASONS = 10;

/**
 * Adds `outcome` to the summary of a run that has ended or is partial. A command that imitates another tool may pass
 * that tool's exit `code`, and `reasons` for it.
 */
export function withOutcome(summary: Summary, code = exitCode(summary), reasons: readonly string[] = []): Summary {
  if (!hasEnded(summary) && !summary.partial) return summary;
  const findings = findingsOf(summary);
  const has = (weight: Weight): boolean => findings.some((one) => one.weight === weight);
  const isIncomplete = INCOMPLETE.includes(code) && has("decides");
  const ofZero = summary.partial || has("untested") ? "incomplete" : "passed";
  const result = code === EXIT.pass ? ofZero : isIncomplete ? "incomplete" : "failed";
  if (result === "passed") return { ...summary, outcome: { result, exitCode: code, reasons: [] } };
  const { periods = [], own = [] } = Object.groupBy(reasonsAmong(findings, result), ({ topic }) =>
    topic === HAPPENED ? "periods" : "own",
  );
  const all = [...reasons, ...own.map(({ text }) => text)];
  const isExplained = result === "failed" ? all.some((text) => text !== NO_REQUEST) : all.length > 0;
  if (!isExplained) all.unshift(`the test set the exit code ${code}`);
  return { ...summary, outcome: { result, exitCode: code, reasons: [...all, ...periods.map(({ text }) => text)] } };
}

/** Returns the findings that say why a run has not passed. Each cause is named once. */
function reasonsAmong(findings: readonly Finding[], result: Outcome["result"]): Finding[] {
  const leftOut = new Set<Weight>(result === "failed" ? ["doubt"] : ["doubt", "cause of failure"]);
  const reasons = new Map<string, Finding>();
  // A rule does not explain its own further findings.
  for (const ofRule of Map.groupBy(findings, ({ topic, weight }) => `${topic} ${weight}`).values()) {
    if (leftOut.has(ofRule[0]!.weight)) continue;
    for (const finding of ofRule) reasons.set(finding.text, finding);
    for (const weight of ofRule[0]!.explains ?? []) leftOut.add(weight);
  }
  return [...reasons.values()];
}

/** Returns the stored outcome, or today's version of it if an earlier release may have judged or worded it otherwise. */
function currentOutcome(summary: Summary): Outcome | undefined {
  const stored = summary.outcome;
  // Earlier releases stored "passed" even if the run never tested the target.
  if (stored === undefined || stored.result === "passed") return withOutcome(summary, stored?.exitCode).outcome;
  // Another tool's judgement changes the exit code or adds reasons, and cannot be worked out again.
  const own = withOutcome(summary).outcome;
  const isOwn = own?.result === stored.result && own.exitCode === stored.exitCode;
  return isOwn && (summary.timeline === undefined || own.reasons.length === stored.reasons.length) ? own : stored;
}

export function verdictOf(summary: Summary): Verdict {
  const outcome = currentOutcome(summary);
  if (outcome === undefined) {
    const headline = `the run is still ${stateText(summary)}`;
    return { word: "INCOMPLETE", tone: "warn", reasons: [headline], headline, isShortened: false };
  }
  const { result } = outcome;
  if (result === "passed") return passed(summary);
  const findings = new Map(findingsOf(summary).map((one) => [one.text, one]));
  const own = outcome.reasons.filter((text) => findings.get(text)?.topic !== HAPPENED);
  const isLoadMissing = own.some((text) => findings.get(text)?.topic === "rate not met");
  const { named, clauses } = headlinePeriods(summary, isLoadMissing);
  const briefs = own.flatMap((text, i) => {
    const finding = findings.get(text);
    return i > 0 && isToldBy(named, finding) ? [] : (finding?.brief ?? text);
  });
  const headline = [...[...new Set(briefs)].slice(0, MAX_HEADLINE_REASONS), ...clauses].join("; ");
  // Without a timeline, only the stored reasons say why load is missing.
  const reasons = isLoadMissing && summary.timeline === undefined ? (summary.outcome?.reasons ?? own) : own;
  return {
    word: result === "failed" ? "FAILED" : "INCOMPLETE",
    tone: result === "failed" ? "bad" : "warn",
    reasons,
    headline,
    isShortened: reasons.some((text) => !headline.includes(text)),
  };
}

function isToldBy(periods: readonly Period[], finding: Finding | undefined): boolean {
  return periods.some(({ kind }) => finding?.toldBy?.includes(kind));
}

/**
 * Returns the banner at the top of the console and the HTML report. It has the same headline as the terminal, and
 * below it the reasons that the headline does not give in full. `warnings` omits any warning that a reason already states.
 */
export function bannerOf(
  summary: Summary,
): Pick<Verdict, "word" | "tone" | "headline" | "reasons"> & { warnings: Warning[] } {
  const { word, tone, headline, reasons } = verdictOf(summary);
  const shown = reasons.slice(0, MAX_BANNER_REASONS);
  const warnings = warningsOf(summary).filter(({ text }) => !shown.some((reason) => reason.endsWith(text)));
  return {
    word,
    tone,
    headline,
    reasons: shown.filter((text) => !headline.includes(text)),
    warnings: warnings.reverse(),
  };
}

/** Returns the verdict of a passed run. It is amber if there are warnings, or problems in a run without thresholds. */
function passed(summary: Summary): Verdict {
  const { thresholds, requests, baseline } = summary;
  const held = thresholds.filter(hasHeld).length;
  const empty = thresholds.filter(lacksData).length;
  const findings = findingsOf(summary);
  const { named, clauses } = headlinePeriods(summary, false);
  // What causes failures comes before the failures, because the line has only the first doubts.
  const ordered = findings.toSorted((a, b) => Number(b.weight === "cause") - Number(a.weight === "cause"));
  const doubts = new Set(ordered.flatMap((one) => (one.clause === "" || isToldBy(named, one) ? [] : one.clause)));
  const share = held === thresholds.length ? "" : `${held} of `;
  const rest = empty === 0 ? "" : `, ${empty} had no data`;
  const limits = thresholds.length === 0 ? [] : [`${share}${counted(thresholds.length, "threshold")} held${rest}`];
  if (baseline !== undefined) {
    limits.push(baselineClause(baseline));
    doubts.delete(baselineClause(baseline));
  }
  const isClean = doubts.size === 0 && clauses.length === 0;
  const parts = [
    limits.join("; ") || "no thresholds were set",
    ...clauses,
    ...[...doubts].slice(0, MAX_HEADLINE_DOUBTS),
    ...(isClean && requests.total > 0 ? [`${counted(requests.total, nounOf(summary))}, none failed`] : []),
  ];
  const hasWarning = periodsOf(summary).length > 0 || findings.some(({ warning }) => warning !== null);
  const isSure = held === thresholds.length && !hasWarning && (held > 0 || isClean);
  return {
    word: "PASSED",
    tone: isSure ? "good" : "warn",
    reasons: [],
    headline: parts.join("; "),
    isShortened: false,
  };
}
