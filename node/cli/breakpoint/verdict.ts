// Decides whether a step of a breakpoint search passed, and builds the JSON result (`loadswarm.breakpoint/1`).

import type { Summary } from "../../core/summary-type.ts";
import { peakAgents } from "../../summary/agents.ts";
import { isFailing, whyRateNotMet } from "../../summary/exit-code.ts";
import { causeOf } from "../../summary/failures.ts";
import { percent, trim } from "../../summary/format.ts";
import { trendOf } from "../../summary/metrics.ts";
import { type Bounds, type Tried, boundsOf } from "./search.ts";

/** If the plan has no thresholds, a step fails when at least this fraction of its requests fail. */
const MAX_FAILED_FRACTION = 0.01;
/** `agentsNeeded` plans for at most this utilisation of the agents, because saturated agents inflate latencies. */
const MAX_UTILISATION = 0.8;

export interface Step extends Tried {
  /** Set for a locustfile. `rate` is then a number of users, and `achievedRate` is in requests per second. */
  readonly unit?: "users";
  readonly run: string;
  /** The iterations per second that were started. */
  readonly achievedRate: number;
  readonly requests: number;
  /** Requests without a response count as failed. */
  readonly failedFraction: number;
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
  readonly agents: number;
  /** `limitedBy` and `reason` are set if the step failed. */
  readonly limitedBy?: "target" | "generator";
  readonly reason?: string;
  /** The most frequent cause of failure. Set only if the step failed because `failedFraction` was too high. */
  readonly topFailure?: string;
}

export interface Breakpoint extends Bounds {
  readonly schema: "loadswarm.breakpoint/1";
  readonly plan: string;
  /** If set, `sustainedRate`, `firstFailingRate` and `maxRate` are numbers of users. */
  readonly unit?: "users";
  /** Null if the search was interrupted before any step failed. */
  readonly limitedBy: "target" | "generator" | "max-rate" | null;
  readonly maxRate: number;
  /** Estimates how many agents of the current size could send `maxRate`. Set if the generator was the limit. */
  readonly agentsNeeded?: number;
  readonly partial?: true;
  readonly steps: readonly Step[];
}

export function stepOf(summary: Summary, rate: number, durationMs: number, isUsers = false): Step {
  const { total, failed, unanswered } = summary.requests;
  const requests = total + unanswered;
  const failedFraction = requests === 0 ? 0 : (failed + unanswered) / requests;
  const seconds = Math.min(summary.durationSeconds, durationMs / 1000);
  const achievedRate = seconds > 0 ? (isUsers ? total : summary.iterations.started) / seconds : 0;
  const durations = trendOf(summary, "http_req_duration");
  const failure = failureOf(summary, failedFraction);
  return {
    rate,
    ...(isUsers && { unit: "users" }),
    passed: failure === null,
    ...failure,
    achievedRate,
    servedRate: achievedRate * (1 - failedFraction),
    requests,
    failedFraction,
    p50: durations?.med ?? 0,
    p95: durations?.["p(95)"] ?? 0,
    p99: durations?.["p(99)"] ?? 0,
    agents: peakAgents(summary),
    run: summary.run,
  };
}

/**
 * Returns why a step is inconclusive, or null if it is valid. A step is inconclusive if it missed its rate although the
 * generator was not saturated, for example because an agent stalled or was lost.
 */
export function whyDisturbed(summary: Summary): string | null {
  return isSaturated(summary) ? null : whyRateNotMet(summary);
}

/** Requires the `bottleneck` verdict in over half of the run's seconds, because a brief stall also causes it. */
function isSaturated({ series, errors, iterations }: Summary): boolean {
  const judged = series.filter(({ generator }) => generator !== undefined);
  const isBusy = judged.filter(({ generator }) => generator === "bottleneck").length > judged.length / 2;
  return isBusy || errors.some(({ kind }) => kind === "generator") || (iterations.dropped["no_connection"] ?? 0) > 0;
}

type StepFailure = Pick<Step, "limitedBy" | "reason" | "topFailure">;

function failureOf(summary: Summary, failedFraction: number): StepFailure | null {
  const missing = whyRateNotMet(summary);
  // A saturated generator delays its own measurements, so the thresholds then say nothing about the target.
  if (missing !== null && isSaturated(summary)) return { limitedBy: "generator", reason: missing };
  const reason = targetReason(summary, failedFraction);
  return reason === null ? null : { limitedBy: "target", ...reason };
}

function targetReason({ thresholds, failures = [], requests }: Summary, failedFraction: number): StepFailure | null {
  const topFailure = failures[0] && causeOf(failures[0]);
  const top = topFailure === undefined ? "" : `; mostly ${topFailure}`;
  const crossed = thresholds.find(isFailing);
  if (crossed !== undefined) {
    const value = crossed.value === null ? "has no value" : `is ${trim(crossed.value)}`;
    return { reason: `${crossed.metric} ${crossed.expression} ${value}${top}` };
  }
  // Requests that never got a response do not affect thresholds, so check for them separately.
  const hasThresholds = thresholds.some(({ level }) => level !== "warn");
  const fraction = hasThresholds ? requests.unanswered / (requests.total + requests.unanswered) : failedFraction;
  if (!(fraction >= MAX_FAILED_FRACTION)) return null;
  const share = `${percent(fraction)} of the requests`;
  if (hasThresholds) return { reason: `${share} got no response` };
  return { reason: `${share} failed${top}`, ...(topFailure && { topFailure }) };
}

export function breakpointOf(plan: string, steps: readonly Step[], maxRate: number, isPartial: boolean): Breakpoint {
  const bounds = boundsOf(steps);
  const failing = steps.find(({ rate, passed }) => !passed && rate === bounds.firstFailingRate);
  const limitedBy = failing?.limitedBy ?? (isPartial ? null : "max-rate");
  const unit = steps[0]?.unit;
  const capacity = bounds.sustainedRate || (unit === undefined ? (failing?.achievedRate ?? 0) : 0);
  const needed =
    limitedBy === "generator" && capacity > 0 ? (failing!.agents * maxRate) / (capacity * MAX_UTILISATION) : null;
  return {
    schema: "loadswarm.breakpoint/1",
    plan,
    ...(unit && { unit }),
    ...bounds,
    limitedBy,
    maxRate,
    ...(needed === null ? {} : { agentsNeeded: Math.ceil(needed) }),
    ...(isPartial ? { partial: true } : {}),
    steps,
  };
}
