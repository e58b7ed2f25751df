// Formats the result of a breakpoint search as text and as HTML. Both chart latency and errors against the rate.

import { printable } from "../../common/printable.ts";
import type { Colour, Line } from "../../summary/chart.ts";
import { duration, percent, trim } from "../../summary/format.ts";
import { html } from "../../summary/markup.ts";
import { bad, badge, chartGrid, good, pageOf, table } from "../../summary/page-parts.ts";
import { textTable } from "../output/text-table.ts";
import type { Breakpoint, Step } from "./verdict.ts";

const BAR_COLUMNS = 16;

const perSecond = (rate: number): string => `${trim(rate)}/s`;
const loadText = (load: number, { unit }: Pick<Step, "unit">): string =>
  unit === undefined ? perSecond(load) : `${Math.round(load)} ${load === 1 ? "user" : unit}`;
const failedText = ({ failedFraction }: Step): string => percent(failedFraction);
const resultText = ({ passed, limitedBy }: Step): string =>
  passed ? "passed" : limitedBy === "target" ? "failed" : "generator";
const byRate = (steps: readonly Step[]): Step[] => steps.toSorted((a, b) => a.rate - b.rate);

export function stepLine(step: Step, number: number): string {
  const figures = `${loadText(step.rate, step)}, p95 ${duration(step.p95)}, ${failedText(step)} failed`;
  // `figures` already includes the share of failed requests, so do not repeat it in the reason.
  const reason = step.topFailure === undefined ? step.reason : `mostly ${step.topFailure}`;
  return printable(`step ${number}: ${step.passed ? "✓" : "✗"} ${figures}${step.passed ? "" : ` (${reason})`}`);
}

function conclusion({
  sustainedRate,
  firstFailingRate,
  limitedBy,
  agentsNeeded,
  maxRate,
  partial,
  steps,
  unit,
}: Breakpoint): string[] {
  const [noun, flag] = unit === undefined ? ["rate", "--max-rate"] : ["load", "--max-vus"];
  const shown = (load: number): string => loadText(load, unit === undefined ? {} : { unit });
  const sustained =
    sustainedRate === 0 ? `No ${noun} was sustained.` : `The highest sustained ${noun} is ${shown(sustainedRate)}.`;
  const lines = [...(partial ? ["The search was interrupted."] : []), sustained];
  if (limitedBy === "max-rate") return [...lines, `No step failed, so the limit is above ${flag}.`];
  const failing = steps.find(({ rate, passed }) => !passed && rate === firstFailingRate);
  if (failing === undefined) return lines;
  lines.push(`The first failing ${noun} is ${shown(failing.rate)}: ${failing.reason}.`);
  if (limitedBy === "target") return [...lines, "The target was the limit."];
  lines.push("The generator was the limit, so the target may sustain more.");
  if (agentsNeeded === undefined) return lines;
  return [
    ...lines,
    `To send ${shown(maxRate)} (${flag}), you need about ${agentsNeeded} agents like the ${failing.agents} that ran.`,
  ];
}

export function breakpointText(breakpoint: Breakpoint): string {
  const steps = byRate(breakpoint.steps);
  const maxP95 = Math.max(...steps.map(({ p95 }) => p95));
  const bar = (fraction: number): string =>
    "█".repeat(Math.ceil(BAR_COLUMNS * (fraction || 0))).padEnd(BAR_COLUMNS, "·");
  const rows = steps.map((step) => [
    loadText(step.rate, step),
    `${bar(step.p95 / maxP95)} ${duration(step.p95)}`,
    `${bar(step.failedFraction)} ${failedText(step)}`,
    resultText(step),
  ]);
  const chart =
    rows.length === 0
      ? ""
      : `\n${textTable([breakpoint.unit === undefined ? "RATE" : "LOAD", "P95", "FAILED", "RESULT"], rows)}`;
  return `${chart}\n${conclusion(breakpoint).map(printable).join("\n")}\n`;
}

export function breakpointPage(breakpoint: Breakpoint): string {
  const { plan, steps, sustainedRate } = breakpoint;
  const rows = steps.map((step, i) => [
    `${i + 1}${step.passed ? "" : `: ${step.reason}`}`,
    loadText(step.rate, step),
    perSecond(step.achievedRate),
    ...[step.p50, step.p95, step.p99].map(duration),
    failedText(step),
    (step.passed ? good : bad)(resultText(step)),
  ]);
  const sorted = byRate(steps);
  const line = (name: string, figure: "p50" | "p95" | "p99" | "failedFraction", colour: Colour): Line => ({
    name,
    colour,
    values: sorted.map((step) => step[figure]),
  });
  const sustained = `${loadText(sustainedRate, breakpoint)} sustained`;
  const axis = {
    atS: sorted.map(({ rate }) => rate),
    marks: [{ atS: sustainedRate, label: sustained, text: sustained, colour: "green" } as const],
    formatLoad: (load: number) => loadText(load, breakpoint),
  };
  const times = [line("p50", "p50", "blue"), line("p95", "p95", "amber"), line("p99", "p99", "purple")];
  const charts = [
    { ...axis, title: "Response times", lines: times, format: duration },
    { ...axis, title: "Failures", lines: [line("failures", "failedFraction", "red")], format: percent },
  ];
  return pageOf(`${plan}: breakpoint`, null, [
    html`<div class="heading"><h1>${plan} ${badge(sustained, "")}</h1></div>`,
    html`<p class="notice">${conclusion(breakpoint).join(" ")}</p>`,
    chartGrid(steps.length === 0 ? [] : charts),
    ...table("Steps", ["step", "rate", "achieved", "med", "p(95)", "p(99)", "failures", "result"], rows),
  ]);
}
