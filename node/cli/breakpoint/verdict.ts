// Decides whether a step of a breakpoint search passed, and builds the JSON result (`loadswarm.breakpoint/1`).

import type { MovedSeries, Summary, ThresholdResult } from "../../core/summary-type.ts";
import { MAX_MISSED_FRACTION } from "../../metrics/self-diagnosis.ts";
import { peakAgents } from "../../summary/agents.ts";
import { ownDelayMs, sharedPauses } from "../../summary/comparing/busy-machine.ts";
import { movedSeries } from "../../summary/comparing/moved.ts";
import { causeOf, mainRequestFailure } from "../../summary/failures.ts";
import { percent, trim } from "../../summary/format.ts";
import { hasTooFewVus, maxUsefulAgents } from "../../summary/judging/cost.ts";
import { hasThresholdOn } from "../../summary/judging/counts.ts";
import { isHeldUpByTarget } from "../../summary/judging/happened.ts";
import { whyRateNotMet } from "../../summary/judging/missing-load.ts";
import { MIN_EXPLAINED_FRACTION } from "../../summary/judging/own-delay.ts";
import { endedIterations } from "../../summary/judging/unserved.ts";
import { aggregatorOf, baseName, durationsOfRun } from "../../summary/metrics.ts";
import { highestPassOf, limitRangeOf, wasBusy } from "../../summary/search-range.ts";
import { type Ending, MAX_FAILED_FRACTION } from "../../summary/search-schema.ts";
import { endpointsOf, type NamedStep } from "../../summary/selection.ts";
import { isFailing } from "../../summary/state.ts";
import { loadSeconds } from "../../summary/warm-up.ts";
import type { Unit } from "./range.ts";
import { type Bounds, type Tried, boundsOf, overruled, triesAt } from "./search.ts";

/** `agentsNeeded` plans for at most this utilisation of the agents, because saturated agents inflate latencies. */
const MAX_UTILISATION = 0.8;
/** Observed series are compared with a step of at most this part of the failing load, before the target began to queue. */
const MAX_CALM_FRACTION = 0.7;
const MAX_ENDPOINTS = 100;
/** Too few VUs can cross a threshold on these metrics, however well the target does. */
const OF_VUS: ReadonlySet<string> = new Set([
  "dropped_iterations",
  "pacing_error",
  "http_req_latency",
  "vus",
  "vus_max",
]);

export interface Step extends Tried, Pick<Summary, "observed"> {
  /** If set, `rate` is a number of users or a multiple of the test's load, and `achievedRate` is in requests per second. */
  readonly unit?: Unit;
  readonly run: string;
  /** The iterations per second that were started. */
  readonly achievedRate: number;
  readonly requests: number;
  readonly requestsPerSecond: number;
  /** The busiest endpoints by name. `p95` is in milliseconds. */
  readonly endpoints?: Readonly<Record<string, { requests: number; failed: number; p95: number }>>;
  /** The thresholds that can fail the step. A comparison of searches checks and draws them. */
  readonly thresholds?: readonly { metric: string; expression: string }[];
  /** More agents than this would have no VUs to run. */
  readonly maxAgents?: number;
  /** Requests without a response count as failed. */
  readonly failedFraction: number;
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
  readonly agents: number;
  /** Set if the generator was the limit although its load took little of its CPU, because something else held it up. */
  readonly wasHeldUp?: true;
  /** The endpoint to which the failure is due, if it is due to one. */
  readonly endpoint?: string;
  /** Set if the step failed. */
  readonly reason?: string;
  /** The most frequent cause of failure. Set only if the step failed because `failedFraction` was too high. */
  readonly topFailure?: string;
}

export interface Breakpoint extends Bounds {
  readonly schema: "loadswarm.breakpoint/1";
  readonly plan: string;
  readonly label?: string;
  /** The unit of `sustainedRate`, `firstFailingRate`, `range` and `maxRate`. */
  readonly unit?: Unit;
  readonly endedBy?: Ending;
  /** Null if the search was interrupted, or had used up its steps, before any failed. */
  readonly limitedBy: "target" | "generator" | "max-vus" | "max-rate" | null;
  /** True if both rates gave their result twice, and neither another step nor a busy machine casts doubt on them. */
  readonly confirmed: boolean;
  /** The limit lies between these loads. The second is null if nothing bounds it. */
  readonly range: readonly [number, number | null];
  /** The requests per second at `sustainedRate`. */
  readonly requestsPerSecond: number;
  readonly firstToFail: string | null;
  /** The series of `--observe` that changed at `firstFailingRate` by more than the load did. */
  readonly moved?: readonly MovedSeries[];
  readonly maxRate: number;
  /** Names the swarm's ceiling or the flag that has set `maxRate`, unless that is the usual flag of the unit. */
  readonly ceiling?: string;
  /** Estimates how many agents of the current size could send `maxRate`. Set if the generator was the limit. */
  readonly agentsNeeded?: number;
  readonly partial?: true;
  readonly steps: readonly Step[];
}

const secondsOf = (summary: Summary, durationMs: number): number => Math.min(loadSeconds(summary), durationMs / 1000);

export function startedPerSecond(summary: Summary, durationMs: number): number {
  const seconds = secondsOf(summary, durationMs);
  return seconds > 0 ? (summary.iterations.started - (summary.warmUp?.iterations ?? 0)) / seconds : 0;
}

export function stepOf(summary: Summary, rate: number, durationMs: number, unit?: Unit): Step {
  const { total, failed, unanswered } = summary.requests;
  const requests = total + unanswered;
  const failedFraction = requests === 0 ? 0 : (failed + unanswered) / requests;
  const seconds = secondsOf(summary, durationMs);
  const achievedRate = unit === undefined ? startedPerSecond(summary, durationMs) : seconds > 0 ? total / seconds : 0;
  const durations = durationsOfRun(summary);
  const failure = failureOf(summary, failedFraction);
  return {
    rate,
    ...(unit && { unit }),
    passed: failure === null,
    ...failure,
    achievedRate,
    servedRate: achievedRate * (1 - failedFraction),
    requests,
    requestsPerSecond: seconds > 0 ? requests / seconds : 0,
    endpoints: busiestOf(summary),
    thresholds: summary.thresholds
      .filter(({ level }) => level !== "warn")
      .map(({ metric, expression }) => ({ metric, expression })),
    ...(sharedPauses(summary) > 0 && { sharedPauses: sharedPauses(summary) }),
    ...(Number.isFinite(maxUsefulAgents(summary)) && { maxAgents: maxUsefulAgents(summary) }),
    failedFraction,
    p50: durations?.med ?? 0,
    p95: durations?.["p(95)"] ?? 0,
    p99: durations?.["p(99)"] ?? 0,
    agents: peakAgents(summary),
    run: summary.run,
  };
}

function busiestOf(summary: Summary): NonNullable<Step["endpoints"]> {
  const rows = Object.entries(endpointsOf(summary)).sort(([, a], [, b]) => b.requests - a.requests);
  return Object.fromEntries(
    rows
      .slice(0, MAX_ENDPOINTS)
      .map(([name, { requests, failed, duration }]) => [name, { requests, failed, p95: duration["p(95)"] }]),
  );
}

/**
 * Returns why a step is inconclusive, or null if it is valid. A step is inconclusive if it missed its rate although the
 * generator was not saturated, for example because an agent stalled or was lost.
 */
export function whyDisturbed(summary: Summary): string | null {
  return isSaturated(summary) || whyShortOfVus(summary) !== null ? null : whyRateNotMet(summary);
}

/** Requires the `bottleneck` verdict in over half of the run's seconds, because a brief stall also causes it. */
function isSaturated({ series, errors, iterations }: Summary): boolean {
  const judged = series.filter(({ generator }) => generator !== undefined);
  const isBusy = judged.filter(({ generator }) => generator === "bottleneck").length > judged.length / 2;
  return isBusy || errors.some(({ kind }) => kind === "generator") || (iterations.dropped["no_connection"] ?? 0) > 0;
}

function whyShortOfVus({ iterations: { dropped, scheduled }, thresholds }: Summary): string | null {
  const count = (dropped["max_vus"] ?? 0) + (dropped["vus_elsewhere"] ?? 0);
  const isForbidden = thresholds.some((one) => isFailing(one) && baseName(one.metric) === "dropped_iterations");
  return count > (isForbidden ? 0 : MAX_MISSED_FRACTION * scheduled)
    ? `${count} of ${scheduled} iterations found no free VU`
    : null;
}

type StepFailure = Pick<Step, "endpoint" | "limitedBy" | "reason" | "topFailure" | "wasHeldUp">;

function failureOf(summary: Summary, failedFraction: number): StepFailure | null {
  const missing = isSaturated(summary) ? whyRateNotMet(summary) : null;
  const ofVus = whyShortOfVus(summary);
  const isShort = ofVus !== null || missing !== null;
  const own = summary.thresholds.filter((one) => !(isShort && OF_VUS.has(baseName(one.metric))));
  // A threshold that the generator can have crossed says nothing about the target, but it still replaces the default rule.
  const thresholds = own.map((one) => (isDueToGenerator(summary, one, isShort) ? { ...one, ok: true } : one));
  // A saturated generator also fails requests itself, and leaves some unanswered.
  const isDoubtful = isShort && isSaturated(summary) && !thresholds.some(isFailing) && !hasFailedOnTarget(summary);
  const reason = isDoubtful ? null : targetReason({ ...summary, thresholds }, failedFraction);
  if (reason !== null) return { limitedBy: "target", ...reason, ...endpointOf({ ...summary, thresholds }) };
  if (missing !== null && isHeldUpByTarget(summary)) return { limitedBy: "target", reason: missing };
  if (ofVus !== null) return { limitedBy: "max-vus", reason: ofVus };
  if (missing !== null && hasTooFewVus(summary)) return { limitedBy: "max-vus", reason: missing };
  const crossed = own.find(isFailing);
  const why = missing ?? (crossed && `${crossedText(crossed)}, which the generator's own delay can explain`);
  return why === undefined
    ? null
    : { limitedBy: "generator", reason: why, ...(wasHeldUp(summary) && { wasHeldUp: true }) };
}

/** Returns true if enough requests have got an error from the target itself to fail a step. */
function hasFailedOnTarget({ failures = [], requests }: Summary): boolean {
  const own = failures.filter(({ kind }) => kind === "status" || kind === "refused");
  return own.reduce((sum, { count }) => sum + count, 0) >= Math.max(1, MAX_FAILED_FRACTION * requests.total);
}

/** `isShort` is true if the step has missed some of its load. */
function isDueToGenerator(summary: Summary, threshold: ThresholdResult, isShort: boolean): boolean {
  const { metric, expression, value } = threshold;
  const isOverloaded = isShort && isSaturated(summary);
  // The other times include the test's own code, which a saturated generator slows by an unknown amount.
  if (!/^(?:http|grpc)_req_duration$/.test(baseName(metric)) || value === null)
    return isOverloaded && !(/^(?:http_req_failed|checks)$/.test(baseName(metric)) && hasFailedOnTarget(summary));
  if (isOverloaded && summary.generator.addedDelay === undefined) return true;
  const excessMs = value - Number(/<=?(.*)/.exec(expression)?.[1]);
  const waitedMs = sharedPauses(summary) > 0 && isOverloaded ? summary.generator.pauses!.maxMs : 0;
  return (
    ownDelayMs(summary, { metric, statistic: aggregatorOf(expression) }) + waitedMs >= MIN_EXPLAINED_FRACTION * excessMs
  );
}

/** More agents help only if the load itself has used up their CPU, their memory or their sockets. */
function wasHeldUp({ generator: { cores }, errors, iterations }: Summary): boolean {
  if (cores === undefined || iterations.dropped["no_connection"] || errors.some(({ kind }) => kind === "generator"))
    return false;
  // One load thread can be the limit, and it uses one core at most.
  return cores.load + cores.base < MIN_EXPLAINED_FRACTION * Math.min(1, cores.available);
}

function crossedText({ metric, expression, value }: ThresholdResult): string {
  return `${metric} ${expression} ${value === null ? "has no value" : `is ${trim(value)}`}`;
}

/** Finds the endpoint that a crossed threshold names, or else the slowest or the one that failed most. */
function endpointOf(summary: Summary): Pick<Step, "endpoint"> {
  const rows = Object.entries(endpointsOf(summary));
  const metric = summary.thresholds.find(isFailing)?.metric ?? "http_req_failed";
  // A gauge of the target says nothing about any one endpoint.
  if (metric.startsWith("target_")) return {};
  const named = rows.find(([name]) => metric.endsWith(`name:${name}}`) || metric.includes(`name:${name},`));
  const isOfTime = /^(?:http|grpc)_req_(?:duration|latency|waiting)(?:\{expected_response:true\})?$/.test(metric);
  const scoreOf = ([, step]: NamedStep): number => (isOfTime ? step.duration["p(95)"] : step.failed / step.requests);
  const [worst] = rows.filter((row) => rows.length === 1 || scoreOf(row) > 0).sort((a, b) => scoreOf(b) - scoreOf(a));
  const found = named ?? worst;
  return found === undefined ? {} : { endpoint: found[0] };
}

function targetReason(summary: Summary, failedFraction: number): StepFailure | null {
  const { thresholds, failures = [], requests } = summary;
  const failure = mainRequestFailure(summary) ?? failures[0];
  const topFailure = failure && causeOf(failure);
  const top = topFailure === undefined ? "" : `; mostly ${topFailure}`;
  const hasThresholds = hasThresholdOn(summary, "http_req_failed");
  // Without a threshold on failures, `failedFraction` is stricter than the default one, as it has the unanswered requests too.
  // But it lacks a browser's pages, and many requests can hide a few calls.
  const replacesDefault = !hasThresholds && failedFraction >= MAX_FAILED_FRACTION;
  const crossed = thresholds.find(
    (one) => isFailing(one) && (!replacesDefault || !one.default || one.metric === "checks"),
  );
  if (crossed !== undefined) return { reason: crossedText(crossed) + top };
  const [thrown] = endedIterations(summary);
  if (thrown !== undefined && failedFraction < MAX_FAILED_FRACTION) return { reason: thrown.brief };
  // Requests that never got a response do not affect thresholds, so check for them separately.
  const fraction = hasThresholds ? requests.unanswered / (requests.total + requests.unanswered) : failedFraction;
  if (!(fraction >= MAX_FAILED_FRACTION)) return null;
  const share = `${percent(fraction)} of the requests`;
  if (hasThresholds) return { reason: `${share} got no response` };
  return { reason: `${share} failed${top}`, ...(topFailure && { topFailure }) };
}

function isConfirmed(steps: readonly Step[], { sustainedRate, firstFailingRate }: Bounds): boolean {
  if (firstFailingRate === null || highestPassOf(steps) >= firstFailingRate || wasBusy(steps)) return false;
  return triesAt(steps, sustainedRate) !== 1 && triesAt(steps, firstFailingRate) > 1;
}

function movedIn(steps: readonly Step[], last: Step | undefined): Pick<Breakpoint, "moved"> {
  if (last?.observed === undefined) return {};
  const below = steps.filter(({ rate, passed }) => passed && rate < last.rate);
  const calmRate = highestPassOf(below.filter(({ rate }) => rate <= MAX_CALM_FRACTION * last.rate)) || below[0]?.rate;
  const calm = below.filter(({ rate }) => rate === calmRate);
  return { moved: calmRate === undefined ? [] : movedSeries(calm, last, last.rate / calmRate) };
}

export function firstFailingOf(steps: readonly Step[], { firstFailingRate }: Bounds): Step | undefined {
  const ignored = overruled(steps);
  return steps.find((step) => !step.passed && step.rate === firstFailingRate && !ignored.includes(step));
}

export function breakpointOf(plan: string, steps: readonly Step[], maxRate: number, endedBy: Ending): Breakpoint {
  const isPartial = endedBy === "interrupted" || endedBy === "error";
  const bounds = boundsOf(steps);
  const failing = firstFailingOf(steps, bounds);
  const limitedBy = failing?.limitedBy ?? (endedBy === "max-load" ? "max-rate" : null);
  const unit = steps[0]?.unit;
  const capacity = bounds.sustainedRate || (unit === undefined ? (failing?.achievedRate ?? 0) : 0);
  const needed =
    limitedBy === "generator" && !failing!.wasHeldUp && capacity > 0
      ? (failing!.agents * maxRate) / (capacity * MAX_UTILISATION)
      : null;
  return {
    schema: "loadswarm.breakpoint/1",
    plan,
    ...(unit && { unit }),
    ...bounds,
    limitedBy,
    endedBy,
    confirmed: isConfirmed(steps, bounds),
    range: limitRangeOf(steps, bounds),
    requestsPerSecond: steps.findLast(({ rate }) => rate === bounds.sustainedRate)?.requestsPerSecond ?? 0,
    firstToFail: failing?.endpoint ?? null,
    ...movedIn(steps, failing ?? steps.at(-1)),
    maxRate,
    ...(needed === null ? {} : { agentsNeeded: Math.ceil(needed) }),
    ...(isPartial ? { partial: true } : {}),
    steps: steps.map(({ observed: _observed, ...step }) => step),
  };
}
