// Provides the building blocks of HTML pages. The pages are self-contained, run no scripts, and have light, dark and
// print styles.

import { html, type Markup } from "./markup.ts";

/** On a narrow screen a table with more columns shows each row as a block, so that no figure is cut off. */
const MAX_NARROW_COLUMNS = 4;
const COLUMN_RULES = Array.from({ length: 12 }, (_, i) => html`.wide td:nth-child(${i + 1}){--column:var(--c${i})}`);

const STYLE = html`
:root{color-scheme:light dark;--ink:#1f2328;--faint:#656d76;--line:#d8dee4;--paper:#fff;--blue:#1f6feb;--green:#1a7f37;--red:#cf222e;--amber:#bf8700}
@media(prefers-color-scheme:dark){:root{--ink:#e6edf3;--faint:#8d96a0;--line:#30363d;--paper:#0d1117;--blue:#4493f8;--green:#3fb950;--red:#f85149;--amber:#d29922}}
body{font:15px/1.5 system-ui,sans-serif;max-width:64rem;margin:2rem auto;padding:0 1rem;color:var(--ink);background:var(--paper)}
h1{font-size:1.6rem;margin:0}h2{font-size:1.1rem;margin:2rem 0 .4rem}.run{color:var(--faint);margin:0 0 1rem}
.outcome{font-size:1rem;padding:.15rem .6rem;border:1px solid;border-radius:1rem;vertical-align:middle;color:var(--faint)}
.verdict{border-left:.4rem solid;background:color-mix(in srgb,currentColor 9%,transparent);padding:.7rem 1rem;margin:0 0 1.2rem}.verdict p{font-size:1.25rem;margin:0}.verdict span{color:var(--ink)}.verdict ul{color:var(--ink);margin:.3rem 0 0;padding-left:1.2rem;overflow-wrap:anywhere}.run b{color:var(--ink);font-weight:500}
a{color:var(--blue)}.good{color:var(--green)}.bad{color:var(--red)}.warn{color:var(--amber)}
dl{display:flex;flex-wrap:wrap;gap:.8rem 2.2rem;margin:0}dt{color:var(--faint);font-size:.8rem}dd{margin:0;font-size:1.15rem;font-variant-numeric:tabular-nums}
table{border-collapse:collapse;width:100%}
td,th{text-align:right;padding:.25rem 0 .25rem .9rem;border-bottom:1px solid var(--line);font-variant-numeric:tabular-nums}
th{color:var(--faint);font-weight:400;font-size:.85rem}td:first-child,th:first-child{text-align:left;padding-left:0}
td:first-child,h1,p{overflow-wrap:anywhere}td:first-child{min-width:12rem}td p{margin:0}code{color:var(--faint);white-space:pre-wrap}
.with-bar{white-space:nowrap}.bar{display:inline-block;width:7rem;margin-left:.5rem}.bar span{display:block;border-top:.7rem solid;opacity:.7}
figure{margin:1.6rem 0 0;overflow-x:auto}figure>svg{min-width:40rem}figcaption span{color:var(--faint);margin-left:1rem;white-space:nowrap}figcaption svg{width:20px;height:8px;vertical-align:middle}
svg{width:100%;font:11px system-ui,sans-serif;fill:var(--faint)}.value{text-anchor:end}.time{text-anchor:middle}
path{fill:none;stroke-width:1.6;stroke-linejoin:round;stroke-linecap:round}.grid{stroke:var(--line);stroke-width:1}
.target{stroke:var(--faint);stroke-dasharray:5 4}.started,.p50,.agents{stroke:var(--blue)}.p95{stroke:var(--amber)}.failed,.p99{stroke:var(--red)}
.event{stroke-width:1.4;stroke-dasharray:2 3}figcaption .event{stroke-width:3;stroke-dasharray:none}.joined,.better{stroke:var(--green)}.left{stroke:var(--faint)}.lost,.worse{stroke:var(--red)}.scaled{stroke:var(--ink)}
rect{fill:var(--ink);opacity:0}.strained rect{fill:var(--amber);opacity:.15}.bottleneck rect{fill:var(--red);opacity:.18}
.interval:hover rect{opacity:.25}
@media screen and (max-width:66rem){.wide thead{display:none}.wide tr{display:flex;flex-wrap:wrap;gap:0 1.2rem;padding:.4rem 0;border-bottom:1px solid var(--line)}
.wide td{border:0;padding:0;text-align:left}.wide td:first-child{flex:100%;font-weight:600}.wide td+td::before{content:var(--column) " ";color:var(--faint);font-size:.85rem}
${COLUMN_RULES}}
@media screen and (max-width:30rem){td:first-child{min-width:0}}
@media print{body{margin:0;max-width:none;font-size:12px}figure,tr{break-inside:avoid}td,th{padding:.25rem .3rem}td:first-child{min-width:8rem}}
`;

/** Returns a complete HTML page. The browser reloads it every `refreshS` seconds, or never if that is null. */
export function pageOf(title: string, refreshS: number | null, sections: readonly Markup[]): string {
  const refresh = refreshS === null ? "" : html`<meta http-equiv="refresh" content="${refreshS}">`;
  return `<!doctype html>
${
  html`<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="content-security-policy" content="default-src 'none'; style-src 'unsafe-inline'">${refresh}
<title>${title}</title><style>${STYLE}</style></head><body>
${sections}
</body></html>`.text
}
`;
}

export const good = (text: string): Markup => html`<span class="good">${text}</span>`;
export const bad = (text: string): Markup => html`<span class="bad">${text}</span>`;

/** Returns a table with its heading, or an empty list if there are no rows. */
export function table(
  title: string,
  columns: readonly string[],
  rows: readonly (readonly (string | Markup)[])[],
): Markup[] {
  if (rows.length === 0) return [];
  const lines = rows.map((cells) => html`<tr>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>`);
  const headings = columns.map((name) => html`<th>${name}</th>`);
  const whole = html`<h2>${title}</h2><table><thead><tr>${headings}</tr></thead><tbody>${lines}</tbody></table>`;
  if (columns.length <= MAX_NARROW_COLUMNS) return [whole];
  const names = columns.map((name, i) => `--c${i}:${JSON.stringify(name)}`).join(";");
  return [html`<div class="wide" style="${names}">${whole}</div>`];
}
