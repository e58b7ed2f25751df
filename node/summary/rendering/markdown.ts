// Renders a summary as Markdown for a GitHub Actions job summary or a GitLab comment. All text from a plan, script or
// target goes into code spans, the only construct in which neither site interprets links, mentions or markup.

import { printable } from "../../common/printable.ts";
import type { Metric, MovedSeries, Summary } from "../../core/summary-type.ts";
import { VITALS } from "../../metrics/series/vitals.ts";
import { peakNote } from "../agents.ts";
import { CHANGE_COLUMNS, changeCells, figureName, isJudged, selectChanges, unjudgedTexts } from "../change-view.ts";
import { MOVED_TITLE, movedTexts } from "../comparing/moved.ts";
import { commonText, spanText } from "../examples.ts";
import { causeOf } from "../failures.ts";
import { duration, percent, perSecond, trim } from "../format.ts";
import { warningsOf } from "../judging/findings.ts";
import { partTables } from "../judging/outliers.ts";
import { verdictOf } from "../judging/verdict.ts";
import {
  durationsOfRun,
  figuresOf,
  isCustom,
  isTrend,
  measuredText,
  nounOf,
  phasesOf,
  phaseText,
  successfulDurations,
  trendValue,
} from "../metrics.ts";
import { runName } from "../run-name.ts";
import { byGravity, rowName, select, selectChecks, selectFailures, type Selection, selectSteps } from "../selection.ts";
import { hasEnded, isFailing, kindText, lacksData } from "../state.ts";
import { measuredSeconds } from "../warm-up.ts";
import { sentence } from "../words.ts";
import { grafanaMarkdown } from "./grafana.ts";
import { HAPPENED_TITLE, lesserPeriodsText, selectHappenings } from "./happened.ts";
import { subjectOf } from "./subject.ts";
import { pageName, selectPages, vitalCell, VITALS_TITLE } from "./vitals.ts";
import { selectZones, zoneColumns } from "./zones.ts";

/** These bounds keep a report below the 1 MiB that GitHub accepts for a step, even if every character is escaped. */
const MAX_ROWS = 30;
const MAX_THRESHOLDS = 100;
const MAX_TEXT_LENGTH = 300;
/** A finding of the verdict gets more room, because it ends with what to do. */
const MAX_FINDING_LENGTH = 600;

export const SIGNS = { good: "✅ ", warn: "⚠️ ", bad: "❌ " } as const;

/** Returns the report, ending with a line feed. It leaves out the samples and examples of failures, because job summaries are widely read. */
export function markdown(summary: Summary): string {
  const subject = [
    [summary.label === undefined ? "plan" : "label", [runName(summary)]] as const,
    ...subjectOf(summary),
  ];
  const blocks = [
    ...verdict(summary),
    subject.map(([label, entries]) => `**${label}** ${entries.map(code).join(", ")}`).join(" · "),
    ...grafanaMarkdown(summary.grafanaLink),
    ...facts(summary),
    ...warnings(summary),
    ...happenings(summary),
    ...thresholds(summary),
    ...baselineBlocks(summary),
    ...pages(summary),
    ...zones(summary),
    ...parts(summary),
    ...failures(summary),
    ...requests(summary),
    ...checks(summary),
    ...metrics(summary),
  ];
  return `${blocks.join("\n\n")}\n`;
}

function verdict(summary: Summary): string[] {
  const { word, tone, headline, reasons } = verdictOf(summary);
  const listed = reasons.filter((text) => !headline.includes(text)).slice(0, MAX_ROWS);
  return [
    `## ${SIGNS[tone]}${word}: ${codeUpTo(headline, Infinity)}`,
    ...(listed.length === 0 ? [] : [listed.map((text) => `- ${codeUpTo(text, MAX_FINDING_LENGTH)}`).join("\n")]),
  ];
}

export const verdictBlocks = (summary: Summary): string[] => [...verdict(summary), ...warnings(summary)];

export function code(untrusted: string): string {
  return codeUpTo(untrusted, MAX_TEXT_LENGTH);
}

/** Returns a text as a code span of CommonMark, whose fence is longer than any run of backticks in the text. */
export function codeUpTo(untrusted: string, maxLength: number): string {
  const characters = [...printable(untrusted)];
  const text = characters.length > maxLength ? `${characters.slice(0, maxLength).join("")}…` : characters.join("");
  const fence = "`".repeat(1 + Math.max(0, ...(text.match(/`+/g) ?? []).map((run) => run.length)));
  // The padding is safe, because Markdown strips one space from each side of a code span.
  return /^[ `]|[ `]$|^$/.test(text) ? `${fence} ${text} ${fence}` : `${fence}${text}${fence}`;
}

/**
 * Escapes pipes, which end a cell even inside a code span. Parsers disagree about a pipe after several backslashes, so
 * a zero-width space separates the text's own backslash from the escaped pipe.
 */
function row(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll("\\|", "\\\u200b|").replaceAll("|", "\\|")).join(" | ")} |`;
}

/** The first `textColumns` columns are left-aligned. The other columns hold numbers and are right-aligned. */
export function table(columns: readonly string[], textColumns: number, rows: readonly (readonly string[])[]): string {
  return [row(columns), row(columns.map((_, i) => (i < textColumns ? ":--" : "--:"))), ...rows.map(row)].join("\n");
}

function section<T>(
  title: string,
  columns: readonly string[],
  textColumns: number,
  { shown, leftOut }: Selection<T>,
  rowOf: (entry: T) => string[],
): string[] {
  if (shown.length === 0) return [];
  const rest = leftOut === 0 ? [] : [`… and ${leftOut} more, which the JSON summary lists.`];
  return [`### ${title}`, table(columns, textColumns, shown.map(rowOf)), ...rest];
}

function facts(summary: Summary): string[] {
  const { agents, requests, iterations, generator, durationSeconds } = summary;
  const dropped = Object.values(iterations.dropped).reduce((sum, count) => sum + count, 0);
  const [all, successful] = [durationsOfRun(summary), successfulDurations(summary)];
  const figures = {
    duration: duration(durationSeconds * 1000),
    [`${nounOf(summary)}s`]: `${requests.total} (${trim(requests.rate)}/s)`,
    failed: requests.failed === 0 ? "none" : percent(requests.failed / requests.total),
    "p(95)": all?.count ? duration(all["p(95)"]) : "-",
    ...(successful && { "p(95) of the successful": duration(successful["p(95)"]) }),
    agents: `${agents.reported} of ${agents.planned}${peakNote(summary)}${agents.lost > 0 ? `, ${agents.lost} lost` : ""}`,
    generator: generator.verdict,
  };
  const ledger = `${iterations.scheduled} iterations scheduled = ${iterations.started} started + ${dropped} dropped + ${iterations.lost} lost`;
  const phases = phasesOf(summary).map(([name, phase]) => `The ${name}: ${code(phaseText(phase))}.`);
  return [
    table(Object.keys(figures), 0, [Object.values(figures)]),
    [`Run ${code(summary.run)}: ${ledger}.`, ...phases].join(" "),
  ];
}

function happenings(summary: Summary): string[] {
  const { shown, leftOut } = selectHappenings(summary, verdictOf(summary).headline, MAX_ROWS);
  if (shown.length === 0) return [];
  const rows = shown.map(({ side, text }) => [side, codeUpTo(text, MAX_FINDING_LENGTH)]);
  return [
    `### ${HAPPENED_TITLE}`,
    table(["side", "period"], 2, rows),
    ...(leftOut === 0 ? [] : [lesserPeriodsText(leftOut)]),
  ];
}

/** The most serious warnings come last, so keep the end of the list if it is too long. */
function warnings(summary: Summary): string[] {
  const lines = warningsOf(summary)
    .slice(-MAX_ROWS)
    .map(({ topic, text }) => `- **${topic}**: ${codeUpTo(text, MAX_FINDING_LENGTH)}`);
  return lines.length === 0 ? [] : [lines.join("\n")];
}

function thresholds(summary: Summary): string[] {
  const held = hasEnded(summary) && !summary.partial ? "✅" : "❔";
  const selection = select(byGravity(summary.thresholds), MAX_THRESHOLDS);
  return section("Thresholds", ["", "metric", "must be", "is"], 3, selection, (result) => [
    lacksData(result) ? "❔" : result.ok ? held : isFailing(result) ? "❌" : "⚠️",
    code(result.metric),
    code(result.expression) + kindText(result),
    measuredText(result, summary),
  ]);
}

export function baselineBlocks(summary: Summary): string[] {
  const { baseline } = summary;
  const selection = selectChanges(baseline?.changes?.filter(isJudged) ?? [], MAX_ROWS);
  return [
    ...section("Against the baseline", CHANGE_COLUMNS, 1, selection, (one) =>
      changeCells(one).with(0, code(rowName(figureName(one), summary))),
    ),
    ...unjudgedTexts(baseline?.changes).map(sentence),
    ...movedBlocks(baseline?.moved),
  ];
}

export function movedBlocks(moved: readonly MovedSeries[] = []): string[] {
  const items = movedTexts(moved).map((text) => `- ${code(text)}`);
  return items.length === 0 ? [] : [`### ${MOVED_TITLE}`, items.join("\n")];
}

function failures(summary: Summary): string[] {
  const selection = selectFailures(summary, MAX_ROWS);
  const details = Object.entries({ "in common": commonText, when: spanText }).filter(([, textOf]) =>
    selection.shown.some((failure) => textOf(failure) !== null),
  );
  const texts = ["step", "cause", ...details.map(([title]) => title)];
  return section("Failures", [...texts, "count"], texts.length, selection, (failure) => [
    code(rowName(failure.name, summary)),
    code(causeOf(failure)),
    ...details.map(([, textOf]) => textOf(failure)).map((text) => (text === null ? "" : code(text))),
    String(failure.count),
  ]);
}

const STATISTICS = ["med", "p(95)", "p(99)", "max"] as const;

function zones(summary: Summary): string[] {
  const columns = zoneColumns(summary, STATISTICS);
  return section("Zones", ["zone", ...columns.map(({ title }) => title)], 1, selectZones(summary, MAX_ROWS), (zone) => {
    const [problem] = zone.problems;
    const mark = problem === undefined ? "" : SIGNS[problem.tone] + (zone.withoutAgents ? problem.text : "");
    return [`${code(zone.label)} ${mark}`.trimEnd(), ...columns.map(({ text }) => text(zone))];
  });
}

function pages(summary: Summary): string[] {
  const columns = ["page", "views", ...VITALS.map((vital) => vital.toUpperCase())];
  return section(VITALS_TITLE, columns, 1, selectPages(summary, MAX_ROWS), (page) => [
    code(pageName(page, summary)),
    String(page.views),
    ...VITALS.map((vital) => vitalCell(page, vital).text),
  ]);
}

function parts(summary: Summary): string[] {
  return partTables(summary).flatMap(({ title, noun, rows, columns }) =>
    section(title, [noun, ...columns.map(({ title }) => title)], 1, select(rows, MAX_ROWS), (row) => [
      `${code(row.label)} ${row.finding === null ? "" : SIGNS.warn}`.trimEnd(),
      ...columns.map(({ text }) => text(row)),
    ]),
  );
}

function requests(summary: Summary): string[] {
  const columns = ["name", "count", "rate", "failed", ...STATISTICS];
  return section(
    { request: "Requests", message: "Messages", call: "Calls" }[nounOf(summary)],
    columns,
    1,
    selectSteps(summary, MAX_ROWS),
    ([name, step]) => [
      code(rowName(name, summary)),
      String(step.requests),
      perSecond(step.requests, measuredSeconds(summary)),
      step.failed === 0 ? "-" : percent(step.failed / step.requests),
      ...STATISTICS.map((one) => (step.duration.count === 0 ? "-" : duration(step.duration[one]))),
    ],
  );
}

function checks(summary: Summary): string[] {
  return section(
    "Checks",
    ["", "check", "passed", "failed"],
    2,
    selectChecks(summary, MAX_ROWS),
    ([name, { passes, fails }]) => [
      passes + fails === 0 ? "❔" : fails === 0 ? "✅" : "❌",
      code(name),
      String(passes),
      String(fails),
    ],
  );
}

/** Lists the custom metrics and what was scraped from the target. */
function metrics(summary: Summary): string[] {
  const all = Object.entries<Metric>(summary.metrics).filter(
    ([name]) => isCustom(name) || /^(?:target|ws|sse|llm)_/.test(name),
  );
  const selection = select(all, MAX_ROWS, ([name]) => Number(!name.includes("{")));
  return section("Metrics", ["metric", "value"], 2, selection, ([name, metric]) => {
    if (!isTrend(metric)) return [code(name), figuresOf(name, metric).join(", ")];
    const figures = STATISTICS.map((one) => `${one}=${trendValue(name, metric, one)}`);
    return [code(name), metric.count === 0 ? "no data" : figures.join(", ")];
  });
}
