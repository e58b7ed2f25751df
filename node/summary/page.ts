// Renders a summary as a self-contained HTML page. The page needs no scripts and no network, so any CI server can
// archive and show it.

import { traceUrlOf } from "../common/trace-link.ts";
import type { Metric, SeriesPoint, Summary } from "../core/summary-type.ts";
import { peakNote } from "./agents.ts";
import { type Chart, type ChartEvent, intervalS, type Line, lineChart } from "./chart.ts";
import { hasEnded, isFailing } from "./exit-code.ts";
import { causeOf, failedIterationCounts, sampleOf } from "./failures.ts";
import { bytes, duration, percent, perSecond, trim } from "./format.ts";
import { explained, hintFor } from "./hints.ts";
import { html, type Markup } from "./markup.ts";
import {
  figuresOf,
  isCustom,
  isTrend,
  measuredText,
  nounOf,
  phaseText,
  protocolOf,
  protocolsOf,
  trendOf,
  trendValue,
} from "./metrics.ts";
import { outcomeOf } from "./outcome.ts";
import { bad, good, pageOf, table } from "./page-parts.ts";
import {
  byGravity,
  leftOutText,
  select,
  selectCaptures,
  selectChecks,
  selectFailures,
  type Selection,
  selectSteps,
} from "./selection.ts";
import { subjectOf } from "./subject.ts";
import { otherWarnings, verdictOf } from "./verdict.ts";
import { warningText } from "./warnings.ts";
import { selectZones, zoneColumns } from "./zones.ts";

/** A table shows this many rows. An agent renders the page on the thread that also renews its lease. */
const MAX_ROWS = 100;
/** The verdict lists this many reasons. The table of thresholds has the rest. */
const MAX_REASONS = 10;

/**
 * Returns the page of a run. Until the run ends, the browser reloads it every `refreshS` seconds unless that is null.
 * Long tables are cut down to the rows that matter most, unless `listsAll` is set.
 */
export function summaryPage(summary: Summary, refreshS: number | null = null, listsAll = false): string {
  const limit = listsAll ? Number.POSITIVE_INFINITY : MAX_ROWS;
  const { text, tone } = outcomeOf(summary);
  const title = html`${summary.plan} <span class="outcome ${tone}">${text}</span>`;
  const sections = [
    head(summary, title),
    zones(summary, limit),
    thresholds(summary),
    charts(summary),
    failures(summary, limit),
    slowest(summary),
    requests(summary, limit),
    checks(summary, limit),
    failedCaptures(summary, limit),
    metrics(summary, limit),
    ledger(summary),
  ];
  return pageOf(`${summary.plan}: ${text}`, hasEnded(summary) || summary.partial ? null : refreshS, sections.flat());
}

function head(summary: Summary, title: Markup): Markup {
  const { agents, requests, generator } = summary;
  const facts: (readonly [string, string | Markup])[] = [
    [`${nounOf(summary)}s`, `${requests.total} (${trim(requests.rate)}/s)`],
    ["failed", requests.failed === 0 ? "none" : percent(requests.failed / requests.total)],
    ["p95", duration(trendOf(summary, "http_req_duration")?.["p(95)"] ?? 0)],
    ["agents", agentsText(agents, peakNote(summary))],
    ["generator", generator.verdict],
    ...(["setup", "teardown"] as const).flatMap((name) =>
      summary[name] ? [[name, phaseText(summary[name])] as const] : [],
    ),
  ];
  const warnings = otherWarnings(summary).map((warning) => {
    const [text, tone] = [warningText(warning), warning.topic === "warn threshold" ? "warn" : "bad"];
    return html`<p class="${tone}">${text[0]!.toUpperCase()}${text.slice(1)}.</p>`;
  });
  const subject = subjectOf(summary).map(([label, entries]) => html`<br>${label} <b>${entries.join("; ")}</b>`);
  return html`${verdict(summary)}<h1>${title}</h1><p class="run">run ${summary.run}${subject}</p>
<dl>${facts.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>${warnings}`;
}

function verdict(summary: Summary): Markup {
  const { word, tone, headline, reasons, isShortened } = verdictOf(summary);
  const list = isShortened ? html`<ul>${reasons.slice(0, MAX_REASONS).map((text) => html`<li>${text}</li>`)}</ul>` : "";
  return html`<div class="verdict ${tone}"><p><strong>${word}</strong><span>: ${headline}</span></p>${list}</div>`;
}

function agentsText({ planned, reported, lost, coverage }: Summary["agents"], note: string): Markup {
  if (coverage < 1) return bad(`${reported} of ${planned} reported${note}`);
  return lost > 0 ? bad(`${planned}${note}, ${lost} lost`) : html`${planned}${note}`;
}

function ticked(name: string, isGood: boolean): Markup {
  return html`${isGood ? good("✓") : bad("✗")} ${name}`;
}

function thresholds(summary: Summary): Markup[] {
  const isFinal = hasEnded(summary) && !summary.partial;
  const rows = byGravity(summary.thresholds).map((result) => {
    const { metric, expression, ok } = result;
    const actual = measuredText(result, summary);
    const bound = result.level === "warn" ? `${expression} (warn)` : expression;
    if (!ok && !isFailing(result))
      return [html`<span class="warn">!</span> ${metric}`, bound, html`<span class="warn">${actual}</span>`];
    return [ok && !isFinal ? `? ${metric}` : ticked(metric, ok), bound, ok ? actual : bad(actual)];
  });
  return table("Thresholds", ["metric", "must be", "is"], rows);
}

type Axis = Pick<Chart, "atS" | "marks" | "events">;
type Field = "target" | "started" | "requests" | "failed" | "agents" | "vus" | "plannedVUs" | "lostVUs";

/** While a run is in progress, the agents' reports are up to one second old. */
const REPORT_AGE_S = 1;

/** Returns the series without its incomplete last intervals, which would look like a drop in the rate. */
function completeIntervals(summary: Summary): SeriesPoint[] {
  const { series, durationSeconds } = summary;
  const untilS = durationSeconds - (hasEnded(summary) ? 0 : REPORT_AGE_S) - intervalS(series.map(({ t }) => t));
  const whole = series.filter(({ t }) => t - untilS < 0.001);
  return whole.length === 0 ? series : whole;
}

function charts(summary: Summary): Markup[] {
  const series = completeIntervals(summary);
  if (series.length === 0) return [];
  const axis: Axis = {
    atS: series.map(({ t }) => t),
    marks: series.map(({ generator = "ok" }) => (generator === "ok" ? null : generator)),
    events: eventsOf(summary),
  };
  const line = (name: string, className: string, field: Field): Line => ({
    name,
    className,
    values: series.map((point) => point[field] ?? 0),
  });
  const unlessZero = (one: Line): Line[] => (one.values.some((value) => value! > 0) ? [one] : []);
  const chart = (title: string, lines: Line[], format: Chart["format"]): Markup[] =>
    lines.length === 0 ? [] : [lineChart({ title, lines, format, ...axis })];
  // An interval without responses has no duration, which the series reports as 0.
  const quantiles = (["p50", "p95", "p99"] as const).map((name) => ({
    name,
    className: name,
    values: series.map((point) => (point.p99 === 0 ? null : point[name])),
  }));
  const rate = (value: number): string => `${trim(value)}/s`;
  const failed = line(`failed ${nounOf(summary)}s`, "failed", "failed");
  // Summaries of 0.1.0 have no rate of requests, so their failures are drawn with the iterations.
  const hasRequests = series.some(({ requests }) => requests !== undefined);
  const iterations = [
    // Scenarios that are driven by VUs have no target rate.
    ...unlessZero(line(summary.changes?.length ? "target as scaled" : "target", "target", "target")),
    line("started", "started", "started"),
    ...(hasRequests ? [] : [failed]),
  ];
  const vus = [line("planned", "target", "plannedVUs"), line("running", "started", "vus")].flatMap(unlessZero);
  const noun = nounOf(summary) === "message" ? "Message" : "Request";
  const agents = line("agents", "agents", "agents");
  return [
    ...chart("Iterations per second", iterations, rate),
    ...chart(
      `${noun}s per second`,
      hasRequests ? [line(`all ${nounOf(summary)}s`, "started", "requests"), failed] : [],
      rate,
    ),
    ...chart(`${noun} duration`, quantiles, duration),
    ...chart("VUs", vus, trim),
    ...observedCharts(series, axis),
    ...chart("Lost VUs", unlessZero(line("planned but not run", "failed", "lostVUs")), trim),
    ...(new Set(agents.values).size > 1
      ? [lineChart({ title: "Agents", lines: [agents], format: trim, ...axis, isInteger: true })]
      : []),
  ];
}

function eventsOf({ series, changes = [] }: Summary): ChartEvent[] {
  const ofMembers = series.flatMap((point) =>
    (["joined", "left", "lost"] as const).flatMap((kind) => {
      const count = point[kind] ?? 0;
      return count === 0 ? [] : [{ atS: point.t, kind, text: `${count} ${count === 1 ? "agent" : "agents"} ${kind}` }];
    }),
  );
  const ofLoad = changes.map(({ atSeconds, factor, vus }): ChartEvent => {
    const scaled = factor === 0 ? "paused" : `load set to ${trim(factor)} x`;
    return { atS: atSeconds, kind: "scaled", text: vus === undefined ? scaled : `set to ${vus} VUs` };
  });
  return [...ofMembers, ...ofLoad];
}

/** Draws what was scraped from the target. An interval between two scrapes shows the value of the later one. */
function observedCharts(series: readonly SeriesPoint[], axis: Axis): Markup[] {
  const observed = [
    { title: "Target CPU", name: "of one core", field: "targetCpu", format: (value: number) => `${trim(value)}%` },
    { title: "Target memory", name: "resident", field: "targetMemory", format: bytes },
  ] as const;
  return observed.flatMap(({ title, name, field, format }) => {
    const scraped = series.flatMap((point) => (point[field] === undefined ? [] : [point.t]));
    if (scraped.length === 0) return [];
    // A longer gap than two scrapes stays empty, because the target may have been down.
    const maxGapS = 2 * intervalS(scraped);
    let next: SeriesPoint | undefined;
    const values = series.toReversed().map((point) => {
      if (point[field] !== undefined) next = point;
      return next !== undefined && next.t - point.t < maxGapS ? next[field]! : null;
    });
    return [lineChart({ title, lines: [{ name, className: "started", values: values.reverse() }], format, ...axis })];
  });
}

const STATISTICS = ["avg", "min", "med", "max", "p(90)", "p(95)", "p(99)", "p(99.9)"] as const;

/** Returns the table of the selected entries, and says how many were left out. */
function tableOf<T>(
  title: string,
  noun: string,
  columns: readonly string[],
  { shown, leftOut }: Selection<T>,
  rowOf: (entry: T) => (string | Markup)[],
): Markup[] {
  const note = leftOut === 0 ? [] : [html`<p class="run">${leftOutText(leftOut, noun)}</p>`];
  return [...table(title, columns, shown.map(rowOf)), ...note];
}

/** Bars compare the zones' p(95). */
function zones(summary: Summary, limit: number): Markup[] {
  const columns = zoneColumns(summary, ["avg", "med", "p(95)"]);
  const selection = selectZones(summary, limit);
  return tableOf("Zones", "zone", ["zone", ...columns.map(({ title }) => title)], selection, (zone) => {
    const tone = zone.problems[0]?.tone ?? "";
    const notes = zone.problems.map(
      ({ tone, text }) => html`<p class="${tone}">${tone === "bad" ? "✗" : "!"} ${text}</p>`,
    );
    const figures = columns.map(({ text }) => text(zone));
    const bar = html`<span class="bar"><span style="width:${Math.round(100 * zone.relativeP95)}%"></span></span>`;
    return [
      html`${zone.label}${notes}`,
      ...figures.slice(0, -1),
      html`<span class="with-bar ${tone}">${figures.at(-1)!}${bar}</span>`,
    ];
  });
}

function failures(summary: Summary, limit: number): Markup[] {
  const given = new Set<string | null>([null]);
  return tableOf("Failures", "failure", ["step and cause", "count"], selectFailures(summary, limit), (failure) => {
    const [sample, hint] = [sampleOf(failure), hintFor(failure)];
    const notes = [
      ...(sample === null ? [] : [html`<p><code>${sample}</code></p>`]),
      ...(failure.traceId === undefined ? [] : [html`<p>trace ${trace(summary, failure.traceId)}</p>`]),
      ...(given.has(hint) ? [] : [html`<p class="warn">${hint!}</p>`]),
    ];
    given.add(hint);
    return [html`${failure.name}: ${bad(causeOf(failure))}${notes}`, String(failure.count)];
  });
}

function slowest(summary: Summary): Markup[] {
  const rows = (summary.slowest ?? []).map(({ name, durationMs, agent, traceId }) => [
    html`${name}<p>${trace(summary, traceId)}</p>`,
    agent,
    duration(durationMs),
  ]);
  return table("Slowest sampled requests", ["name and trace", "agent", "duration"], rows);
}

function trace({ traceLink }: Summary, traceId: string): Markup {
  const url = traceUrlOf(traceLink, traceId);
  return url === null ? html`<code>${traceId}</code>` : html`<a href="${url}" rel="noreferrer">${traceId}</a>`;
}

function requests(summary: Summary, limit: number): Markup[] {
  const hasProtocol = protocolsOf(summary).some((protocol) => protocol !== "HTTP");
  const figures = ["count", "rate", "failed", "med", "p(95)", "p(99)", "max", "latency p(99)"];
  const columns = ["name", ...(hasProtocol ? ["protocol"] : []), ...figures];
  return tableOf(
    nounOf(summary) === "message" ? "Messages" : "Requests",
    "step",
    columns,
    selectSteps(summary, limit),
    ([name, step]) => {
      const { requests, failed, duration: trend, latency } = step;
      const share = failed === 0 ? "-" : bad(percent(failed / requests));
      const texts = [trend.med, trend["p(95)"], trend["p(99)"], trend.max, latency["p(99)"]].map((ms) =>
        trend.count === 0 ? "-" : duration(ms),
      );
      const protocol = hasProtocol ? [protocolOf(step)] : [];
      return [name, ...protocol, String(requests), perSecond(requests, summary.durationSeconds), share, ...texts];
    },
  );
}

function checks(summary: Summary, limit: number): Markup[] {
  const selection = selectChecks(summary, limit);
  return tableOf("Checks", "check", ["check", "passed", "failed"], selection, ([name, { passes, fails }]) => {
    if (passes + fails === 0) return [name, "never ran", "-"];
    return [ticked(name, fails === 0), String(passes), fails === 0 ? "-" : bad(String(fails))];
  });
}

function failedCaptures(summary: Summary, limit: number): Markup[] {
  const columns = ["step: variable", "found nothing"];
  return tableOf("Failed captures", "capture", columns, selectCaptures(summary, limit), ([name, count]) => [
    ticked(name, false),
    bad(String(count)),
  ]);
}

/** Returns the tables of the built-in trends, of the custom ones, and of the metrics of the other types. */
function metrics(summary: Summary, limit: number): Markup[] {
  const all = Object.entries<Metric>(summary.metrics);
  const scenarios = Object.entries(summary.scenarios);
  if (scenarios.length > 1)
    for (const [name, scenario] of scenarios) {
      const selector = `iteration_duration{scenario:${name}}`;
      if (!Object.hasOwn(summary.metrics, selector)) all.push([selector, scenario.iteration_duration]);
    }
  const trends = all.flatMap(([name, metric]) =>
    isTrend(metric) && metric.count > 0 ? [[name, ...STATISTICS.map((one) => trendValue(name, metric[one]))]] : [],
  );
  const others = all.flatMap(([name, metric]) =>
    isTrend(metric) ? [] : [[name, metric.type, figuresOf(name, metric).join(", ")]],
  );
  const listed = (title: string, columns: readonly string[], rows: string[][]): Markup[] => {
    const selection = select(rows, limit, ([name]) => Number(!name!.includes("{")));
    return tableOf(title, "metric", ["metric", ...columns], selection, (row) => row);
  };
  const { times = [], custom = [] } = Object.groupBy(trends, ([name]) => (isCustom(name!) ? "custom" : "times"));
  return [
    ...listed("Times", STATISTICS, times),
    ...listed("Custom trends", STATISTICS, custom),
    ...listed("Counters, gauges and rates", ["type", "value"], others),
  ];
}

/** Returns the table of the remaining counts: iterations, VU time, status codes, errors and bytes. */
function ledger({ iterations, failedIterations, vuTime, status, errors, requests }: Summary): Markup[] {
  const { scheduled, started, madeUp, completed, dropped, lost } = iterations;
  const reasons = Object.entries(dropped).filter(([, count]) => count > 0);
  const rows: (readonly [string, string | number])[] = [
    ["iterations scheduled", scheduled],
    ["iterations started", started],
    ...(madeUp === undefined ? [] : [["iterations started late and made up", madeUp] as const]),
    ["iterations completed", completed],
    ...reasons.map(([reason, count]) => [`iterations dropped: ${reason}`, count] as const),
    ["iterations lost", lost],
    ...failedIterationCounts(failedIterations).map(([why, count]) => [`iterations ended by ${why}`, count] as const),
    ...(vuTime === undefined
      ? []
      : [
          ["VU-seconds planned", trim(vuTime.plannedSeconds)] as const,
          ["VU-seconds lost", trim(vuTime.lostSeconds)] as const,
        ]),
    ...Object.entries(status).map(([code, count]) => [`responses with status ${code}`, count] as const),
    ...errors.map(({ kind, count }) => [`errors: ${explained(kind)}`, count] as const),
    ...(requests.unanswered === 0 ? [] : [["requests unanswered", requests.unanswered] as const]),
    ["received", bytes(requests.bytesReceived)],
    ["sent", bytes(requests.bytesSent)],
  ];
  return table(
    "Counts",
    ["", ""],
    rows.map(([name, count]) => [name, String(count)]),
  );
}
