// Renders the trend of a test's runs as a table, as Markdown and as a self-contained HTML page.

import type { Summary } from "../../core/summary-type.ts";
import { lastingText, markOf, type RunTrend, trendCharts, trendNotes } from "../comparing/trend.ts";
import { duration, percent, trim } from "../format.ts";
import { html } from "../markup.ts";
import { number, sentence } from "../words.ts";
import { baselineBlocks, code, table as markdownTable, verdictBlocks } from "./markdown.ts";
import { chartGrid, pageOf, table } from "./page-parts.ts";
import { baselineSections, verdictSections } from "./page.ts";

export const TREND_COLUMNS = ["run", "started (UTC)", "verdict", "rate", "failed", "med", "p(95)", "p(99)", "trend"];
/** A report lists only this many of the newest changes. The JSON output lists all of them. */
const MAX_CHANGES = 30;

/** `quote` is applied to the texts that come from a summary. */
export function trendRows(trend: RunTrend, quote = (text: string): string => text): string[][] {
  return trend.runs.map((one) => [
    `${one.number}: ${quote(one.name === trend.test ? one.run : `${one.name} (${one.run})`)}`,
    quote(one.startedAt?.slice(0, "2000-01-01T00:00".length).replace("T", " ") ?? "never"),
    one.outcome,
    `${trim(one.rate)}/s`,
    percent(one.failed),
    ...[one.med, one.p95, one.p99].map((ms) => (ms === null ? "-" : duration(ms))),
    markOf(one, trend),
  ]);
}

export function trendFindings(trend: RunTrend): { text: string; tone: "good" | "bad" | "" }[] {
  const { changes } = trend;
  const rest = changes.length > MAX_CHANGES ? [`… and ${changes.length - MAX_CHANGES} more; --json lists all`] : [];
  return [
    ...changes
      .slice(-MAX_CHANGES)
      .map((one) => ({ text: lastingText(one), tone: one.isWorse ? "bad" : "good" }) as const),
    ...[...rest, ...trendNotes(trend)].map((text) => ({ text, tone: "" }) as const),
  ];
}

/** `gated` is the last run with its verdict against the runs before it, if there is a limit. */
export function trendMarkdown(trend: RunTrend, gated: Summary | null = null): string {
  const findings = trendFindings(trend).map(({ text }) => `- ${code(text)}`);
  const runs = markdownTable(TREND_COLUMNS, 3, trendRows(trend, code));
  const blocks = gated === null ? [] : [...verdictBlocks(gated), ...baselineBlocks(gated)];
  return `${blocks.map((block) => `${block}\n\n`).join("")}## Trend of ${code(trend.test)}\n\n${findings.join("\n")}\n\n${runs}\n`;
}

export function trendPage(summaries: readonly Summary[], trend: RunTrend, gated: Summary | null = null): string {
  const title = `Trend of ${trend.test}`;
  const findings = trendFindings(trend).map(({ text, tone }) => html`<p class="notice ${tone}">${sentence(text)}</p>`);
  const rate = TREND_COLUMNS.indexOf("rate");
  const rows = trendRows(trend).map((row, i) => row.with(rate, number(trend.runs[i]!.rate)));
  return pageOf(title, null, [
    ...(gated === null ? [] : [...verdictSections(gated), ...baselineSections(gated)]),
    html`<div class="heading"><h1>${title}</h1></div>${findings}`,
    chartGrid(trendCharts(summaries, trend)),
    ...table("Runs", TREND_COLUMNS, rows),
  ]);
}
