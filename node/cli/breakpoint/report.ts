// Formats the result of a breakpoint search as text and as HTML. Both chart latency and errors against the rate.

import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import type { Colour, Line } from "../../summary/chart.ts";
import { MOVED_TITLE, movedCharts, movedLines } from "../../summary/comparing/moved.ts";
import { counted, duration, percent, trim } from "../../summary/format.ts";
import { html } from "../../summary/markup.ts";
import { bad, badge, chartGrid, chartSection, good, pageOf, table } from "../../summary/rendering/page-parts.ts";
import { highestPassOf, requestsPerLoad } from "../../summary/search-range.ts";
import type { Ending } from "../../summary/search-schema.ts";
import { textTable } from "../output/text-table.ts";
import { maxFlagOf } from "./range.ts";
import { PRECISION, overruled } from "./search.ts";
import { type Breakpoint, firstFailingOf, type Step } from "./verdict.ts";

const BAR_COLUMNS = 16;

const perSecond = (rate: number): string => `${trim(rate)}/s`;
export function loadText(load: number, { unit }: Pick<Step, "unit">): string {
  if (unit === undefined) return perSecond(load);
  return unit === "factor" ? `${trim(load)} times this plan` : `${Math.round(load)} ${load === 1 ? "user" : unit}`;
}
const failedText = ({ failedFraction }: Step): string => percent(failedFraction);
const resultText = ({ passed, limitedBy }: Step): string =>
  passed ? "passed" : limitedBy === "target" ? "failed" : limitedBy!;
const byRate = (steps: readonly Step[]): Step[] => steps.toSorted((a, b) => a.rate - b.rate);

/** Reports the run of the scenarios that the load starts after. */
export function earlierLine({ scenarios, iterations, requests, durationSeconds }: Summary): string {
  const figures = `${counted(iterations.completed, "iteration")} in ${duration(1000 * durationSeconds)}`;
  return printable(`${Object.keys(scenarios).join(", ")}: ${figures}, ${counted(requests.failed, "request")} failed`);
}

export function stepLine(step: Step, number: number): string {
  const figures = `${loadText(step.rate, step)}, p95 ${duration(step.p95)}, ${failedText(step)} failed`;
  // `figures` already includes the share of failed requests, so do not repeat it in the reason.
  const reason = step.topFailure === undefined ? step.reason : `mostly ${step.topFailure}`;
  return printable(`step ${number}: ${step.passed ? "✓" : "✗"} ${figures}${step.passed ? "" : ` (${reason})`}`);
}

/** Says a load or two with their unit, and with the requests that they stand for. */
function amountText(loads: readonly number[], { unit, steps, sustainedRate }: Breakpoint): string {
  // A target that fails holds its users up and cuts journeys short, so the sustained load gives the requests for all.
  const step = steps.findLast(({ rate }) => rate === sustainedRate) ?? byRate(steps)[0]!;
  const requests = loads.map((load) => trim(Number((requestsPerLoad(step) * load).toPrecision(3))));
  const last = unit === undefined ? `${trim(loads.at(-1)!)} iterations/s` : loadText(loads.at(-1)!, step);
  const amount = [...loads.slice(0, -1).map((load) => trim(load)), last].join(" to ");
  // A search from before 0.7 has no requests per second.
  return Number.isFinite(step.requestsPerSecond) ? `${amount} (${requests.join(" to ")} requests/s)` : amount;
}

/** The last line of every search. */
export function endingText({ endedBy, steps, unit, ceiling }: Breakpoint): string[] {
  const reasons: Record<Ending, string> = {
    precision: `it had a passing and a failing step within ${100 * PRECISION} % of each other`,
    "max-steps": `it had taken ${counted(steps.length, "step")} (--max-steps)`,
    "max-load": `a higher step would exceed ${ceiling ?? maxFlagOf(unit)}`,
    "min-load": "even its lowest load failed",
    "whole-users": "no load nearer to the limit keeps the test's mix with whole users",
    interrupted: "it was interrupted",
    error: "a step could not be run or judged",
  };
  return endedBy === undefined ? [] : [`The search ended because ${reasons[endedBy]}.`];
}

function conclusion(breakpoint: Breakpoint): string[] {
  const { sustainedRate, limitedBy, firstToFail, steps, unit } = breakpoint;
  const noun = unit === undefined ? "rate" : "load";
  const flag = breakpoint.ceiling ?? maxFlagOf(unit);
  const range = rangeText(breakpoint);
  const lines = range === null ? [] : [`The limit is ${range}.`];
  if (sustainedRate === 0) lines.push(`No ${noun} was sustained.`);
  else lines.push(`The highest sustained ${noun} is ${amountText([sustainedRate], breakpoint)}.`);
  lines.push(...dissentTexts(breakpoint));
  // Whole users can keep the last step well below the maximum.
  if (limitedBy === "max-rate" && sustainedRate >= (1 - PRECISION) * breakpoint.maxRate)
    return [...lines, `The limit is above ${flag}.`];
  const failing = firstFailingOf(steps, breakpoint);
  if (failing === undefined) return lines;
  lines.push(`The first failing ${noun} is ${loadText(failing.rate, failing)}: ${failing.reason}.`);
  if (firstToFail !== null) lines.push(`The first endpoint to fail was ${firstToFail}.`);
  return [...lines, certaintyText(breakpoint), limitText(breakpoint, failing, flag), ...mixAdvice(breakpoint)];
}

/** Says how to reach the loads that were left out to keep the test's mix. */
function mixAdvice({ endedBy, unit, sustainedRate, firstFailingRate }: Breakpoint): string[] {
  if (endedBy !== "whole-users" || (unit === "users" && firstFailingRate! - sustainedRate <= 1)) return [];
  const loads = sustainedRate === 0 ? "lower loads" : "loads in between";
  return [
    `To try ${loads}, give the scenario with the fewest users a rate instead (constant-arrival-rate), or remove it.`,
  ];
}

/** Accounts for the steps of the table that disagree with the answer. */
function dissentTexts(breakpoint: Breakpoint): string[] {
  const { steps, sustainedRate } = breakpoint;
  const textOf = (some: readonly Step[]): string => {
    const loads = new Set([some[0]!, some.at(-1)!].map((step) => loadText(step.rate, step)));
    return `${counted(some.length, "step")} at ${[...loads].join(" to ")}`;
  };
  const failed = byRate(overruled(steps));
  const passed = byRate(steps).filter((step) => step.passed && step.rate > sustainedRate);
  return [
    ...(failed.length > 0 ? [`${textOf(failed)} failed, which is not the limit, because higher ones passed.`] : []),
    ...(passed.length > 0
      ? [`${textOf(passed)} passed too, which is not counted, because others failed there or below.`]
      : []),
  ];
}

/** Returns null unless the target was the limit, because otherwise the range is not the target's. */
function rangeText(breakpoint: Breakpoint): string | null {
  const [from, to] = breakpoint.range;
  if (breakpoint.limitedBy !== "target") return null;
  if (to === null) return from === 0 ? null : `above ${amountText([from], breakpoint)}`;
  return from === 0 ? `below ${amountText([to], breakpoint)}` : amountText([from, to], breakpoint);
}

function certaintyText({ confirmed, firstFailingRate, steps }: Breakpoint): string {
  if (confirmed) return "Repeating the deciding steps confirmed this.";
  return highestPassOf(steps) >= firstFailingRate! ? "The steps contradict each other." : "This is not confirmed.";
}

function limitText({ limitedBy, agentsNeeded, maxRate, steps }: Breakpoint, failing: Step, flag: string): string {
  if (limitedBy === "max-vus")
    return "The test's VUs were the limit, so the target may sustain more. Raise its maxVUs or connections.";
  if (limitedBy === "target") {
    const busy = steps.filter(({ sharedPauses }) => sharedPauses !== undefined).length;
    if (busy === 0) return "The target was the limit.";
    return `The generator's machine was busy in ${busy} of ${steps.length} steps, so a target that shares it may sustain more on its own.`;
  }
  const limit = "The generator was the limit, so the target may sustain more.";
  if (failing.wasHeldUp) return `${limit} It used little CPU, so repeat the search when its machine is idle.`;
  if (agentsNeeded === undefined) return limit;
  const vus = agentsNeeded > (failing.maxAgents ?? Infinity) ? "a higher maxVUs and " : "";
  return `${limit} To send ${loadText(maxRate, failing)} (${flag}), you need ${vus}about ${agentsNeeded} agents like the ${failing.agents} that ran.`;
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
  const lines = [...conclusion(breakpoint), ...movedLines(breakpoint.moved), ...endingText(breakpoint)];
  return `${chart}\n${lines.map(printable).join("\n")}\n`;
}

export function breakpointPage(breakpoint: Breakpoint): string {
  const { label, plan, steps, sustainedRate } = breakpoint;
  const rows = steps.map((step, i) => [
    `${i + 1}${step.passed ? "" : `: ${step.reason}`}`,
    loadText(step.rate, step),
    perSecond(step.achievedRate),
    Number.isFinite(step.requestsPerSecond) ? perSecond(step.requestsPerSecond) : "-",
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
  const range = rangeText(breakpoint);
  const axis = {
    atS: sorted.map(({ rate }) => rate),
    marks: [{ atS: sustainedRate, label: "sustained", text: sustained, colour: "green" } as const],
    formatLoad: (load: number) => loadText(load, breakpoint),
  };
  const times = [line("p50", "p50", "blue"), line("p95", "p95", "amber"), line("p99", "p99", "purple")];
  const charts = [
    { ...axis, title: "Response times", lines: times, format: duration },
    { ...axis, title: "Failures", lines: [line("failures", "failedFraction", "red")], format: percent },
  ];
  return pageOf(`${label ?? plan}: breakpoint`, null, [
    html`<div class="heading"><h1>${label ?? plan} ${badge(range === null ? sustained : `limit ${range}`, "")}</h1></div>`,
    html`<ul class="notice problems">${[...conclusion(breakpoint), ...endingText(breakpoint)].map((text) => html`<li>${text}</li>`)}</ul>`,
    chartGrid(steps.length === 0 ? [] : charts),
    ...chartSection(MOVED_TITLE, movedCharts(breakpoint.moved, "at the limit", "at a lower load")),
    ...table("Steps", ["step", "rate", "achieved", "requests", "med", "p(95)", "p(99)", "failures", "result"], rows),
  ]);
}
