// Renders the text summary, with the verdict as its first and last line. The full form has k6's layout (thresholds,
// checks, custom metrics, requests, execution, network), then the failures, iteration counts, errors and warnings.

import { printable } from "../../common/printable.ts";
import { webLinkOf } from "../../common/web-link.ts";
import type { Metric, Summary } from "../../core/summary-type.ts";
import { VITAL_PREFIX } from "../../metrics/series/vitals.ts";
import { READ_DELAY_METRIC } from "../../plan/syntax/thresholds.ts";
import { agentCountText, peakNote } from "../agents.ts";
import { packed, UNWRAPPED, wrapped } from "../columns.ts";
import { movedLines } from "../comparing/moved.ts";
import { failedIterationCounts } from "../failures.ts";
import { bytes, duration, percent, perSecond, trim } from "../format.ts";
import { findingsOf, warningsOf, warningText } from "../judging/findings.ts";
import { periodWarnings } from "../judging/happened.ts";
import { adviceFor } from "../judging/hints.ts";
import { lostVuSpans } from "../judging/missing-load.ts";
import { generatorText, timingText } from "../judging/own-delay.ts";
import { testKindOf } from "../judging/test-kind.ts";
import { verdictOf } from "../judging/verdict.ts";
import { absentHeader } from "../judging/warnings.ts";
import { followsK6 } from "../k6-conventions.ts";
import {
  baseName,
  isCustom,
  isOfCalls,
  isOfDelivery,
  isQueried,
  phasesOf,
  phaseText,
  protocolsOf,
  sendsNoOwnHttp,
  withoutCalls,
} from "../metrics.ts";
import { runName } from "../run-name.ts";
import { select } from "../selection.ts";
import { withEachCauseOnce } from "../shared-causes.ts";
import { stateText } from "../state.ts";
import { countedSecondsOf, measuredSeconds, measuredIterations } from "../warm-up.ts";
import { subjectOf } from "./subject.ts";
import { compactResults, compactThresholds } from "./text-compact.ts";
import {
  captureLines,
  checkLines,
  commonLines,
  failureLines,
  happenedLines,
  markedThresholds,
  moreLines,
  pageLines,
  partLines,
  slowestLines,
  slowestRequestLines,
  stepLines,
  zoneLines,
} from "./text-lists.ts";
import { leftOutLines, line, metricLines, type NamedMetric, shareOf, type Style, styleOf } from "./text-parts.ts";

export interface TextOptions extends Pick<Style, "trendCells" | "failuresCommand"> {
  /** Enables ANSI colours. */
  readonly colour?: boolean;
  /** Long lists are cut down to the entries that matter most, unless this is set. */
  readonly listsAll?: boolean;
  readonly mode?: "compact" | "full";
}

/** Returns the text of the summary, ending with a line feed. */
export function summaryText(untrusted: Summary, options: TextOptions = {}): string {
  const { colour = false, listsAll = false, mode = "compact", trendCells, failuresCommand } = options;
  const summary = withPrintableNames(untrusted);
  const style = { ...styleOf(colour, listsAll, mode === "compact"), trendCells, failuresCommand };
  const { word, tone, headline, reasons } = verdictOf(untrusted);
  // The verdict stays on one line, so that a search of the log finds all of it.
  const verdict = style[tone](style.strong(printable(`${word}: ${headline}`))) + UNWRAPPED;
  const warnings = warningsOf(untrusted)
    // In compact mode, omit "warn" thresholds here. They are already listed, and would distract from failed ones.
    .filter(({ topic }) => (mode === "full" || topic !== "warn threshold") && !topic.startsWith("uneven"))
    .map((warning) => style[warning.topic === "warn threshold" ? "warn" : "bad"](printable(warningText(warning))));
  // List only the reasons that the verdict, the thresholds and the warnings do not already show.
  const said = [verdict, ...warnings].join("\n");
  const ofThresholds = findingsOf(untrusted).filter(({ topic }) => topic.endsWith("threshold"));
  const crossed = new Set(ofThresholds.map(({ text }) => printable(text)));
  const unsaid = reasons.map(printable).filter((text) => !crossed.has(text) && !said.includes(text));
  const listed = select(unsaid, style.limit);
  const sections = [
    [
      verdict,
      ...listed.shown.map((text) => `  - ${text}`),
      ...leftOutLines(listed, "reason", style),
      ...unevenLines(untrusted, style),
    ],
    happenedLines(untrusted, style, headline),
    movedLines(summary.baseline?.moved).map((text) => `  ${text}`),
    ...(mode === "full" ? fullSections : compactSections)(summary, style, untrusted),
    warnings,
    [verdict],
  ];
  return textOf(sections, style);
}

/** These warnings tell the user what to do, so they are printed beside another tool's summary too. */
export const NOTED_TOPICS = ["variable not sent", "default threshold"];

/** Returns a verdict's reasons in full, one per line, for a command that prints no summary. */
export function reasonsText(summary: Summary): string {
  const { word, reasons } = verdictOf(summary);
  const notes = warningsOf(summary).filter(({ topic }) => NOTED_TOPICS.includes(topic));
  const start = word === "FAILED" ? "the run failed" : "the run is incomplete";
  const happened = word === "PASSED" ? [] : periodWarnings(summary);
  const all = [...reasons.map((text) => `${start}: ${text}`), ...[...notes, ...happened].map(warningText)];
  const style = styleOf(false, false, false);
  const listed = select(all, style.limit);
  return [...listed.shown.map(printable), ...leftOutLines(listed, "reason", style)].map((text) => `${text}\n`).join("");
}

/** Returns what another tool's summary lacks: who changed the run, its link, timeline, instances, agents, zones, and what its failures share. */
export function supplementText(untrusted: Summary, options: TextOptions): string {
  const { colour = false, listsAll = false, failuresCommand, mode } = options;
  const style = { ...styleOf(colour, listsAll, false), failuresCommand };
  const facts = subjectIn(untrusted, mode).filter(([label]) =>
    ["warm-up", "renewed", "clients", "changes", "cost"].includes(label),
  );
  const ofDivision = warningsOf(untrusted).filter(
    ({ topic }) => topic === "numbers skipped" || topic === "too few VUs",
  );
  const notes = [...absentHeader(untrusted), ...ofDivision.map(warningText)];
  return textOf(
    [
      [...subject(facts, style), ...grafanaLines(untrusted, style)],
      happenedLines(untrusted, style),
      [...unevenLines(untrusted, style), ...notes.map((text) => style.warn(`  ! ${printable(text)}`))],
      pageLines(withPrintableNames(untrusted), style),
      ...partLines(untrusted, style),
      zoneLines(untrusted, style),
      commonLines(untrusted, style),
      slowestRequestLines(untrusted, style),
      moreLines(untrusted, style),
      slowestLines(untrusted, style),
    ],
    style,
  );
}

/** The instances and agents that stand out say where it is slow, so they follow the verdict at once. */
function unevenLines(untrusted: Summary, style: Style): string[] {
  const uneven = warningsOf(untrusted).filter(({ topic }) => topic.startsWith("uneven"));
  return uneven.map((warning) => style.warn(`  ! ${printable(warningText(warning))}`));
}

function textOf(sections: readonly string[][], style: Style): string {
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map((each) => `${wrapped(each, style.columns).join("\n")}\n`).join(""))
    .join("\n");
}

function fullSections(summary: Summary, style: Style, untrusted: Summary): string[][] {
  return [
    [...header(summary, style), ...subject(subjectOf(summary), style), ...grafanaLines(untrusted, style)],
    thresholds(summary, style),
    [`  ${style.strong("█ TOTAL RESULTS")}`],
    checks(summary, style),
    custom(summary, style),
    requests(summary, style),
    stepLines(summary, style),
    pageLines(summary, style),
    ...partLines(untrusted, style),
    zoneLines(untrusted, style),
    execution(summary, style),
    network(summary, style),
    byPrefix(summary, style, "WEBSOCKET", "ws_"),
    byPrefix(summary, style, "SERVER-SENT EVENTS", "sse_"),
    byPrefix(summary, style, "TOKENS", "llm_"),
    byPrefix(summary, style, "TARGET", "target_"),
    failureLines(untrusted, style),
    slowestRequestLines(untrusted, style),
    moreLines(untrusted, style),
    slowestLines(untrusted, style),
    ledger(summary, style),
    errors(summary, style),
    captureLines(summary, style),
  ];
}

function compactSections(summary: Summary, style: Style, untrusted: Summary): string[][] {
  const folded = (one: Summary): Summary => (Number.isFinite(style.limit) ? withEachCauseOnce(one).summary : one);
  const failures = failureLines(folded(untrusted), style);
  const rest = folded(summary);
  const { iterations, agents, vuTime } = summary;
  const isExact = iterations.started === iterations.scheduled && (vuTime?.lostSeconds ?? 0) < 1;
  const isWell = agents.lost === 0 && agents.coverage === 1;
  const run: [string, string[]][] = isWell
    ? [["run", [`${summary.run}, on ${agentCountText(summary)}`]]]
    : [
        ["run", [summary.run]],
        ["agents", [agentsText(summary, style, "")]],
      ];
  // The list of failures shows every error, so the "errors" line is needed only if it adds advice about the plan.
  const isExplained =
    failures.length > 0 && rest.errors.every(({ kind }) => adviceFor(kind, testKindOf(summary)) === null);
  return [
    [...subject([...run, ...subjectIn(summary, "compact")], style), ...grafanaLines(untrusted, style)],
    compactThresholds(summary, style),
    compactResults(summary, style),
    stepLines(summary, style),
    pageLines(summary, style),
    ...partLines(untrusted, style),
    zoneLines(untrusted, style),
    failures,
    slowestRequestLines(untrusted, style),
    moreLines(untrusted, style),
    slowestLines(untrusted, style),
    isExact ? [] : ledger(summary, style),
    isExplained ? [] : errors(rest, style),
    captureLines(rest, style),
  ];
}

/** The cost matters only to those who size a swarm, so they have to ask for the full summary. */
function subjectIn(summary: Summary, mode: TextOptions["mode"]): ReturnType<typeof subjectOf> {
  return subjectOf(summary).filter(([label]) => label !== "cost" || mode === "full");
}

function subject(facts: ReturnType<typeof subjectOf>, style: Style): string[] {
  return facts.flatMap(([label, entries]) =>
    entries.map((entry, i) => `  ${style.faint((i === 0 ? label : "").padEnd(7))} ${style.name(entry)}`),
  );
}

/** A link works only if it is neither clipped nor wrapped. */
function grafanaLines({ grafanaLink }: Summary, style: Style): string[] {
  const link = webLinkOf(grafanaLink);
  return link === null ? [] : [`  ${style.faint("grafana")} ${link}${UNWRAPPED}`];
}

/** Returns a copy with control characters escaped in every string and key, so that only our colour codes remain. */
function withPrintableNames<T>(value: T): T {
  if (typeof value === "string") return printable(value) as T;
  if (Array.isArray(value)) return value.map(withPrintableNames) as T;
  if (typeof value !== "object" || value === null) return value;
  const entries = new Map<string, unknown>();
  for (const [key, each] of Object.entries(value)) {
    let name = printable(key);
    // Two keys can be equal after escaping, so append a space to keep both entries.
    while (entries.has(name)) name += " ";
    entries.set(name, withPrintableNames(each));
  }
  return Object.fromEntries(entries) as T;
}

function header(summary: Summary, style: Style): string[] {
  const lasted = duration(summary.durationSeconds * 1000);
  const state = summary.partial ? `${style.bad("partial")}, last seen ${stateText(summary)}` : stateText(summary);
  const run = `run ${style.strong(summary.run)}`;
  const name = `${summary.label === undefined ? "plan" : "label"} ${runName(summary)}`;
  return packed("  ", [run, name, `${state} after ${lasted}`, agentsText(summary, style, "agents ")]);
}

function agentsText(summary: Summary, style: Style, label: string): string {
  const { planned, reported, lost, coverage } = summary.agents;
  const agents = `${label}${reported} of ${planned} reported${peakNote(summary)}`;
  const notes = [lost > 0 ? `${lost} lost` : "", coverage < 1 ? `coverage ${percent(coverage)}` : ""].filter(Boolean);
  return notes.length === 0 ? agents : style.bad([agents, ...notes].join(", "));
}

function thresholds(summary: Summary, style: Style): string[] {
  const selection = markedThresholds(summary, style);
  if (selection.shown.length === 0) return [];
  const lines = [...Map.groupBy(selection.shown, ({ metric }) => metric)].flatMap(([metric, results]) => [
    "",
    `    ${style.name(metric)}`,
    ...results.map(({ mark, text }) => `    ${mark} ${text}`),
  ]);
  return [`  ${style.strong("█ THRESHOLDS")}`, ...lines, ...leftOutLines(selection, "passed threshold", style)];
}

/** Returns the entries of `metrics` whose metric, without any tags, matches. */
function metricsOf({ metrics }: Summary, matches: (name: string) => boolean): NamedMetric[] {
  return Object.entries<Metric>(metrics).filter(([selector]) => matches(baseName(selector)));
}

/** Returns the lines of a total such as `http_reqs`, followed by those of its submetrics, such as `http_reqs{name:x}`. */
function total(summary: Summary, style: Style, name: string, ...figures: string[]): string[] {
  const tagged = metricsOf(summary, (each) => each === name).filter(([selector]) => selector !== name);
  return [...line(name, ...figures), ...metricLines(tagged, style, name)];
}

function checks(summary: Summary, style: Style): string[] {
  const all = Object.values(summary.checks);
  if (all.length === 0) return [];
  const passes = all.reduce((sum, check) => sum + check.passes, 0);
  const count = all.reduce((sum, check) => sum + check.passes + check.fails, 0);
  const tagged = metricsOf(summary, (name) => name === "checks").filter(([selector]) => selector !== "checks");
  return [
    ...line("checks_total", String(count), perSecond(count, measuredSeconds(summary))),
    ...line("checks_succeeded", shareOf(passes, count)),
    ...metricLines(tagged, style, "checks"),
    ...line("checks_failed", shareOf(count - passes, count)),
    "",
    ...checkLines(summary, style),
  ];
}

function custom(summary: Summary, style: Style): string[] {
  const section = (title: string, isListed: (name: string) => boolean): string[] => {
    const lines = metricLines(metricsOf(summary, isListed), style);
    return lines.length === 0 ? [] : [`    ${style.strong(title)}`, ...lines];
  };
  const isOfBrowser = (name: string): boolean =>
    summary.browser !== undefined && /^browser_(?:data|http_req|web_vital)_/.test(name);
  const isOwn = (name: string): boolean =>
    isCustom(name) &&
    !isOfDelivery(name) &&
    !isOfCalls(summary, name) &&
    !isQueried(summary, name) &&
    !isOfBrowser(name);
  const sections = [
    section("CUSTOM", isOwn),
    section("DELIVERY", isOfDelivery),
    section("BROWSER", (name) => isOfBrowser(name) && !name.startsWith(VITAL_PREFIX)),
    section("WEB_VITALS", (name) => isOfBrowser(name) && name.startsWith(VITAL_PREFIX)),
  ];
  return sections.filter((lines) => lines.length > 0).flatMap((lines, i) => (i === 0 ? lines : ["", ...lines]));
}

/** The heading names the run's protocols. The metrics keep their `http_` names, which thresholds use too. */
function requests(summary: Summary, style: Style): string[] {
  const { unanswered } = summary.requests;
  const { total: count, failed } = withoutCalls(summary);
  const isListed = (name: string): boolean => !isCustom(name) && /^(http_req_(?!failed)|grpc_|messages)/.test(name);
  const status = Object.entries(summary.status).map(([code, each]) => `${code}: ${each}`);
  const failures = shareOf(failed, count);
  const ofHttp = [
    ...metricLines(metricsOf(summary, isListed), style),
    ...total(summary, style, "http_req_failed", failed > 0 ? style.bad(failures) : failures),
    ...total(summary, style, "http_reqs", String(count), perSecond(count, measuredSeconds(summary))),
  ];
  return [
    `    ${style.strong(protocolsOf(summary).join(", "))}`,
    ...(sendsNoOwnHttp(summary) ? [] : ofHttp),
    ...metricLines(
      metricsOf(summary, (name) => isOfCalls(summary, name)),
      style,
    ),
    ...(unanswered === 0 ? [] : line("http_reqs_unanswered", style.bad(String(unanswered)))),
    ...(status.length === 0 ? [] : line("http_status", ...status)),
  ];
}

function execution(summary: Summary, style: Style): string[] {
  const { started, completed, dropped } = summary.iterations;
  const measured = measuredIterations(summary);
  const ofScript = summary.metrics["dropped_iterations"] as { count: number } | undefined;
  const droppedTotal = followsK6(summary)
    ? (ofScript?.count ?? 0)
    : Object.values(dropped).reduce((sum, count) => sum + count, 0);
  const droppedText = style.bad(`${droppedTotal}   ${perSecond(droppedTotal, countedSecondsOf(summary))}`);
  const { verdict } = summary.generator;
  const lostVUs = lostVuSpans(summary);
  const trends = metricsOf(summary, (name) =>
    ["group_duration", "iteration_duration", "pacing_error", READ_DELAY_METRIC].includes(name),
  );
  const failed = failedIterationCounts(summary.failedIterations).map(([why, count]) => style.bad(`${count} by ${why}`));
  return [
    `    ${style.strong("EXECUTION")}`,
    ...(droppedTotal === 0 ? [] : total(summary, style, "dropped_iterations", droppedText)),
    ...metricLines(trends, style),
    ...total(summary, style, "iterations", String(measured), perSecond(measured, measuredSeconds(summary))),
    ...(started > completed ? line("iterations_interrupted", String(started - completed)) : []),
    ...(failed.length === 0 ? [] : line("iterations_ended_early", ...failed)),
    ...metricLines(
      metricsOf(summary, (name) => name === "vus" || name === "vus_max"),
      style,
    ),
    ...phasesOf(summary).flatMap(([name, phase]) => line(name, phaseText(phase))),
    ...(lostVUs.length === 0 ? [] : line("vus_lost", style.bad(lostVUs.join(", ")))),
    ...line("generator", (verdict === "ok" ? style.good : style.bad)(generatorText(summary))),
    ...timingText(summary).flatMap((text) => line("timing", text)),
  ];
}

function network(summary: Summary, style: Style): string[] {
  const { bytesReceived, bytesSent } = summary.requests;
  const lines = (name: string, sizeBytes: number): string[] => {
    const rate = measuredSeconds(summary) === 0 ? 0 : sizeBytes / measuredSeconds(summary);
    return total(summary, style, name, bytes(sizeBytes), `${bytes(rate)}/s`);
  };
  return [`    ${style.strong("NETWORK")}`, ...lines("data_received", bytesReceived), ...lines("data_sent", bytesSent)];
}

function byPrefix(summary: Summary, style: Style, title: string, prefix: string): string[] {
  const metrics = metricsOf(
    summary,
    (name) => name.startsWith(prefix) && (!isCustom(name) || isQueried(summary, name)),
  );
  return metrics.length === 0 ? [] : [`    ${style.strong(title)}`, ...metricLines(metrics, style)];
}

/** Prints scheduled = started + dropped + lost with the drop reasons, so that every due iteration is accounted for. */
function ledger(summary: Summary, style: Style): string[] {
  const { scheduled, started, madeUp, dropped, lost } = summary.iterations;
  const reasons = Object.entries(dropped).filter(([, count]) => count > 0);
  const sum = reasons.reduce((total, [, count]) => total + count, 0);
  const named = reasons.length === 0 ? "" : ` (${reasons.map(([reason, count]) => `${count} ${reason}`).join(", ")})`;
  return [
    `  ${style.strong("ledger")}  scheduled ${scheduled} = started ${started}${madeUp ? ` (${madeUp} behind schedule)` : ""} + dropped ${sum}${named} + lost ${lost}`,
    ...(summary.vuTime === undefined ? [] : [`          ${vuTimeText(summary.vuTime)}`]),
  ];
}

/** Formats the planned, run and lost VU time of the `constant-vus` and `ramping-vus` scenarios. */
export function vuTimeText({ plannedSeconds, lostSeconds }: NonNullable<Summary["vuTime"]>): string {
  return `VU-seconds planned ${trim(plannedSeconds)} = run ${trim(plannedSeconds - lostSeconds)} + lost ${trim(lostSeconds)}`;
}

function errors(summary: Summary, style: Style): string[] {
  if (summary.errors.length === 0) return [];
  const all = summary.errors.toSorted((a, b) => b.count - a.count).map(({ kind, count }) => `${kind}: ${count}`);
  const advice = summary.errors.flatMap(({ kind }) => {
    const text = adviceFor(kind, testKindOf(summary));
    return text === null ? [] : [`          ${kind}: ${text}`];
  });
  return [...packed(`  ${style.bad("errors")}  `, all, undefined, style.columns), ...advice];
}
