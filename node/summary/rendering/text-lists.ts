// Renders the parts of the text summary that grow with the plan: thresholds, steps, zones, checks, failures and traces.

import { printable } from "../../common/printable.ts";
import { traceUrlOf } from "../../common/trace-link.ts";
import type { Example, Failure, Summary } from "../../core/summary-type.ts";
import { VITALS } from "../../metrics/series/vitals.ts";
import { MAX_COLUMNS, packed, padded, UNWRAPPED, widthOf, wrapped } from "../columns.ts";
import { briefFacts, commonText, countText, hasExamples, spanText } from "../examples.ts";
import { causeOf, sampleOf, timesText } from "../failures.ts";
import { duration, percent } from "../format.ts";
import { adviceFor, hintFor } from "../judging/hints.ts";
import { partTables } from "../judging/outliers.ts";
import { testKindOf } from "../judging/test-kind.ts";
import { hasCrossedDuration } from "../judging/thresholds.ts";
import { aggregatorOf, measuredText, protocolOf, protocolsOf } from "../metrics.ts";
import {
  byGravity,
  rowName,
  select,
  selectCaptures,
  endpointsOf,
  selectChecks,
  selectFailures,
  type Selection,
  selectSteps,
} from "../selection.ts";
import { hasEnded, isFailing, kindText, lacksData } from "../state.ts";
import { HAPPENED_TITLE, lesserPeriodsText, selectHappenings } from "./happened.ts";
import { leftOutLines, type Style } from "./text-parts.ts";
import { pageName, selectPages, vitalCell } from "./vitals.ts";
import { selectZones, zoneColumns } from "./zones.ts";

const STEP_STATISTICS = ["avg", "med", "p(95)", "p(99)", "max"] as const;
const COMPACT_STEP_STATISTICS = ["med", "p(95)", "max"] as const;

export function markedThresholds(
  summary: Summary,
  style: Style,
): Selection<Record<"mark" | "metric" | "text", string>> {
  const held = hasEnded(summary) && !summary.partial ? style.good("✓") : "?";
  // Every failed threshold is shown, because each is a reason for the exit code.
  const limit = 2 * style.limit + summary.thresholds.filter(({ ok }) => !ok).length;
  // The first line says that the default thresholds have held.
  const listed = summary.thresholds.filter((one) => !(one.default && one.ok));
  const { shown, leftOut } = select(byGravity(listed), limit);
  const marked = shown.map((result) => {
    const { ok, metric, expression } = result;
    const actual = (result.isCondition ? "" : `${aggregatorOf(expression)}=`) + measuredText(result, summary);
    const mark = lacksData(result) ? "?" : ok ? held : isFailing(result) ? style.bad("✗") : style.warn("!");
    return {
      mark,
      metric,
      text: `'${expression}' ${style.faint(actual + kindText(result))}`,
    };
  });
  return { shown: marked, leftOut };
}

export function happenedLines(untrusted: Summary, style: Style, headline = ""): string[] {
  const { shown, leftOut } = selectHappenings(untrusted, headline, style.limit);
  if (shown.length === 0) return [];
  const width = Math.max(...shown.map(({ side }) => side.length));
  const lines = shown.flatMap(({ side, text }) =>
    wrapped(`    ${style.warn(side.padEnd(width))}  ${printable(text)}`, style.columns, width + 6),
  );
  const rest = leftOut === 0 ? [] : [`    ${style.faint(lesserPeriodsText(leftOut))}`];
  return [`  ${style.strong(HAPPENED_TITLE)}`, ...lines, ...rest];
}

/** Returns a table with a row for each step. A run with one step gets no table, because it would repeat the totals. */
export function stepLines(summary: Summary, style: Style): string[] {
  const listed = Number.isFinite(style.limit) ? summary : { ...summary, endpoints: summary.steps };
  if (Object.keys(endpointsOf(listed)).length < 2) return [];
  const selection = selectSteps(listed, style.limit);
  const isMixed = protocolsOf(summary).length > 1;
  const statistics = style.columns < MAX_COLUMNS ? COMPACT_STEP_STATISTICS : STEP_STATISTICS;
  const head = [...(isMixed ? ["protocol"] : []), "count", "failed", ...statistics];
  const rows = selection.shown.map(([, step]) => [
    ...(isMixed ? [protocolOf(step)] : []),
    String(step.requests),
    step.failed === 0 ? "-" : style.bad(percent(step.failed / step.requests)),
    ...statistics.map((name) => (step.duration.count === 0 ? "-" : duration(step.duration[name]))),
  ]);
  const names = selection.shown.map(([name]) => style.name(rowName(name, summary)));
  return [...tableLines("STEPS", head, names, rows, style), ...leftOutLines(selection, "step", style)];
}

export function pageLines(summary: Summary, style: Style): string[] {
  const selection = selectPages(summary, style.limit);
  if (selection.shown.length === 0) return [];
  const rows = selection.shown.map((page) => [
    String(page.views),
    ...VITALS.map((vital) => vitalCell(page, vital)).map(({ text, tone }) => (tone ? style[tone](text) : text)),
  ]);
  const names = selection.shown.map((page) => style.name(pageName(page, summary)));
  const head = ["views", ...VITALS.map((vital) => vital.toUpperCase())];
  return [...tableLines("PAGES, p(75)", head, names, rows, style), ...leftOutLines(selection, "page", style)];
}

/** Returns a table with a row per zone. It needs the unescaped summary, so that thresholds match the zones' names. */
export function zoneLines(untrusted: Summary, style: Style): string[] {
  const selection = selectZones(untrusted, style.limit);
  if (selection.shown.length === 0) return [];
  const columns = zoneColumns(untrusted, COMPACT_STEP_STATISTICS);
  const names = selection.shown.map(({ label, problems: [problem], withoutAgents }) => {
    const name = style.name(printable(label));
    if (problem === undefined) return name;
    return style[problem.tone](
      `${name} ${problem.tone === "bad" ? "✗" : "!"}${withoutAgents ? ` ${problem.text}` : ""}`,
    );
  });
  const rows = selection.shown.map((row) => columns.map(({ text }) => text(row)));
  const head = columns.map(({ title }) => title);
  return [...tableLines("ZONES", head, names, rows, style), ...leftOutLines(selection, "zone", style)];
}

/** Returns the tables of instances and agents, each as a section. */
export function partLines(untrusted: Summary, style: Style): string[][] {
  return partTables(untrusted).map(({ noun, rows, columns }) => {
    const head = columns.map(({ title }) => title);
    const selection = select(rows, style.limit);
    const names = selection.shown.map(({ label, finding }) =>
      finding === null ? style.name(printable(label)) : style.warn(`${style.name(printable(label))} !`),
    );
    const figures = selection.shown.map((row) => columns.map(({ text }) => text(row)));
    return [
      ...tableLines(`${noun.toUpperCase()}S`, head, names, figures, style),
      ...leftOutLines(selection, noun, style),
    ];
  });
}

/** Lays out a table. A name that is too long to fit beside its figures goes on a line of its own. */
function tableLines(heading: string, head: string[], names: string[], rows: string[][], style: Style): string[] {
  const widths = head.map((title, i) => rows.reduce((most, row) => Math.max(most, widthOf(row[i]!)), title.length));
  const figures = (row: readonly string[]): string =>
    row.map((cell, i) => " ".repeat(2 + widths[i]! - widthOf(cell)) + cell).join("");
  const widest = names.reduce((most, name) => Math.max(most, widthOf(name)), heading.length);
  const room = Math.min(widest, style.columns - 4 - widthOf(figures(head)));
  const rowLines = (name: string, row: string): string[] =>
    widthOf(name) <= room ? [`    ${padded(name, room)}${row}`] : [`    ${name}`, `    ${padded("", room)}${row}`];
  return [
    ...rowLines(style.strong(heading), style.faint(figures(head))),
    ...names.flatMap((name, i) => rowLines(name, figures(rows[i]!))),
  ];
}

export function checkLines(summary: Summary, style: Style): string[] {
  const selection = selectChecks(summary, style.limit);
  const lines = selection.shown.flatMap(([fullName, { passes, fails }]) => {
    const name = style.name(fullName);
    if (passes + fails === 0) return [`    - ${name}  ${style.faint("never ran")}`];
    if (fails === 0) return [`    ${style.good("✓")} ${name}`];
    const share = percent(passes / (passes + fails));
    return [`    ${style.bad("✗")} ${name}`, `      ${style.bad(`↳  ${share} — ✓ ${passes} / ✗ ${fails}`)}`];
  });
  return [...lines, ...leftOutLines(selection, "check", style)];
}

/** Lists the failures by step. It needs the unescaped summary, so that line feeds in samples can become spaces. */
export function failureLines(untrusted: Summary, style: Style): string[] {
  const selection = selectFailures(untrusted, style.limit);
  if (selection.shown.length === 0) return [];
  const given = new Set<string>();
  const newHint = (failure: Failure): string | null => {
    const [hint, advice] = [hintFor(failure, untrusted), adviceFor(failure.kind, testKindOf(untrusted))];
    // Skip a hint that was already given, or that the summary's "errors" line shows.
    if (hint === null || given.has(hint) || (advice !== null && hint.includes(advice.slice(1)))) return null;
    given.add(hint);
    return hint;
  };
  const steps = [...Map.groupBy(selection.shown, ({ name }) => name)].flatMap(([name, failures]) => [
    `    ${style.name(printable(rowName(name, untrusted)))}`,
    ...failures.flatMap((failure) => {
      const [sample, hint] = [sampleOf(failure), newHint(failure)];
      return [
        ...wrapped(
          `      ${style.bad("✗")} ${printable(`${causeOf(failure)}, ${countText(failure)}`)}`,
          style.columns,
          10,
        ),
        ...occurrenceLines(failure, untrusted, style),
        ...(sample === null ? [] : [`        ${style.faint(printable(sample))}`]),
        ...(failure.traceId === undefined ? [] : [`        ${traceText(untrusted, failure.traceId, style)}`]),
        ...(hint === null ? [] : [`        hint: ${printable(hint)}`]),
      ];
    }),
  ]);
  return [`  ${style.strong("█ FAILURES")}`, "", ...steps, ...leftOutLines(selection, "failure", style)];
}

/** Says when a failure happened, and gives its first example. */
function occurrenceLines(failure: Failure, untrusted: Summary, style: Style): string[] {
  const [first] = failure.examples ?? [];
  const span = failure.count === 1 && first !== undefined ? null : spanText(failure);
  const label = failure.count === 1 ? "at" : "first:";
  return [
    ...(span === null ? [] : [`        ${style.faint(printable(span))}`]),
    ...(first === undefined ? [] : exampleLines(`        ${label} `, first, untrusted, style)),
  ];
}

/** A line is broken between the example's facts where possible, so that a URL or an id can be copied. */
function exampleLines(start: string, example: Example, untrusted: Summary, style: Style): string[] {
  const facts = briefFacts(example, untrusted).map((text) => style.name(printable(text)));
  const fields = facts.map((text, i) => (i < facts.length - 1 ? `${text},` : text));
  return packed(start, fields, " ", style.columns);
}

/** Returns the failures that share something, for the end of another tool's summary, which cannot say so. */
export function commonLines(untrusted: Summary, style: Style): string[] {
  const shared = (untrusted.failures ?? []).filter((failure) => commonText(failure) !== null);
  return select(shared, style.limit).shown.map((failure) => {
    const text = `${style.name(rowName(failure.name, untrusted))}: ${causeOf(failure)}, ${countText(failure)}`;
    return `  ${style.bad("✗")} ${printable(text)}`;
  });
}

/** The slowest requests matter only if a time was too long. */
function slowestShown(untrusted: Summary): NonNullable<Summary["slowestRequests"]> {
  return hasCrossedDuration(untrusted) ? (untrusted.slowestRequests ?? []) : [];
}

export function slowestRequestLines(untrusted: Summary, style: Style): string[] {
  const lines = slowestShown(untrusted).flatMap((one) =>
    exampleLines(`    ${duration(one.durationMs ?? 0).padEnd(8)} `, one, untrusted, style),
  );
  return lines.length === 0 ? [] : [`  ${style.strong("█ SLOWEST REQUESTS")}`, "", ...lines];
}

/** The command is never wrapped, so that it can be copied. */
export function moreLines(untrusted: Summary, style: Style): string[] {
  const { failuresCommand } = style;
  if (failuresCommand === undefined || !(hasExamples(untrusted) || slowestShown(untrusted).length > 0)) return [];
  return [`  To see these requests: ${style.strong(printable(failuresCommand))}${UNWRAPPED}`];
}

export function slowestLines(untrusted: Summary, style: Style): string[] {
  if (untrusted.slowest === undefined) return [];
  const lines = untrusted.slowest.flatMap(({ name, durationMs, agent, traceId }) => [
    `    ${duration(durationMs).padEnd(8)} ${style.name(printable(rowName(name, untrusted)))}  ${style.faint(`from ${printable(agent)}`)}`,
    `      ${traceText(untrusted, traceId, style)}`,
  ]);
  const heading = `  ${style.strong("█ SLOWEST SAMPLED REQUESTS")}`;
  return [heading, "", ...(lines.length > 0 ? lines : ["    no sampled request has had a response"])];
}

/** The link is never wrapped, so that a terminal can open it. */
function traceText({ traceLink }: Summary, traceId: string, style: Style): string {
  return style.faint(`trace: ${printable(traceUrlOf(traceLink, traceId) ?? traceId)}`) + UNWRAPPED;
}

export function captureLines(summary: Summary, style: Style): string[] {
  const selection = selectCaptures(summary, style.limit);
  const lines = selection.shown.map(
    ([name, count]) => `    ${style.bad("✗")} ${style.name(name)}  found nothing ${timesText(count)}`,
  );
  if (lines.length === 0) return [];
  return [`  ${style.bad("failed captures")}`, ...lines, ...leftOutLines(selection, "capture", style)];
}
