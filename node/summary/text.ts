// Renders the end-of-run summary in k6's layout (thresholds, checks, HTTP, execution, network), followed by the ledger,
// the errors and the warnings.

import { printable } from "../common/printable.ts";
import type { Summary, Trend } from "../core/summary-type.ts";
import { hasEnded } from "./exit-code.ts";
import { bytes, duration, failureShare, percent, perSecond, trim } from "./format.ts";
import { lostVuSpans } from "./lost-vus.ts";
import { trendsOf } from "./metrics.ts";
import { warningsOf, warningText } from "./warnings.ts";

/** Metric names are padded with dots to this width. */
const NAME_WIDTH = 30;
const STATISTICS = ["avg", "min", "med", "max", "p(90)", "p(95)", "p(99)"] as const;

interface Paint {
  good(text: string): string;
  bad(text: string): string;
  strong(text: string): string;
  faint(text: string): string;
}

/** Returns the text of the summary, ending with a line feed. `colour` enables ANSI colours. */
export function summaryText(untrusted: Summary, colour: boolean): string {
  const summary = withPrintableNames(untrusted);
  const ansi = (code: number) => (text: string) => (colour ? `\u001b[${code}m${text}\u001b[0m` : text);
  const paint: Paint = { good: ansi(32), bad: ansi(31), strong: ansi(1), faint: ansi(2) };
  const sections = [
    header(summary, paint),
    thresholds(summary, paint),
    [`  ${paint.strong("█ TOTAL RESULTS")}`],
    checks(summary, paint),
    http(summary, paint),
    execution(summary, paint),
    network(summary, paint),
    ledger(summary, paint),
    errors(summary, paint),
    failedCaptures(summary, paint),
  ];
  const text = sections.filter((lines) => lines.length > 0).map((lines) => `${lines.join("\n")}\n`);
  const warnings = warningsOf(summary).map((warning) => `${paint.bad(warningText(warning))}\n`);
  return `\n${text.join("\n")}\n${warnings.join("")}`;
}

/** Returns a copy in which every string and key is printable, so that the only controls in the text are our own. */
function withPrintableNames<T>(value: T): T {
  if (typeof value === "string") return printable(value) as T;
  if (Array.isArray(value)) return value.map(withPrintableNames) as T;
  if (typeof value !== "object" || value === null) return value;
  const entries = new Map<string, unknown>();
  for (const [key, each] of Object.entries(value)) {
    let name = printable(key);
    // One name may spell out the escape of another, and must not replace it.
    while (entries.has(name)) name += " ";
    entries.set(name, withPrintableNames(each));
  }
  return Object.fromEntries(entries) as T;
}

function header(summary: Summary, paint: Paint): string[] {
  const { planned, reported, lost, coverage } = summary.agents;
  const agents = `agents ${reported} of ${planned} reported`;
  const notes = [lost > 0 ? `${lost} lost` : "", coverage < 1 ? `coverage ${percent(coverage)}` : ""].filter(Boolean);
  const fully = notes.length === 0 ? agents : paint.bad([agents, ...notes].join(", "));
  const lasted = duration(summary.durationSeconds * 1000);
  const state = summary.partial ? `${paint.bad("partial")}, last seen ${summary.state}` : summary.state;
  return [`  run ${paint.strong(summary.run)}   plan ${summary.plan}   ${state} after ${lasted}   ${fully}`];
}

function thresholds(summary: Summary, paint: Paint): string[] {
  if (summary.thresholds.length === 0) return [];
  const lines = [`  ${paint.strong("█ THRESHOLDS")}`];
  const held = hasEnded(summary) && !summary.partial ? paint.good("✓") : "?";
  for (const [metric, results] of Map.groupBy(summary.thresholds, (threshold) => threshold.metric)) {
    lines.push("", `    ${metric}`);
    for (const { ok, expression, value } of results) {
      const actual = `${aggregatorOf(expression)}=${thresholdValue(metric, expression, value)}`;
      lines.push(`    ${ok ? held : paint.bad("✗")} '${expression}' ${paint.faint(actual)}`);
    }
  }
  return lines;
}

function aggregatorOf(expression: string): string {
  return /^\s*([a-z]+\s*(?:\([^)]*\))?)/.exec(expression)?.[1] ?? "value";
}

/** Formats a threshold's measured value in the unit of its metric and aggregation. A null value becomes `no data`. */
export function thresholdValue(metric: string, expression: string, value: number | null): string {
  if (value === null) return "no data";
  const name = metric.replace(/\{.*/, "");
  const aggregator = aggregatorOf(expression);
  if (aggregator === "rate" && name === "http_req_failed") return failureShare(value, 1);
  if (aggregator === "rate") return name === "checks" ? percent(value) : `${trim(value)}/s`;
  if (aggregator === "count") return name.startsWith("data_") ? bytes(value) : trim(value);
  return duration(value);
}

function checks(summary: Summary, paint: Paint): string[] {
  const all = Object.entries(summary.checks);
  if (all.length === 0) return [];
  const passes = all.reduce((sum, [, check]) => sum + check.passes, 0);
  const total = all.reduce((sum, [, check]) => sum + check.passes + check.fails, 0);
  const lines = [
    line("checks_total", `${total}   ${perSecond(total, summary.durationSeconds)}`),
    line("checks_succeeded", shareOf(passes, total)),
    line("checks_failed", shareOf(total - passes, total)),
    "",
  ];
  for (const [name, check] of all) {
    if (check.passes + check.fails === 0) {
      lines.push(`    - ${name}  ${paint.faint("never ran")}`);
      continue;
    }
    lines.push(`    ${check.fails === 0 ? paint.good("✓") : paint.bad("✗")} ${name}`);
    if (check.fails === 0) continue;
    const share = percent(check.passes / (check.passes + check.fails));
    lines.push(paint.bad(`      ↳  ${share} — ✓ ${check.passes} / ✗ ${check.fails}`));
  }
  return lines;
}

function http(summary: Summary, paint: Paint): string[] {
  const { total, failed, unanswered } = summary.requests;
  const trends: [string, Trend][] = trendsOf(summary).filter(([name]) => name.startsWith("http_"));
  const steps = Object.entries(summary.steps);
  if (steps.length > 1) {
    const at = trends.findIndex(([name]) => name === "http_req_duration") + 1;
    trends.splice(at, 0, ...steps.map(([name, step]): [string, Trend] => [`  { name:${name} }`, step.duration]));
  }
  const status = Object.entries(summary.status).map(([code, count]) => `${code}: ${count}`);
  const failures = shareOf(failed, total);
  return [
    `    ${paint.strong("HTTP")}`,
    ...trendLines(trends),
    line("http_req_failed", failed > 0 ? paint.bad(failures) : failures),
    line("http_reqs", `${total}   ${perSecond(total, summary.durationSeconds)}`),
    ...(unanswered === 0 ? [] : [line("http_reqs_unanswered", paint.bad(String(unanswered)))]),
    ...(status.length === 0 ? [] : [line("http_status", status.join("   "))]),
  ];
}

function execution(summary: Summary, paint: Paint): string[] {
  const { started, completed, dropped } = summary.iterations;
  const droppedTotal = Object.values(dropped).reduce((sum, count) => sum + count, 0);
  const droppedText = `${droppedTotal}   ${perSecond(droppedTotal, summary.durationSeconds)}`;
  const { verdict } = summary.generator;
  const lostVUs = lostVuSpans(summary);
  const trends = trendsOf(summary).filter(([name]) => !name.startsWith("http_"));
  return [
    `    ${paint.strong("EXECUTION")}`,
    ...(droppedTotal === 0 ? [] : [line("dropped_iterations", paint.bad(droppedText))]),
    ...trendLines(trends),
    line("iterations", `${completed}   ${perSecond(completed, summary.durationSeconds)}`),
    ...(started > completed ? [line("iterations_interrupted", String(started - completed))] : []),
    ...(lostVUs.length === 0 ? [] : [line("vus_lost", paint.bad(lostVUs.join(", ")))]),
    line("generator", verdict === "ok" ? paint.good(verdict) : paint.bad(verdict)),
  ];
}

function network(summary: Summary, paint: Paint): string[] {
  const { bytesReceived, bytesSent } = summary.requests;
  const text = (sizeBytes: number): string => {
    const rate = summary.durationSeconds === 0 ? 0 : sizeBytes / summary.durationSeconds;
    return `${bytes(sizeBytes)}   ${bytes(rate)}/s`;
  };
  return [
    `    ${paint.strong("NETWORK")}`,
    line("data_received", text(bytesReceived)),
    line("data_sent", text(bytesSent)),
  ];
}

/** Prints scheduled = started + dropped + lost with the drop reasons, so that every due iteration is accounted for. */
function ledger(summary: Summary, paint: Paint): string[] {
  const { scheduled, started, dropped, lost } = summary.iterations;
  const reasons = Object.entries(dropped).filter(([, count]) => count > 0);
  const sum = reasons.reduce((total, [, count]) => total + count, 0);
  const named = reasons.length === 0 ? "" : ` (${reasons.map(([reason, count]) => `${count} ${reason}`).join(", ")})`;
  return [
    `  ${paint.strong("ledger")}  scheduled ${scheduled} = started ${started} + dropped ${sum}${named} + lost ${lost}`,
    ...(summary.vuTime === undefined ? [] : [`          ${vuTimeText(summary.vuTime)}`]),
  ];
}

/** Formats the ledger of the scenarios whose VUs loop freely. */
export function vuTimeText({ plannedSeconds, lostSeconds }: NonNullable<Summary["vuTime"]>): string {
  return `VU-seconds planned ${trim(plannedSeconds)} = run ${trim(plannedSeconds - lostSeconds)} + lost ${trim(lostSeconds)}`;
}

function failedCaptures({ failedCaptures = {} }: Summary, paint: Paint): string[] {
  const lines = Object.entries(failedCaptures).map(
    ([name, count]) => `    ${paint.bad("✗")} ${name}  found nothing ${count === 1 ? "once" : `${count} times`}`,
  );
  return lines.length === 0 ? [] : [`  ${paint.bad("failed captures")}`, ...lines];
}

/** Explanations for the error kinds that point to a problem in the plan rather than to overload. */
const ADVICE: Readonly<Record<string, string>> = {
  blocked: "not sent, because a URL or a redirect leads outside the plan's targets",
  idle_close:
    "the target closed idle connections just as requests were sent; it did not receive them, and they are not its " +
    "failures; set `http.idleTimeout` below its keep-alive timeout",
  capture: "not sent, because it needs a variable that could not be captured from an earlier response",
  version: "the target offers only HTTP/1.1; set `http: { version: auto }` to let it choose, or use version 1.1",
};

/** Returns the explanation of an error kind in parentheses, or an empty string if there is none. */
export function adviceFor(kind: string): string {
  return Object.hasOwn(ADVICE, kind) ? ` (${ADVICE[kind]})` : "";
}

function errors(summary: Summary, paint: Paint): string[] {
  if (summary.errors.length === 0) return [];
  const all = summary.errors.toSorted((a, b) => b.count - a.count).map(({ kind, count }) => `${kind}: ${count}`);
  const advice = summary.errors.flatMap(({ kind }) =>
    Object.hasOwn(ADVICE, kind) ? [`          ${kind}: ${ADVICE[kind]}`] : [],
  );
  return [`  ${paint.bad("errors")}  ${all.join("   ")}`, ...advice];
}

/** Formats one line per trend, with the statistics aligned in columns. */
function trendLines(trends: readonly (readonly [string, Trend])[]): string[] {
  const measured = trends.filter(([, trend]) => trend.count > 0);
  const widths = STATISTICS.map((name) => Math.max(0, ...measured.map(([, trend]) => duration(trend[name]).length)));
  return measured.map(([name, trend]) => {
    const columns = STATISTICS.map((each, i) => `${each}=${duration(trend[each]).padEnd(widths[i]!)}`);
    return line(name, columns.join(" ").trimEnd());
  });
}

function shareOf(part: number, total: number): string {
  return `${percent(total === 0 ? 0 : part / total)}   ${part} out of ${total}`;
}

function line(name: string, value: string): string {
  return `    ${name.padEnd(NAME_WIDTH, ".")}: ${value}`;
}
