// Provides the building blocks of HTML pages. The pages are self-contained, run no scripts, and look like the console.

import { readFileSync } from "node:fs";
import { type ChartProps, lineChart } from "../chart.ts";
import { html, Markup } from "../markup.ts";
import { heading } from "../words.ts";

/** On a narrow screen a table with more columns shows each row as a block, so that no figure is cut off. */
const MAX_NARROW_COLUMNS = 3;
const COLUMN_RULES = Array.from({ length: 12 }, (_, i) => html`.many td:nth-child(${i + 1}){--column:var(--c${i})}`);

/** Styles that only reports need: SVG charts, and tables that fit a phone. The console uses scripts for those. */
const OWN_STYLE = html`
header{padding-block:.7rem}main{padding-bottom:2rem}p.bad,p.warn,span.good,span.warn{color:var(--tone)}p.notice{color:inherit}
.scrolls th{color:var(--faint);font-size:.8rem;white-space:normal}.scrolls :is(td,th):first-child{text-align:left;white-space:normal;overflow-wrap:anywhere;width:34%}
.few :is(td,th):first-child{width:72%}.few td{white-space:normal}.card>p{padding:.6rem 1rem;border-top:1px solid var(--line);font-size:.8rem}
.chart>svg{display:block;width:calc(100% - 80px);height:154px;margin:20px 0 30px 60px;font-size:12px;fill:var(--faint)}.chart svg{overflow:visible}
.chart text{text-anchor:middle}.chart :is(.value,.end){text-anchor:end}text.mark{fill:var(--tone);font-size:11px;font-weight:600}
.chart path{fill:none;stroke:var(--tone,var(--faint));stroke-width:2;stroke-linejoin:round;stroke-linecap:round;vector-effect:non-scaling-stroke}
.chart .grid{stroke:var(--line);stroke-width:1}.chart path.mark{stroke-width:1}.chart .dots{stroke-width:6}path.dashed{stroke-dasharray:6 5}.chart .area{stroke:none;fill:var(--tone);opacity:.11}
.chart rect{fill:var(--tone,var(--ink));opacity:0}.chart rect.band,.chart rect:hover{opacity:.16}
summary{padding:.6rem 1rem;cursor:pointer}summary h2{display:inline}.swatch.line{width:1rem;height:0;background:none;border-top:2px solid var(--tone,var(--faint))}.swatch.line.dashed{border-top-style:dashed}
@media screen and (max-width:66rem){.many thead{display:none}.many tr{display:flex;flex-wrap:wrap;gap:.15rem 1rem;padding:.5rem 1rem;border-top:1px solid var(--line)}
.many table tr td:nth-child(n){border:0;padding:0;text-align:left;white-space:normal}.many td:first-child{flex:100%;font-weight:600}.many td+td::before{content:var(--column);display:block;color:var(--faint);font-size:.75rem}
${COLUMN_RULES}}
@media print{body{background:none;font-size:11px}.chart,.bars,.distribution,tr{break-inside:avoid}summary,.card-head{break-after:avoid}summary{list-style:none}::details-content{content-visibility:visible}select{display:none}*{print-color-adjust:exact}.scrolls :is(td,th){padding-inline:.3rem}}
`;

const LOGO = html`<svg viewBox="0 0 24 24" aria-hidden="true"><circle cx="12" cy="6" r="5"/><circle cx="5" cy="18" r="5"/><circle cx="19" cy="18" r="5"/></svg>`;

/** The console picks its theme with a script. A report has none, so this uses `prefers-color-scheme` instead. */
function sharedStyle(): Markup {
  const sheet = readFileSync(new URL("look.css", import.meta.url), "utf8").replace(/\/\*.*?\*\/|\n */gs, " ");
  const dark = /:root\[data-theme="dark"\] (\{.*?\})/;
  return new Markup(sheet.replace(dark, "@media screen and (prefers-color-scheme:dark){:root$1}"));
}

/** Returns a complete HTML page. The browser reloads it every `refreshS` seconds, or never if that is null. */
export function pageOf(title: string, refreshS: number | null, sections: readonly Markup[]): string {
  const refresh = refreshS === null ? "" : html`<meta http-equiv="refresh" content="${refreshS}">`;
  return `<!doctype html>
${
  html`<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="content-security-policy" content="default-src 'none'; style-src 'unsafe-inline'">${refresh}
<title>${title}</title><style>${sharedStyle()}${OWN_STYLE}</style></head><body>
<header><span class="brand">${LOGO}loadswarm</span></header><main>
${sections}
</main></body></html>`.text
}
`;
}

export const good = (text: string): Markup => html`<span class="good">${text}</span>`;
export const bad = (text: string): Markup => html`<span class="bad">${text}</span>`;
export const badge = (text: string, tone: string): Markup => html`<span class="badge ${tone}">${text}</span>`;
export const chartGrid = (charts: readonly ChartProps[]): Markup =>
  html`<div class="charts">${charts.map(lineChart)}</div>`;
export const chartSection = (title: string, charts: readonly ChartProps[]): Markup[] =>
  charts.length === 0 ? [] : [html`<h2>${title}</h2>`, chartGrid(charts)];

type Table = [columns: readonly string[], rows: readonly (readonly (string | Markup)[])[], notes?: readonly string[]];

/** Returns a table with its heading and the notes below it, or an empty list if there are no rows. */
export function table(title: string, ...content: Table): Markup[] {
  return bodyOf(...content).map(
    (body) => html`<section class="card"><div class="card-head"><h2>${title}</h2></div>${body}</section>`,
  );
}

/** Works like `table`, but shows only the heading until the reader opens it or prints the page. */
export function foldedTable(title: string, ...content: Table): Markup[] {
  return bodyOf(...content).map(
    (body) => html`<details class="card"><summary><h2>${title}</h2></summary>${body}</details>`,
  );
}

function bodyOf(...[columns, rows, notes = []]: Table): Markup[] {
  if (rows.length === 0) return [];
  const lines = rows.map((cells) => html`<tr>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>`);
  const headings = columns.map((name) => html`<th>${heading(name)}</th>`);
  const names = columns.map((name, i) => `--c${i}:${JSON.stringify(heading(name))}`).join(";");
  const kind =
    columns.length <= MAX_NARROW_COLUMNS ? html`class="scrolls few"` : html`class="scrolls many" style="${names}"`;
  return [
    html`
<div ${kind}><table><thead><tr>${headings}</tr></thead><tbody>${lines}</tbody></table></div>
${notes.map((note) => html`<p class="faint">${note}</p>`)}`,
  ];
}
