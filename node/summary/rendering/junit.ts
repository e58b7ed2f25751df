// Renders a summary as JUnit XML for CI systems, with one test case per threshold, check and cause of failure. A case
// fails exactly when the run has not passed, or has not ended yet.

import type { Summary } from "../../core/summary-type.ts";
import { changeText } from "../change-view.ts";
import { briefFacts, countText, spanText } from "../examples.ts";
import { causeOf, onOneLine, sampleOf } from "../failures.ts";
import { type Warning, warningsOf, warningText } from "../judging/findings.ts";
import { periodWarnings } from "../judging/happened.ts";
import { adviceFor, explained, hintFor } from "../judging/hints.ts";
import { judgementOf } from "../judging/judge.ts";
import { lostVuSpans } from "../judging/missing-load.ts";
import { CLAIMS } from "../judging/rule.ts";
import { testKindOf } from "../judging/test-kind.ts";
import { escaped } from "../markup.ts";
import { measuredText, phasesOf } from "../metrics.ts";
import { hasEnded, isFailing, kindText, lacksData } from "../state.ts";
import { warmUpTexts } from "../warm-up.ts";
import { vuTimeText } from "./text.ts";

interface Case {
  readonly name: string;
  /** The failure message, or null if the test case did not fail. */
  readonly failure: string | null;
  /** The reason why the test case is reported as skipped, if it is. */
  readonly skipped?: string | null;
}

export function junit(summary: Summary): string {
  const warnings = warningsOf(summary);
  const thresholds = [
    ...thresholdCases(summary),
    endCase(summary, warnings),
    rateCase(summary, warnings),
    ...scriptCases(summary, warnings),
    ...baselineCases(summary),
    ...claimCases(summary),
  ];
  const checks = [...checkCases(summary), ...captureCases(summary)];
  const failures = failureCases(summary);
  const happened = periodWarnings(summary);
  const suites =
    suite("thresholds", thresholds, summary, notesOf(summary, [...warnings, ...happened])) +
    suite("checks", checks, summary, []) +
    (failures.length === 0 ? "" : suite("failures", failures, summary, []));
  const cases = [...thresholds, ...checks, ...failures];
  const counts = `tests="${cases.length}" failures="${cases.filter((each) => each.failure !== null).length}"`;
  const root = `<testsuites name="${escaped(summary.plan)}" ${counts}>\n${suites}</testsuites>`;
  return `<?xml version="1.0" encoding="UTF-8"?>\n${root}\n`;
}

function thresholdCases(summary: Summary): Case[] {
  const isFinal = hasEnded(summary) && !summary.partial;
  return summary.thresholds.map((result) => {
    const { metric, expression, ok } = result;
    const actual = `actual value ${measuredText(result, summary)}`;
    const name = `${metric}: ${expression}${kindText(result)}`;
    // JUnit has no warnings, and CI systems show a skipped case with its message without failing the build.
    if (!ok && !isFailing(result)) return { name, failure: null, skipped: `warning: ${actual}` };
    if (lacksData(result)) return { name, failure: null, skipped: "the threshold had no data" };
    const skipped = ok && !isFinal ? `${actual} so far, but the final value is unknown` : null;
    return { name, failure: ok ? null : actual, skipped };
  });
}

function endCase(summary: Summary, warnings: readonly Warning[]): Case {
  const name = "the run was not ended early";
  if (summary.partial) return { name, failure: textOf(warnings, "partial") };
  if (!hasEnded(summary)) return { name, failure: `it is still ${summary.state}` };
  const why =
    summary.abort === undefined ? "" : `; ${textOf(warnings, "not started", "setup failed", "aborted", "interrupted")}`;
  const isPlanned = summary.state === "finished" || summary.outcome?.result === "passed";
  return { name, failure: isPlanned ? null : `it was ${summary.state}${why}` };
}

/** Returns the cases of setup, of teardown and of `exec.test.fail()`, for a run that has them. */
function scriptCases(summary: Summary, warnings: readonly Warning[]): Case[] {
  const phases = phasesOf(summary).map(([name, { outcome, error }]): Case => {
    if (outcome === "failed" || outcome === "aborted" || outcome === "incomplete")
      return { name, failure: onOneLine(error ?? outcome) };
    return { name, failure: null, skipped: outcome === "passed" ? null : outcome };
  });
  const marked = { name: "the script did not mark the test as failed", failure: textOf(warnings, "marked as failed") };
  return summary.markedFailed === undefined ? phases : [...phases, marked];
}

/** The findings of these topics fail one of the other cases. */
const WITH_OWN_CASE = new Set([
  "threshold",
  "default threshold",
  "baseline",
  "rate not met",
  "partial",
  "interrupted",
  "stopped",
  "stopped at a ceiling",
  "not started",
  "setup failed",
  "teardown failed",
  "aborted",
  "marked as failed",
]);

/** Returns a failed case for each claim that any other finding denies. */
function claimCases(summary: Summary): Case[] {
  const all = (judgementOf(summary)?.findings ?? []).filter(({ claim }) => claim !== null);
  const denying = all.filter(({ reason, topic }, i) => (reason ?? i === 0) && !WITH_OWN_CASE.has(topic));
  return Array.from(
    Map.groupBy(denying, ({ claim }) => CLAIMS[claim!]),
    ([name, found]) => ({ name, failure: found.map(({ text }) => text).join("; ") }),
  );
}

function baselineCases({ baseline }: Summary): Case[] {
  if (baseline === undefined) return [];
  const { result, worse, notes } = baseline;
  const text = [...worse.map((one) => changeText(one)), ...notes].join("; ") || "no limit was set";
  const failure = result === "failed" || result === "incomplete" ? text : null;
  return [{ name: "the run is no worse than its baseline", failure, skipped: result === "none" ? text : null }];
}

/** This case passes only if the planned load was sent. It is skipped if the load differed for an acceptable reason. */
function rateCase(summary: Summary, warnings: readonly Warning[]): Case {
  const name = "the generator met the rate";
  const reasons = warnings.filter(({ topic }) => topic === "rate not met").map(({ text }) => text);
  if (reasons.length > 0 && summary.outcome?.result !== "passed") return { name, failure: reasons.join("; ") };
  if (summary.state !== "finished" || summary.partial)
    return { name, failure: null, skipped: "the run did not finish" };
  return { name, failure: null, skipped: textOf(warnings, "load changed", "limited by the plan", "not sent") };
}

function textOf(warnings: readonly Warning[], ...topics: Warning["topic"][]): string {
  return warnings
    .filter(({ topic }) => topics.includes(topic))
    .map(warningText)
    .join("; ");
}

function checkCases(summary: Summary): Case[] {
  const checksThresholdFailed = summary.thresholds.some((one) => isFailing(one) && one.metric.startsWith("checks"));
  return Object.entries(summary.checks).map(([name, { passes, fails }]) => {
    const failed = fails === 0 ? null : `${fails} of ${passes + fails} failed`;
    if (passes + fails === 0) return { name, failure: null, skipped: "never ran" };
    return checksThresholdFailed
      ? { name, failure: failed }
      : { name, failure: null, skipped: failed && `${failed}, which no threshold forbids` };
  });
}

/** A failed capture fails the run only through what follows from it, so it is reported as skipped. */
function captureCases({ failedCaptures = {} }: Summary): Case[] {
  return Object.entries(failedCaptures).map(([name, count]) => ({
    name: `capture ${name}`,
    failure: null,
    skipped: `found nothing in ${count} of the responses`,
  }));
}

/** A failure changes the exit code only through a threshold, so it is reported as skipped. */
function failureCases(summary: Summary): Case[] {
  return (summary.failures ?? []).map((failure) => {
    const hint = hintFor(failure, summary);
    const [first] = failure.examples ?? [];
    const example = first && `first: ${briefFacts(first, summary).join(", ")}`;
    const parts = [
      `failed ${countText(failure)}`,
      spanText(failure),
      example,
      sampleOf(failure),
      hint && `hint: ${hint}`,
    ];
    return { name: `${failure.name}: ${causeOf(failure)}`, failure: null, skipped: parts.filter(Boolean).join("; ") };
  });
}

/** Returns the notes that belong to no test case. They go into the `system-out` element. */
function notesOf(summary: Summary, warnings: readonly Warning[]): string[] {
  const lostVUs = lostVuSpans(summary);
  const advised = summary.errors.filter(({ kind }) => adviceFor(kind, testKindOf(summary)) !== null);
  return [
    ...warmUpTexts(summary).map((text) => `warm-up: ${text}`),
    ...(summary.vuTime === undefined ? [] : [vuTimeText(summary.vuTime)]),
    ...(lostVUs.length === 0 ? [] : [`VUs lost: ${lostVUs.join(", ")}`]),
    ...advised.map(({ kind, count }) => `errors: ${count} ${explained(kind, testKindOf(summary))}`),
    ...warnings.map(warningText),
  ];
}

function suite(name: string, cases: readonly Case[], summary: Summary, notes: readonly string[]): string {
  const lines = cases.map(({ name: caseName, failure, skipped }) => {
    const open = `    <testcase classname="${escaped(`${summary.plan}.${name}`)}" name="${escaped(caseName)}"`;
    if (skipped) return `${open}><skipped message="${escaped(skipped)}"/></testcase>`;
    return failure === null ? `${open}/>` : `${open}><failure message="${escaped(failure)}"/></testcase>`;
  });
  if (notes.length > 0) lines.push(`    <system-out>${notes.map(escaped).join("\n")}</system-out>`);
  const skipped = cases.filter((each) => each.skipped).length;
  const failures = cases.filter((each) => each.failure !== null).length;
  const time = summary.startedAt === null ? "" : ` timestamp="${escaped(summary.startedAt)}"`;
  const counts = `tests="${cases.length}" failures="${failures}" skipped="${skipped}" time="${summary.durationSeconds}"${time}`;
  return `  <testsuite name="${name}" ${counts}>\n${lines.map((each) => `${each}\n`).join("")}  </testsuite>\n`;
}
