// Renders a comparison of two runs or two searches as Markdown and as a self-contained HTML page.

import type { Summary } from "../../core/summary-type.ts";
import { lineChart } from "../chart.ts";
import { answerText, type Comparison, type ComparisonTable } from "../comparing/answer.ts";
import { element, html, type Markup } from "../markup.ts";
import { sentence } from "../words.ts";
import { drawComparison } from "./comparison.ts";
import { code, codeUpTo, movedBlocks, SIGNS, table as markdownTable, verdictBlocks } from "./markdown.ts";
import { badge, pageOf, table } from "./page-parts.ts";
import { verdictSections } from "./page.ts";

/** `gated` is the later run with its verdict, if there is a limit. That verdict decides the exit code, so it comes first. */
export function comparisonMarkdown(comparison: Comparison, gated: Summary | null): string {
  const { answer, caveats, sides, tables, leftOut, moved } = comparison;
  const items = [
    ...sides.map(({ role, name, facts }) => `**${role}** ${code(name)}: ${code(facts)}`),
    ...caveats.map((text) => SIGNS.warn + code(text)),
  ];
  const blocksOf = ({ title, columns, rows }: ComparisonTable): string[] => {
    const lines = rows.map(({ cells }) => cells.with(0, code(cells[0]!)));
    return rows.length === 0 ? [] : [`### ${title}`, markdownTable(columns, 1, lines)];
  };
  const blocks = [
    ...(gated === null ? [] : verdictBlocks(gated)),
    `## ${answer.tone === "" ? "" : SIGNS[answer.tone]}${codeUpTo(answerText(answer), Infinity)}`,
    items.map((item) => `- ${item}`).join("\n"),
    ...tables.flatMap(blocksOf),
    ...(leftOut === "" ? [] : [sentence(leftOut)]),
    ...movedBlocks(moved),
  ];
  return `${blocks.join("\n\n")}\n`;
}

export function comparisonPage(comparison: Comparison, gated: Summary | null): string {
  const tableOf = ({ title, columns, rows }: ComparisonTable): Markup[] =>
    table(
      title,
      columns,
      rows.map(({ cells, tone }) => [...cells.slice(0, -1), badge(cells.at(-1)!, tone)]),
    );
  return pageOf(comparison.title, null, [
    ...(gated === null ? [] : verdictSections(gated)),
    html`<div class="heading"><h1>${comparison.title}</h1></div>`,
    ...drawComparison(element, comparison, { chart: lineChart, table: tableOf }),
  ]);
}
