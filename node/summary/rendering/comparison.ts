// Draws a comparison for the page and the console, which differ only in how they make charts and tables.

import { printable } from "../../common/printable.ts";
import type { ChartProps } from "../chart.ts";
import type { Comparison, ComparisonTable } from "../comparing/answer.ts";
import { MOVED_TITLE, movedCharts } from "../comparing/moved.ts";
import type { ElementMaker } from "../markup.ts";
import { heading, sentence } from "../words.ts";
import { LEADING_CHARTS } from "./notes.ts";

interface Makers<T> {
  chart(chart: ChartProps): T;
  table(table: ComparisonTable): T[];
}

export function drawComparison<T>(h: ElementMaker<T>, comparison: Comparison, make: Makers<T>): T[] {
  const { answer, caveats, charts, tables, details, leftOut, sides, moved } = comparison;
  const grid = (some: readonly ChartProps[]): T => h("div", { class: "charts" }, ...some.map(make.chart));
  const line = (kind: string, text: string): T => h("p", { class: kind }, printable(sentence(text)));
  const said = [h("strong", {}, printable(answer.verdict)), printable(`: ${answer.evidence}.`)];
  const cards = sides.map(({ role, name, facts, warnings }) =>
    h(
      "section",
      { class: "card side" },
      h("h2", {}, printable(`${heading(role)}: ${name}`)),
      ...[facts, ...warnings].map((text) => line("faint", text)),
    ),
  );
  return [
    h("div", { class: `verdict ${answer.tone}` }, h("p", {}, ...said)),
    ...caveats.map((text) => line("notice warn", text)),
    grid(charts.slice(0, LEADING_CHARTS)),
    ...tables.flatMap(make.table),
    ...(leftOut === "" ? [] : [line("notice", leftOut)]),
    grid(charts.slice(LEADING_CHARTS)),
    ...(moved.length === 0 ? [] : [h("h2", {}, MOVED_TITLE), grid(movedCharts(moved, "after", "before"))]),
    h("div", { class: "charts" }, ...cards),
    ...(details === undefined ? [] : make.table(details)),
  ];
}
