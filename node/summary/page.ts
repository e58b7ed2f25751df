// Renders a summary as a self-contained HTML page. The page needs no scripts and no network, so any CI server can
// archive and show it.

import { EXIT } from "../common/errors.ts";
import type { SeriesPoint, Summary, Trend } from "../core/summary-type.ts";
import { intervalS, lineChart } from "./chart.ts";
import { exitCode, hasEnded } from "./exit-code.ts";
import { bytes, duration, failureShare, perSecond, trim } from "./format.ts";
import { html, type Markup } from "./markup.ts";
import { trendOf, trendsOf } from "./metrics.ts";
import { bad, good, pageOf, table } from "./page-parts.ts";
import { adviceFor, thresholdValue } from "./text.ts";
import { warningsOf, warningText } from "./warnings.ts";

/**
 * Returns the page of a run. Until the run ends, the browser reloads it every `refreshS` seconds unless that is null.
 */
export function summaryPage(summary: Summary, refreshS: number | null = null): string {
  const { text, className } = outcome(summary);
  const title = html`${summary.plan} <span class="outcome ${className}">${text}</span>`;
  const sections = [
    head(summary, title),
    thresholds(summary),
    charts(summary),
    requests(summary),
    checks(summary),
    failedCaptures(summary),
    times(summary),
    ledger(summary),
  ];
  return pageOf(`${summary.plan}: ${text}`, hasEnded(summary) || summary.partial ? null : refreshS, sections.flat());
}

function outcome(summary: Summary): { text: string; className: string } {
  if (summary.partial) return { text: "partial", className: "bad" };
  if (!hasEnded(summary)) {
    return summary.noQuorum
      ? { text: `${summary.state}, no quorum`, className: "bad" }
      : { text: summary.state, className: "" };
  }
  switch (exitCode(summary)) {
    case EXIT.pass:
      return outcomeOfPass(summary);
    case EXIT.thresholdsFailed:
      return { text: "failed", className: "bad" };
    case EXIT.abortedByThreshold:
      return { text: "aborted by a threshold", className: "bad" };
    case EXIT.stoppedByPerson:
      return { text: "stopped", className: "bad" };
    default:
      return { text: "rate not met", className: "bad" };
  }
}

/** A run that exits with 0 is green only if it has thresholds and nothing to warn about. */
function outcomeOfPass(summary: Summary): { text: string; className: string } {
  const text = summary.verdict === "none" ? "finished" : "passed";
  const topics = warningsOf(summary).map(({ topic }) => topic);
  if (topics.length === 0) return { text, className: summary.verdict === "none" ? "" : "good" };
  return {
    text: `${text} ${topics.includes("load changed") ? "at a changed load" : "with warnings"}`,
    className: "warn",
  };
}

function head(summary: Summary, title: Markup): Markup {
  const { agents, requests, generator, startedAt, durationSeconds } = summary;
  const facts: (readonly [string, string | Markup])[] = [
    ["started", startedAt?.replace(/T(.*)\..*/, " $1 UTC") ?? (hasEnded(summary) ? "never" : "not yet")],
    ["duration", duration(durationSeconds * 1000)],
    ["requests", `${requests.total} (${trim(requests.rate)}/s)`],
    ["failed", requests.failed === 0 ? "none" : failureShare(requests.failed, requests.total)],
    ["p95", duration(trendOf(summary, "http_req_duration")?.["p(95)"] ?? 0)],
    ["agents", agentsText(agents)],
    ["generator", generator.verdict],
  ];
  const warnings = warningsOf(summary)
    .map(warningText)
    .map((text) => html`<p class="bad">${text[0]!.toUpperCase()}${text.slice(1)}.</p>`);
  return html`<h1>${title}</h1><p class="run">run ${summary.run}</p>
<dl>${facts.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>${warnings}`;
}

function agentsText({ planned, reported, lost, coverage }: Summary["agents"]): Markup {
  if (coverage < 1) return bad(`${reported} of ${planned} reported`);
  return lost > 0 ? bad(`${planned}, ${lost} lost`) : html`${planned}`;
}

function ticked(name: string, isGood: boolean): Markup {
  return html`${isGood ? good("✓") : bad("✗")} ${name}`;
}

function thresholds(summary: Summary): Markup[] {
  const isFinal = hasEnded(summary) && !summary.partial;
  const rows = summary.thresholds.map(({ metric, expression, ok, value }) => {
    const actual = thresholdValue(metric, expression, value);
    return [ok && !isFinal ? `? ${metric}` : ticked(metric, ok), expression, ok ? actual : bad(actual)];
  });
  return table("Thresholds", ["metric", "must be", "is"], rows);
}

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
  const line = (name: string, className: "target" | "started" | "failed" | "agents") => ({
    name,
    className: className,
    values: series.map((point) => point[className]),
  });
  // An interval without responses has no duration, which the series reports as 0.
  const quantile = (className: "p50" | "p95" | "p99") => ({
    name: className,
    className: className,
    values: series.map((point) => (point.p99 === 0 ? null : point[className])),
  });
  const rates = [
    line(summary.changes?.length ? "target as scaled" : "target", "target"),
    line("started", "started"),
    line("failed requests", "failed"),
  ];
  // Scenarios that are driven by VUs have no target rate, so the target line may be left out.
  const hasTarget = series.some(({ target }) => target > 0);
  const atS = series.map(({ t }) => t);
  const marks = series.map(({ generator = "ok" }) => (generator === "ok" ? null : generator));
  const all = [
    lineChart({
      title: "Iterations per second",
      lines: hasTarget ? rates : rates.slice(1),
      format: (value) => `${trim(value)}/s`,
      atS,
      marks,
    }),
  ];
  all.push(
    lineChart({
      title: "Request duration",
      lines: [quantile("p50"), quantile("p95"), quantile("p99")],
      format: duration,
      atS,
      marks,
    }),
  );
  if (series.some(({ lostVUs = 0 }) => lostVUs > 0)) {
    const lost = { name: "planned but not run", className: "failed", values: series.map(({ lostVUs = 0 }) => lostVUs) };
    all.push(lineChart({ title: "Lost VUs", lines: [lost], format: trim, atS, marks }));
  }
  if (series.some(({ agents }) => agents !== series[0]!.agents)) {
    all.push(
      lineChart({ title: "Agents", lines: [line("agents", "agents")], format: trim, atS, marks, isInteger: true }),
    );
  }
  return all;
}

const STATISTICS = ["avg", "min", "med", "max", "p(90)", "p(95)", "p(99)", "p(99.9)"] as const;

function requests({ steps, durationSeconds }: Summary): Markup[] {
  const rows = Object.entries(steps).map(([name, { requests, failed, duration: trend, latency }]) => {
    const share = failed === 0 ? "-" : bad(failureShare(failed, requests));
    const texts = [trend.med, trend["p(95)"], trend["p(99)"], trend.max, latency["p(99)"]].map((ms) =>
      trend.count === 0 ? "-" : duration(ms),
    );
    return [name, String(requests), perSecond(requests, durationSeconds), share, ...texts];
  });
  return table("Requests", ["name", "count", "rate", "failed", "med", "p(95)", "p(99)", "max", "latency p(99)"], rows);
}

function checks({ checks }: Summary): Markup[] {
  const rows = Object.entries(checks).map(([name, { passes, fails }]) => {
    if (passes + fails === 0) return [name, "never ran", "-"];
    return [ticked(name, fails === 0), String(passes), fails === 0 ? "-" : bad(String(fails))];
  });
  return table("Checks", ["check", "passed", "failed"], rows);
}

function failedCaptures({ failedCaptures = {} }: Summary): Markup[] {
  const rows = Object.entries(failedCaptures).map(([name, count]) => [ticked(name, false), bad(String(count))]);
  return table("Failed captures", ["step: variable", "found nothing"], rows);
}

function times(summary: Summary): Markup[] {
  const trends = trendsOf(summary);
  const each = Object.entries(summary.scenarios);
  if (each.length > 1)
    trends.push(
      ...each.map(([name, scenario]): [string, Trend] => [
        `iteration_duration{scenario:${name}}`,
        scenario.iteration_duration,
      ]),
    );
  const rows = trends
    .filter(([, trend]) => trend.count > 0)
    .map(([name, trend]) => [name, ...STATISTICS.map((one) => duration(trend[one]))]);
  return table("Times", ["metric", ...STATISTICS], rows);
}

/** Returns the table of the remaining counts: iterations, VU time, status codes, errors and bytes. */
function ledger({ iterations, vuTime, status, errors, requests }: Summary): Markup[] {
  const { scheduled, started, completed, dropped, lost } = iterations;
  const reasons = Object.entries(dropped).filter(([, count]) => count > 0);
  const rows: (readonly [string, string | number])[] = [
    ["iterations scheduled", scheduled],
    ["iterations started", started],
    ["iterations completed", completed],
    ...reasons.map(([reason, count]) => [`iterations dropped: ${reason}`, count] as const),
    ["iterations lost", lost],
    ...(vuTime === undefined
      ? []
      : [
          ["VU-seconds planned", trim(vuTime.plannedSeconds)] as const,
          ["VU-seconds lost", trim(vuTime.lostSeconds)] as const,
        ]),
    ...Object.entries(status).map(([code, count]) => [`responses with status ${code}`, count] as const),
    ...errors.map(({ kind, count }) => [`errors: ${kind}${adviceFor(kind)}`, count] as const),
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
