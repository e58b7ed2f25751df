// Renders a summary as a self-contained HTML page. The page needs no scripts and no network, so any CI server can
// archive and show it.

import { traceUrlOf } from "../../common/trace-link.ts";
import type { BrowserPage, Change, Summary } from "../../core/summary-type.ts";
import { VITALS } from "../../metrics/series/vitals.ts";
import { peakNote } from "../agents.ts";
import {
  CHANGE_COLUMNS,
  changeCells,
  changeRow,
  isJudged,
  medianChangeOf,
  selectChanges,
  unjudgedTexts,
} from "../change-view.ts";
import { MOVED_TITLE, movedCharts } from "../comparing/moved.ts";
import { commonText, spanText } from "../examples.ts";
import { causeOf, failedIterationCounts, sampleOf } from "../failures.ts";
import { bytes, duration, percent } from "../format.ts";
import { explained, hintFor } from "../judging/hints.ts";
import { outcomeOf } from "../judging/outcome.ts";
import { partTables } from "../judging/outliers.ts";
import { testKindOf } from "../judging/test-kind.ts";
import { bannerOf } from "../judging/verdict.ts";
import { element, html, type Markup } from "../markup.ts";
import { measuredText, metricTablesOf, nounOf, protocolOf, protocolsOf, trendValue } from "../metrics.ts";
import { runName } from "../run-name.ts";
import {
  byGravity,
  leftOutText,
  rowName,
  select,
  selectCaptures,
  selectChecks,
  selectFailures,
  type Selection,
  selectSteps,
} from "../selection.ts";
import { hasEnded, isFailing, kindText, lacksData } from "../state.ts";
import { measuredSeconds } from "../warm-up.ts";
import { heading, number, sentence } from "../words.ts";
import { barChartsOf } from "./bars.ts";
import { DISTRIBUTION_TITLE, distributionsOf, drawDistribution } from "./distribution.ts";
import { drawExample } from "./example.ts";
import { drawGrafanaLink } from "./grafana.ts";
import { drawHappenings, drawNotes, LEADING_CHARTS } from "./notes.ts";
import { bad, badge, chartGrid, chartSection, foldedTable, good, pageOf, table } from "./page-parts.ts";
import { factsOf } from "./subject.ts";
import { tilesOf } from "./tiles.ts";
import { timelineOf } from "./timeline.ts";
import { pageName, selectPages, vitalCell, VITALS_NOTE, VITALS_TITLE } from "./vitals.ts";
import { selectZones, zoneColumns } from "./zones.ts";

/** The most rows of a table. Slow rendering would block the agent's main thread, which keeps the load running. */
const MAX_ROWS = 100;

const LATENCY_NOTE =
  "p99 is the response time that 99 in 100 requests stayed within, counted from their actual start. Latency p99 " +
  "counts from the time when a request was due, so it also includes any delay in starting it.";

/**
 * Returns the page of a run. Until the run ends, the browser reloads it every `refreshS` seconds unless that is null.
 * Long tables are cut down to the rows that matter most, unless `listsAll` is set.
 */
export function summaryPage(summary: Summary, refreshS: number | null = null, listsAll = false): string {
  const limit = listsAll ? Number.POSITIVE_INFINITY : MAX_ROWS;
  const { text, tone } = outcomeOf(summary);
  const title = html`${runName(summary)} ${badge(text, tone)}`;
  const charts = timelineOf(summary);
  const sections = [
    head(summary, title),
    chartGrid(charts.slice(0, LEADING_CHARTS)),
    drawHappenings(element, summary),
    drawNotes(element, summary),
    thresholds(summary),
    pages(summary, limit),
    facts(summary),
    chartGrid(charts.slice(LEADING_CHARTS)),
    distribution(summary),
    bars(summary),
    chartSection(MOVED_TITLE, movedCharts(summary.baseline?.moved)),
    zones(summary, limit),
    parts(summary),
    failures(summary, limit),
    slowestRequests(summary),
    slowest(summary),
    endpoints(summary, limit),
    changes(summary, limit),
    checks(summary, limit),
    failedCaptures(summary, limit),
    metrics(summary, limit),
    ledger(summary),
  ];
  return pageOf(
    `${runName(summary)}: ${text}`,
    hasEnded(summary) || summary.partial ? null : refreshS,
    sections.flat(),
  );
}

function head(summary: Summary, title: Markup): Markup {
  const tiles = tilesOf(summary).map(
    ({ name, value, note, tone = "" }) =>
      html`<div class="tile"><dt>${name}</dt><dd class="figure ${tone}">${value}</dd><dd class="faint">${note}</dd></div>`,
  );
  return html`${banner(summary)}
<div class="heading"><h1>${title}</h1>${drawGrafanaLink(element, summary.grafanaLink)}</div><dl class="tiles">${tiles}</dl>`;
}

function banner(summary: Summary): Markup {
  const { word, tone, headline } = bannerOf(summary);
  return html`<div class="verdict ${tone}"><p><strong>${word}</strong>: ${headline}</p></div>`;
}

function facts(summary: Summary): Markup {
  const all = factsOf(summary).map(
    ([label, entries]) =>
      html`<div><dt class="faint">${heading(label)}</dt>${entries.map((text) => html`<dd>${text}</dd>`)}</div>`,
  );
  return html`<dl class="facts">${all}</dl>`;
}

export const verdictSections = (summary: Summary): Markup[] => [banner(summary), ...drawNotes(element, summary)];

export function baselineSections(summary: Summary): Markup[] {
  return [...changes(summary, MAX_ROWS), ...chartSection(MOVED_TITLE, movedCharts(summary.baseline?.moved))];
}

function ticked(name: string, isGood: boolean): Markup {
  return html`${isGood ? good("✓") : bad("✗")} ${name}`;
}

function thresholds(summary: Summary): Markup[] {
  const isFinal = hasEnded(summary) && !summary.partial;
  const rows = byGravity(summary.thresholds).map((result) => {
    const ofOk = lacksData(result) ? badge("no data", "") : isFinal ? badge("passed", "good") : badge("met so far", "");
    const state = result.ok ? ofOk : isFailing(result) ? badge("failed", "bad") : badge("warning", "warn");
    return [result.metric, result.expression + kindText(result), measuredText(result, summary), state];
  });
  return table("Thresholds", ["metric", "must be", "is", "result"], rows);
}

/** The page has no scripts, so it has every chart, and style rules show the one whose option is selected. */
function distribution(summary: Summary): Markup[] {
  const { choices, note } = distributionsOf(summary);
  if (choices.length === 0) return [];
  const options = choices.map(({ label }) => html`<option>${label}</option>`);
  const picker = choices.length === 1 ? "" : html`<select aria-label="Endpoint">${options}</select>`;
  const rules = choices.map(
    (_, i) =>
      html`.distribution:has(option:nth-child(${i + 1}):checked) figure:not(:nth-of-type(${i + 1})){display:none}`,
  );
  return [
    html`<style>${rules}</style><section class="card distribution">
<div class="card-head"><h2>${DISTRIBUTION_TITLE}</h2>${picker}</div>
${choices.map((one) => drawDistribution(element, one))}${note === null ? "" : html`<p class="faint">${note}</p>`}</section>`,
  ];
}

function bars(summary: Summary): Markup {
  const charts = barChartsOf(summary).map(({ title, rows }) => {
    const items = rows.map(
      ({ label, text, tone, sizes }) =>
        html`<li class="${tone}"><span>${label}</span><span>${text}</span>${sizes.map(barOf)}</li>`,
    );
    return html`<section class="card bars"><h2>${title}</h2><ul>${items}</ul></section>`;
  });
  return html`<div class="charts">${charts}</div>`;
}

const barOf = (percent: number): Markup => html`<span class="bar"><span style="width:${percent}%"></span></span>`;

function changes(summary: Summary, limit: number): Markup[] {
  const { changes: all = [] } = summary.baseline ?? {};
  return tableOf(
    "Against the baseline",
    "figure",
    CHANGE_COLUMNS,
    selectChanges(all.filter(isJudged), limit),
    (one) => {
      const { figure, verdict, tone } = changeRow(one);
      return [rowName(figure, summary), ...changeCells(one).slice(1, -1), badge(verdict, tone)];
    },
    unjudgedTexts(all),
  );
}

function baselineCell(one: Change | undefined): string | Markup {
  if (one === undefined) return "–";
  const { before, change, tone } = changeRow(one);
  return html`${before} ${badge(change, tone)}`;
}

const STATISTICS = ["avg", "min", "med", "p(90)", "p(95)", "p(99)", "p(99.9)", "max"] as const;

/** Returns the table of the selected entries, and says how many were left out. */
function tableOf<T>(
  title: string,
  noun: string,
  columns: readonly string[],
  { shown, leftOut }: Selection<T>,
  rowOf: (entry: T) => (string | Markup)[],
  notes: readonly string[] = [],
): Markup[] {
  return table(title, columns, shown.map(rowOf), leftOut === 0 ? notes : [leftOutText(leftOut, noun), ...notes]);
}

/** Returns the table of zones, with a bar that compares their p(95). */
function zones(summary: Summary, limit: number): Markup[] {
  const columns = zoneColumns(summary, ["avg", "med", "p(95)"]);
  const selection = selectZones(summary, limit);
  return tableOf("Zones", "zone", ["zone", ...columns.map(({ title }) => title)], selection, (zone) => {
    const tone = zone.problems[0]?.tone ?? "";
    const notes = zone.problems.map(
      ({ tone, text }) => html`<p class="${tone}">${tone === "bad" ? "✗" : "!"} ${text}</p>`,
    );
    const figures = columns.map(({ title, text }) => (title === "count" ? number(zone.requests.total) : text(zone)));
    const bar = barOf(Math.round(100 * zone.relativeP95));
    return [
      html`${zone.label}${notes}`,
      ...figures.slice(0, -1),
      html`<span class="with-bar ${tone}">${figures.at(-1)!}${bar}</span>`,
    ];
  });
}

function pages(summary: Summary, limit: number): Markup[] {
  const columns = ["page", "views", ...VITALS.map((vital) => vital.toUpperCase())];
  const rowOf = (page: BrowserPage): (string | Markup)[] => {
    const cells = VITALS.map((vital) => vitalCell(page, vital));
    return [
      pageName(page, summary),
      number(page.views),
      ...cells.map(({ text, tone }) => html`<span class="${tone ?? ""}">${text}</span>`),
    ];
  };
  return tableOf(VITALS_TITLE, "page", columns, selectPages(summary, limit), rowOf, [VITALS_NOTE]);
}

function parts(summary: Summary): Markup[] {
  return partTables(summary).flatMap(({ title, noun, rows, columns }) =>
    tableOf(title, noun, [noun, ...columns.map(({ title }) => title)], { shown: rows, leftOut: 0 }, (row) => [
      html`${row.label}${row.finding === null ? [] : [html`<p class="warn">! ${row.finding}</p>`]}`,
      ...columns.map(({ title, text }) => (title === "count" ? number(row.requests) : text(row))),
    ]),
  );
}

function failures(summary: Summary, limit: number): Markup[] {
  const given = new Set<string | null>([null]);
  return tableOf(
    "Failures",
    "failure",
    ["name, reason and sample", "count"],
    selectFailures(summary, limit),
    (failure) => {
      const [sample, hint] = [sampleOf(failure), hintFor(failure, summary)];
      const [common, span] = [commonText(failure), spanText(failure)];
      const notes = [
        ...(common === null ? [] : [html`<p><strong>${sentence(common)}</strong></p>`]),
        ...(span === null ? [] : [html`<p class="faint">${sentence(span)}</p>`]),
        ...(sample === null ? [] : [html`<code class="sample">${sample}</code>`]),
        ...(failure.traceId === undefined ? [] : [html`<p>trace ${trace(summary, failure.traceId)}</p>`]),
        ...(given.has(hint) ? [] : [html`<p class="faint">${hint!}</p>`]),
        ...(failure.examples ?? []).map((one) => drawExample(element, one)),
      ];
      given.add(hint);
      return [html`${rowName(failure.name, summary)}: ${bad(causeOf(failure))}${notes}`, number(failure.count)];
    },
  );
}

function slowestRequests(summary: Summary): Markup[] {
  const rows = (summary.slowestRequests ?? []).map((one) => [
    html`${rowName(one.name, summary)}${drawExample(element, one)}`,
    duration(one.durationMs ?? 0),
  ]);
  return table("Slowest requests", ["name and request", "duration"], rows);
}

function slowest(summary: Summary): Markup[] {
  const rows = (summary.slowest ?? []).map(({ name, durationMs, agent, traceId }) => [
    html`${rowName(name, summary)}<p>${trace(summary, traceId)}</p>`,
    agent,
    duration(durationMs),
  ]);
  return table("Slowest sampled requests", ["name and trace", "agent", "duration"], rows);
}

function trace({ traceLink }: Summary, traceId: string): Markup {
  const url = traceUrlOf(traceLink, traceId);
  return url === null ? html`<code>${traceId}</code>` : html`<a href="${url}" rel="noreferrer">${traceId}</a>`;
}

function endpoints(summary: Summary, limit: number): Markup[] {
  const hasProtocol = protocolsOf(summary).some((protocol) => protocol !== "HTTP");
  const noun = `${nounOf(summary)}s`;
  const isCompared = summary.baseline?.changes !== undefined;
  const times = ["med", "p(95)", "p(99)", "avg", "max"] as const;
  const columns = [
    "name",
    ...(hasProtocol ? ["type"] : []),
    noun,
    "failures",
    ...(isCompared ? ["baseline median"] : []),
    ...times,
    "latency p99",
    "average RPS",
  ];
  const rowOf = ([name, step]: [string, Summary["steps"][string]]): (string | Markup)[] => {
    const { requests, failed, duration: trend, latency } = step;
    return [
      rowName(name, summary),
      ...(hasProtocol ? [protocolOf(step)] : []),
      number(requests),
      failed === 0 ? "–" : bad(`${number(failed)} (${percent(failed / requests)})`),
      ...(isCompared ? [baselineCell(medianChangeOf(summary, name))] : []),
      ...[...times.map((time) => trend[time]), latency["p(99)"]].map((ms) => (trend.count === 0 ? "–" : duration(ms))),
      number(requests / (measuredSeconds(summary) || 1)),
    ];
  };
  return tableOf("Endpoints", "step", columns, selectSteps(summary, limit), rowOf, [LATENCY_NOTE]);
}

function checks(summary: Summary, limit: number): Markup[] {
  const selection = selectChecks(summary, limit);
  return tableOf("Checks", "check", ["name", "passed", "failed"], selection, ([name, { passes, fails }]) => {
    if (passes + fails === 0) return [name, "never ran", "–"];
    return [ticked(name, fails === 0), number(passes), fails === 0 ? "–" : bad(number(fails))];
  });
}

function failedCaptures(summary: Summary, limit: number): Markup[] {
  const columns = ["step: variable", "found nothing"];
  return tableOf("Failed captures", "capture", columns, selectCaptures(summary, limit), ([name, count]) => [
    ticked(name, false),
    bad(number(count)),
  ]);
}

function metrics(summary: Summary, limit: number): Markup[] {
  const all = { ...summary.metrics };
  const scenarios = Object.entries(summary.scenarios);
  if (scenarios.length > 1)
    for (const [name, scenario] of scenarios)
      all[`iteration_duration{scenario:${name}}`] ??= scenario.iteration_duration;
  const listed = (title: string, columns: readonly string[], rows: string[][]): Markup[] => {
    const { shown, leftOut } = select(rows, limit, ([name]) => Number(!name!.includes("{")));
    return foldedTable(title, ["name", ...columns], shown, leftOut === 0 ? [] : [leftOutText(leftOut, "metric")]);
  };
  return metricTablesOf({ ...summary, metrics: all }).flatMap(({ titles, trends, others }) => [
    ...listed(
      titles[0],
      STATISTICS,
      trends.map((trend) => [trend.name, ...STATISTICS.map((one) => trendValue(trend.name, trend, one))]),
    ),
    ...listed(
      titles[1],
      ["type", "value"],
      others.map(({ name, type, text }) => [name, type, text]),
    ),
  ]);
}

/** Returns the table of the remaining counts: iterations, VU time, status codes, errors and bytes. */
function ledger(summary: Summary): Markup[] {
  const { iterations, failedIterations, vuTime, status, errors, requests, agents } = summary;
  const { scheduled, started, madeUp, completed, dropped, lost } = iterations;
  const reasons = Object.entries(dropped).filter(([, count]) => count > 0);
  const rows: (readonly [string, string | number])[] = [
    ["Iterations scheduled", scheduled],
    ["Iterations started", started],
    ...(madeUp === undefined ? [] : [["Iterations started late and made up", madeUp] as const]),
    ["Iterations completed", completed],
    ...reasons.map(([reason, count]) => [`Iterations dropped: ${reason}`, count] as const),
    ["Iterations lost", lost],
    ...failedIterationCounts(failedIterations).map(([why, count]) => [`Iterations ended by ${why}`, count] as const),
    ...(vuTime === undefined
      ? []
      : [["VU-seconds planned", vuTime.plannedSeconds] as const, ["VU-seconds lost", vuTime.lostSeconds] as const]),
    ...Object.entries(status).map(([code, count]) => [`Status ${code}`, count] as const),
    ...errors.map(({ kind, count }) => [`Errors: ${explained(kind, testKindOf(summary))}`, count] as const),
    ...(requests.unanswered === 0 ? [] : [["Requests without a response", requests.unanswered] as const]),
    ["Received", bytes(requests.bytesReceived)],
    ["Sent", bytes(requests.bytesSent)],
    ["Agents that reported", `${number(agents.reported)} of ${number(agents.planned)}${peakNote(summary)}`],
  ];
  const cells = rows.map(([name, value]) => [name, typeof value === "number" ? number(value) : value]);
  return foldedTable("Counts", ["name", "value"], cells);
}
