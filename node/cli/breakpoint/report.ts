// Shows the result of a search as text and as an HTML page, each with a chart of latency and errors against the rate.

import { printable } from "../../common/printable.ts";
import { duration, percent, trim } from "../../summary/format.ts";
import { type Markup, html } from "../../summary/markup.ts";
import { bad, good, pageOf, table } from "../../summary/page-parts.ts";
import { textTable } from "../output/text-table.ts";
import type { Breakpoint, Step } from "./verdict.ts";

const BAR_COLUMNS = 16;
const PLOT = { left: 70, right: 934, top: 10, bottom: 176 };

const perSecond = (rate: number): string => `${trim(rate)}/s`;
const loadText = (load: number, { unit }: Pick<Step, "unit">): string =>
  unit === undefined ? perSecond(load) : `${Math.round(load)} ${load === 1 ? "user" : unit}`;
const failedText = ({ failedFraction }: Step): string => percent(failedFraction);
const resultText = ({ passed, limitedBy }: Step): string =>
  passed ? "passed" : limitedBy === "target" ? "failed" : "generator";
const byRate = (steps: readonly Step[]): Step[] => steps.toSorted((a, b) => a.rate - b.rate);

export function stepLine(step: Step, number: number): string {
  const figures = `${loadText(step.rate, step)}, p95 ${duration(step.p95)}, ${failedText(step)} failed`;
  // The figures already have the share of failed requests.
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
  const charts = [
    chart("Latency", breakpoint, ["p50", "p95", "p99"], duration),
    chart("Failed requests", breakpoint, ["failedFraction"], percent),
  ];
  return pageOf(`${plan}: breakpoint`, null, [
    html`<h1>${plan} <span class="outcome">${loadText(sustainedRate, breakpoint)} sustained</span></h1>`,
    html`<p>${conclusion(breakpoint).join(" ")}</p>`,
    ...(steps.length === 0 ? [] : charts),
    ...table("Steps", ["step", "rate", "achieved", "p50", "p95", "p99", "failed", "result"], rows),
  ]);
}

type Figure = "p50" | "p95" | "p99" | "failedFraction";

function chart(
  title: string,
  { steps, sustainedRate }: Breakpoint,
  figures: readonly Figure[],
  format: (value: number) => string,
): Markup {
  const sorted = byRate(steps);
  const maxRate = sorted.at(-1)!.rate;
  const maxValue = Math.max(...sorted.flatMap((step) => figures.map((figure) => step[figure]))) || 1;
  const x = (rate: number): number => Math.round(PLOT.left + (rate / maxRate) * (PLOT.right - PLOT.left));
  const y = (value: number): number => Math.round(PLOT.bottom - (value / maxValue) * (PLOT.bottom - PLOT.top));
  const axes = [0, 0.25, 0.5, 0.75, 1].map(
    (part) => html`<path class="grid" d="M${PLOT.left} ${y(part * maxValue)}H${PLOT.right}"/>
<text class="value" x="${PLOT.left - 8}" y="${y(part * maxValue) + 4}">${format(part * maxValue)}</text>
<text class="time" x="${x(part * maxRate)}" y="${PLOT.bottom + 18}">${loadText(part * maxRate, steps[0]!)}</text>`,
  );
  const classOf = (figure: Figure): string => (figure === "failedFraction" ? "failed" : figure);
  const lines = figures.map((figure) => {
    const points = sorted.map((step) => `${x(step.rate)} ${y(step[figure])}`);
    return html`<path class="${classOf(figure)}" d="M${points.join("L")}"/>
<path class="${classOf(figure)}" style="stroke-width:6" d="M${points.join("h0M")}h0"/>`;
  });
  const legend = [
    ...figures.map((figure) => [classOf(figure), classOf(figure)]),
    ["target", "highest sustained rate"],
  ].map(
    ([className = "", name = ""]) =>
      html`<span><svg viewBox="0 0 20 8"><path class="${className}" d="M1 4H19"/></svg> ${name}</span>`,
  );
  return html`<figure><figcaption><b>${title}</b> ${legend}</figcaption>
<svg viewBox="0 0 960 200" role="img" aria-label="${title} against the rate">${axes}
<path class="target" d="M${x(sustainedRate)} ${PLOT.top}V${PLOT.bottom}"/>${lines}</svg></figure>`;
}
