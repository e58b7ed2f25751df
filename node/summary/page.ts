// Renders a summary as a self-contained HTML page. The page needs no scripts and no network, so any CI server can
// archive and show it.

import { EXIT } from "../common/errors.ts";
import type { SeriesPoint, Summary, Trend } from "../core/summary-type.ts";
import { intervalS, lineChart } from "./chart.ts";
import { exitCode, hasEnded, whyRateNotMet } from "./exit-code.ts";
import { bytes, duration, failureShare, perSecond, trim } from "./format.ts";
import { html, type Markup } from "./markup.ts";
import { bad, good, pageOf, table } from "./page-parts.ts";
import { adviceFor, thresholdValue } from "./text.ts";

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
    times(summary),
    ledger(summary),
  ];
  return pageOf(`${summary.plan}: ${text}`, hasEnded(summary) ? null : refreshS, sections.flat());
}

function outcome(summary: Summary): { text: string; className: string } {
  if (!hasEnded(summary)) return { text: summary.state, className: "" };
  switch (exitCode(summary)) {
    case EXIT.pass:
      return summary.verdict === "none" ? { text: "finished", className: "" } : { text: "passed", className: "good" };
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

function head(summary: Summary, title: Markup): Markup {
  const { agents, requests, generator, startedAt, durationSeconds } = summary;
  const reason = whyRateNotMet(summary);
  const facts: (readonly [string, string | Markup])[] = [
    ["started", startedAt?.replace(/T(.*)\..*/, " $1 UTC") ?? (hasEnded(summary) ? "never" : "not yet")],
    ["duration", duration(durationSeconds * 1000)],
    ["requests", `${requests.total} (${trim(requests.rate)}/s)`],
    ["failed", requests.failed === 0 ? "none" : failureShare(requests.failed, requests.total)],
    ["p95", duration(summary.metrics["http_req_duration"]?.["p(95)"] ?? 0)],
    ["agents", agentsText(agents)],
    ["generator", generator.verdict],
  ];
  const warning = reason === null ? "" : html`<p class="bad">Rate not met: ${reason}.</p>`;
  return html`<h1>${title}</h1><p class="run">run ${summary.run}</p>
<dl>${facts.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>${warning}`;
}

function agentsText({ planned, reported, lost, coverage }: Summary["agents"]): Markup {
  if (coverage < 1) return bad(`${reported} of ${planned} reported`);
  return lost > 0 ? bad(`${planned}, ${lost} lost`) : html`${planned}`;
}

function ticked(name: string, isGood: boolean): Markup {
  return html`${isGood ? good("✓") : bad("✗")} ${name}`;
}

function thresholds({ thresholds }: Summary): Markup[] {
  const rows = thresholds.map(({ metric, expression, ok, value }) => {
    const actual = thresholdValue(metric, expression, value);
    return [ticked(metric, ok), expression, ok ? actual : bad(actual)];
  });
  return table("Thresholds", ["metric", "must be", "is"], rows);
}

/** While a run is in progress, the agents' reports are up to one second old. */
const REPORT_AGE_S = 1;

/** Returns the series without its incomplete last intervals, which would className like a drop in the rate. */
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
  const rates = [line("target", "target"), line("started", "started"), line("failed requests", "failed")];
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

function times({ metrics, scenarios }: Summary): Markup[] {
  const trends: [string, Trend][] = Object.entries(metrics);
  const each = Object.entries(scenarios);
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

/** Returns the table of the remaining counts: iterations, status codes, errors and bytes. */
function ledger({ iterations, status, errors, requests }: Summary): Markup[] {
  const { scheduled, started, completed, dropped, lost } = iterations;
  const reasons = Object.entries(dropped).filter(([, count]) => count > 0);
  const rows: (readonly [string, string | number])[] = [
    ["iterations scheduled", scheduled],
    ["iterations started", started],
    ["iterations completed", completed],
    ...reasons.map(([reason, count]) => [`iterations dropped: ${reason}`, count] as const),
    ["iterations lost", lost],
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
