// Gives reports the verdict with which they open. It is read from the run's outcome, which judge.ts has made.

import type { Summary } from "../../core/summary-type.ts";
import { periodsOf } from "../periods.ts";
import { hasHeld, stateText } from "../state.ts";
import { type Warning, warningsOf } from "./findings.ts";
import { judgementOf } from "./judge.ts";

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

/** The banner of a page lists this many reasons. The table of thresholds has the rest. */
const MAX_BANNER_REASONS = 10;

export function verdictOf(summary: Summary): Verdict {
  const outcome = judgementOf(summary);
  if (outcome === undefined) {
    const headline = `the run is still ${stateText(summary)}`;
    return { word: "INCOMPLETE", tone: "warn", reasons: [headline], headline, isShortened: false };
  }
  const { result, headline, findings } = outcome;
  const reasons = findings.filter(({ reason }) => reason).map(({ text }) => text);
  const isShortened = reasons.some((text) => !headline.includes(text));
  if (result === "failed") return { word: "FAILED", tone: "bad", reasons, headline, isShortened };
  if (result === "incomplete") return { word: "INCOMPLETE", tone: "warn", reasons, headline, isShortened };
  const hasWarning = periodsOf(summary).length > 0 || findings.some(({ warning }) => warning !== undefined);
  const { thresholds } = summary;
  const isSure = !hasWarning && thresholds.every(hasHeld) && (thresholds.length > 0 || findings.length === 0);
  return { word: "PASSED", tone: isSure ? "good" : "warn", reasons, headline, isShortened };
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
