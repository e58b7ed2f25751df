// Picks the figures of a running test that show trouble early: rate, latency, failures, users, agents and thresholds.

import { printable } from "../../common/printable.ts";
import type { Failure, SeriesPoint, Summary } from "../../core/summary-type.ts";
import { peakAgents } from "../../summary/agents.ts";
import { clipped, MIN_WORD_COLUMNS } from "../../summary/columns.ts";
import { causeOf, mainRequestFailure } from "../../summary/failures.ts";
import { counted, duration, percent, trim } from "../../summary/format.ts";
import { measuredText, nounOf } from "../../summary/metrics.ts";
import { currentPeriod, periodBrief, periodLabel } from "../../summary/periods.ts";
import { rowName } from "../../summary/selection.ts";
import { isFailing, lacksData } from "../../summary/state.ts";
import { MIN_RATE_FRACTION } from "./live-shortfall.ts";

/** With names and errors of this width, each figure fits one line of a log. */
const MAX_NAME_COLUMNS = 44;
const MAX_CAUSE_COLUMNS = 66;

/** Shortens a text of the test or the target, so that the figures beside it stay in view. */
export function liveName(name: string, columns = MAX_NAME_COLUMNS): string {
  return clipped(printable(name), columns);
}

export interface Figure {
  readonly text: string;
  readonly tone: "plain" | "warn" | "bad";
}

/** Returns the figures, grouped in rows. Before the run starts, there are no rows. */
export function liveFigures(summary: Summary, shortfall: string | null): Figure[][] {
  if (summary.state === "scheduled") return [];
  return [
    [...loadOf(summary), agentsOf(summary), ...generatorOf(summary)],
    shortfall === null ? [] : [{ text: shortfallText(shortfall), tone: "bad" }],
    failuresOf(summary),
    thresholdsOf(summary),
  ];
}

/** Returns the period that is going on now, which the progress names before all else. */
export function periodFigure(summary: Summary): Figure | null {
  const period = currentPeriod(summary);
  return period === undefined ? null : { text: periodBrief(period, summary), tone: "bad" };
}

/** Returns a text that changes when a period begins or ends, and not while it only gets longer. */
export function periodStatus(summary: Summary): string {
  const period = currentPeriod(summary);
  return period === undefined ? "" : periodLabel(period, summary);
}

export function shortfallText(reason: string): string {
  return `below the plan: ${reason}`;
}

/** Returns the data point of the current second. After the run, returns the second-to-last point, as the last is incomplete. */
function latestOf({ current, series, state }: Summary): SeriesPoint | undefined {
  return current ?? (state === "running" ? undefined : series.at(-2));
}

function loadOf(summary: Summary): Figure[] {
  const point = latestOf(summary);
  if (point === undefined) return [];
  const isBehind = point.started + 1 < point.target * MIN_RATE_FRACTION;
  // The iterations of scenarios without a rate are counted too, and would look like an excess over the plan.
  const hasOnlyRates = Object.values(summary.scenarios).every(({ executor }) => executor.endsWith("-arrival-rate"));
  const plan = point.target > 0 && (hasOnlyRates || point.started <= point.target) ? ` of ${trim(point.target)}` : "";
  return [
    { text: `${trim(point.requests ?? 0)} ${nounOf(summary)}s/s`, tone: "plain" },
    { text: `${trim(point.started)}${plan} iterations/s`, tone: isBehind ? "bad" : "plain" },
    // A second has no durations if no request has ended in it, or if a stalled agent has added them to the next one.
    ...(point.p95 === 0 ? [] : [{ text: `p95 ${duration(point.p95)}`, tone: "plain" } as const]),
    // Most executors only sample their busy VUs, and a sample can miss short iterations.
    ...(point.vus
      ? [{ text: `${trim(point.vus)} ${trim(point.vus) === "1" ? "VU" : "VUs"}`, tone: "plain" } as const]
      : []),
  ];
}

function agentsOf(summary: Summary): Figure {
  const { lost } = summary.agents;
  const text = counted(summary.current?.agents ?? peakAgents(summary), "agent");
  return lost > 0 ? { text: `${text} (${lost} lost)`, tone: "warn" } : { text, tone: "plain" };
}

function generatorOf(summary: Summary): Figure[] {
  const verdict = latestOf(summary)?.generator ?? "ok";
  return verdict === "ok" ? [] : [{ text: `generator ${verdict}`, tone: verdict === "strained" ? "warn" : "bad" }];
}

/** Describes the failed requests with their own cause, and then any commoner failure, such as a check or an exception. */
function failuresOf(summary: Summary): Figure[] {
  const { total, failed } = summary.requests;
  const [top] = summary.failures ?? [];
  if (failed === 0 && top === undefined) return total === 0 ? [] : [{ text: "no failures", tone: "plain" }];
  const described = (failure: Failure, others = 0): string =>
    `${liveName(causeOf(failure), MAX_CAUSE_COLUMNS)} (${liveName(rowName(failure.name, summary))}${others > 0 ? ` and ${others} more` : ""})`;
  if (failed === 0) return [{ text: `failures, most often ${described(top!)}`, tone: "bad" }];
  const own = mainRequestFailure(summary);
  const reason = own === undefined ? "" : `, most often ${described(own, own.endpoints - 1)}`;
  const isOther = top !== undefined && top.count > failed;
  return [
    { text: `${percent(failed / total)} of ${nounOf(summary)}s failed${reason}`, tone: "bad" },
    ...(isOther ? [{ text: `and ${top.count} times ${described(top)}`, tone: "bad" } as const] : []),
  ];
}

function heldText(thresholds: Summary["thresholds"]): string {
  const empty = thresholds.filter(lacksData).length;
  if (empty === 0) return "thresholds hold";
  if (empty === thresholds.length) return "thresholds have no data";
  return `${thresholds.length - empty} of ${thresholds.length} thresholds hold, ${empty} without data`;
}

function thresholdsOf(summary: Summary): Figure[] {
  const { thresholds } = summary;
  if (thresholds.length === 0) return [];
  const crossed = thresholds.filter(({ ok }) => !ok);
  const worst = crossed.find(isFailing) ?? crossed[0];
  if (worst === undefined) return [{ text: heldText(thresholds), tone: "plain" }];
  const value = worst.value === null ? "" : ` is ${measuredText(worst, summary)}`;
  const text = `${crossed.length} of ${thresholds.length} thresholds crossed: ${liveName(worst.metric, MAX_CAUSE_COLUMNS)} ${liveName(worst.expression, MIN_WORD_COLUMNS)}${value}`;
  return [{ text, tone: isFailing(worst) ? "bad" : "warn" }];
}
