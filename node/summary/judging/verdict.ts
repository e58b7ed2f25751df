// Says whether a run passed and why not. Every report opens with this verdict, and it agrees with the exit code.

import { EXIT } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import type { Outcome, Summary } from "../../core/summary-type.ts";
import { widthOf } from "../columns.ts";
import { counted } from "../format.ts";
import { nounOf } from "../metrics.ts";
import { withoutOutageStart } from "../outages.ts";
import { hasEnded, hasHeld, isFailing, lacksData, stateText } from "../state.ts";
import { baselineClause, crossedText } from "./causes.ts";
import { exitCode, type Finding, findingsOf, type Warning, warningsOf } from "./findings.ts";
import type { Weight } from "./rules.ts";
import { NO_REQUEST } from "./untested.ts";

export interface Verdict {
  readonly word: "PASSED" | "FAILED" | "INCOMPLETE";
  readonly tone: "good" | "warn" | "bad";
  /** The reasons why the run did not pass, the most serious first. */
  readonly reasons: readonly string[];
  /** The text after `word`. It gives the reasons, or the evidence if the run passed. It is never cut off. */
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

/** A headline leaves out details and lesser reasons to fit this width. Its main reason stays whole, however long. */
const LINE_COLUMNS = 80;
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
  const own = reasonsAmong(findings, result);
  // An outage comes even before the tool's reasons, because it is likely to have caused them.
  const at = own[0]?.topic === "outage" ? own.findLastIndex(({ topic }) => topic === "outage") + 1 : 0;
  const all = result === "passed" ? [] : own.map(({ text }) => text).toSpliced(at, 0, ...reasons);
  const isExplained = result === "failed" ? all.slice(at).some((text) => text !== NO_REQUEST) : all.length > 0;
  if (result !== "passed" && !isExplained) all.splice(at, 0, `the test set the exit code ${code}`);
  return { ...summary, outcome: { result, exitCode: code, reasons: all } };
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
  return isOwn && own.reasons.length === stored.reasons.length ? own : stored;
}

export function verdictOf(summary: Summary): Verdict {
  const outcome = currentOutcome(summary);
  if (outcome === undefined) {
    const headline = `the run is still ${stateText(summary)}`;
    return { word: "INCOMPLETE", tone: "warn", reasons: [headline], headline, isShortened: false };
  }
  const { result, reasons } = outcome;
  if (result === "passed") return passed(summary);
  const word = result === "failed" ? "FAILED" : "INCOMPLETE";
  const candidates = [reasons.join("; "), ...shortHeadlines(summary, outcome)];
  const headline = candidates.find((text) => fits(word, text)) ?? candidates.at(-1)!;
  return {
    word,
    tone: result === "failed" ? "bad" : "warn",
    reasons,
    headline,
    isShortened: headline !== candidates[0],
  };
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

function fits(word: Verdict["word"], headline: string): boolean {
  return widthOf(printable(`${word}: ${headline}`)) <= LINE_COLUMNS;
}

/** Returns headlines for the reasons, from longest to shortest. The last has only the most serious reason. */
function shortHeadlines(summary: Summary, { result, reasons }: Outcome): string[] {
  // Earlier releases stored the same regressions with the runs in front, and 0.6 with more digits in their percentages.
  const keyOf = (text: string): string =>
    /^(?:worse than the baseline(?: \(runs? [^)]*\))?: )?(.* went from \S+ to [^\s,;]+)/s.exec(text)?.[1] ?? text;
  const briefs = new Map(reasonsAmong(findingsOf(summary), result).map(({ text, brief }) => [keyOf(text), brief]));
  const all = [...new Set(reasons.map((text) => briefs.get(keyOf(text)) ?? text))];
  const [named, count] = [
    crossedText(summary),
    `${counted(summary.thresholds.filter(isFailing).length, "threshold")} crossed`,
  ];
  return all.flatMap((_, dropped) => {
    const kept = all.slice(0, all.length - dropped);
    const short = kept.map((text) => (text === named ? count : text)).join("; ");
    return [kept.join("; "), short, ...(kept.length > 1 ? [withoutOutageStart(short, summary)] : [])];
  });
}

/** Returns the verdict of a passed run. It is amber if there are warnings, or problems in a run without thresholds. */
function passed(summary: Summary): Verdict {
  const { thresholds, requests, baseline } = summary;
  const held = thresholds.filter(hasHeld).length;
  const empty = thresholds.filter(lacksData).length;
  const findings = findingsOf(summary);
  // What causes failures comes before the failures, because the line may have room for only one of them.
  const ordered = findings.toSorted((a, b) => Number(b.weight === "cause") - Number(a.weight === "cause"));
  const doubts = new Set(ordered.map(({ clause }) => clause).filter((clause) => clause !== ""));
  const share = held === thresholds.length ? "" : `${held} of `;
  const rest = empty === 0 ? "" : `, ${empty} had no data`;
  const limits = thresholds.length === 0 ? [] : [`${share}${counted(thresholds.length, "threshold")} held${rest}`];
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
  // An outage comes even before the thresholds, which may hold although the target was down.
  const outage = findings.find(({ topic }) => topic === "outage");
  if (outage !== undefined && limits.length === 0) parts.push(parts.shift()!);
  if (outage !== undefined) parts.unshift(...parts.splice(parts.indexOf(outage.clause), 1));
  // The first doubt stays even if the line gets longer, or the run would seem to have passed without any.
  const needed = 1 + parts.findIndex((part) => doubts.has(part) || part === outage?.clause);
  const line = (): string => {
    const whole = parts.join("; ");
    return parts.length === 1 || fits("PASSED", whole) ? whole : withoutOutageStart(whole, summary);
  };
  while (parts.length > Math.max(1, needed) && !fits("PASSED", line())) parts.pop();
  const isSure =
    held === thresholds.length && findings.every(({ warning }) => warning === null) && (held > 0 || doubts.size === 0);
  return {
    word: "PASSED",
    tone: isSure ? "good" : "warn",
    reasons: [],
    headline: line(),
    isShortened: false,
  };
}
