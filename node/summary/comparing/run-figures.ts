// Provides what baselines and trends share: the figures of a run, and the runs that can be compared.

import { LoadswarmError } from "../../common/errors.ts";
import { ANY_SEGMENT, covers } from "../../common/url-pattern.ts";
import type { Summary, Trend } from "../../core/summary-type.ts";
import { METRICS, READ_DELAY_METRIC } from "../../plan/syntax/thresholds.ts";
import { missingLoad } from "../judging/missing-load.ts";
import { MIN_EXPLAINED_FRACTION } from "../judging/own-delay.ts";
import { baseName, durationsOfRun, isTrend, trendOf } from "../metrics.ts";
import { otherRunText } from "../other-runs.ts";
import { endpointsOf, type NamedStep } from "../selection.ts";
import { measuredSeconds, measuredIterations, hasOnlyWarmedUp } from "../warm-up.ts";
import { ownDelayMs } from "./busy-machine.ts";
import { isSameLoad } from "./same-test.ts";

export interface Figure {
  readonly metric: string;
  readonly statistic: string;
  readonly value: number;
  /**
   * The value, transformed so that its noise does not depend on its size and higher is worse. Times and rates use the
   * logarithm, and a fraction of failures uses Anscombe's arcsine.
   */
  readonly level: number;
  /** The standard error of `level` that comes from the limited number of requests. It is infinite with too few. */
  readonly error: number;
  readonly isShare?: true;
  readonly isHigherBetter?: true;
  /** Set for a row of several methods, which also have figures of their own. */
  readonly isOfMethods?: true;
  /** For a row with a `*`, its part of the requests that match it. The others are in the rows of frequent routes. */
  readonly coverage?: number;
}

/** The chance that noise alone makes a comparison report a change. It is divided among all figures (Bonferroni). */
export const FALSE_ALARMS = 0.02;
/** A percentile is compared only if this many samples exceed it. A lower value would let one outlier move the result. */
const MIN_SAMPLES_ABOVE = 5;
/** The first is judged group by group, and the second describes the generator. */
const NOT_OWN: ReadonlySet<string> = new Set(["group_duration", READ_DELAY_METRIC]);

const FRACTIONS = { med: 0.5, "p(90)": 0.9, "p(95)": 0.95, "p(99)": 0.99, "p(99.9)": 0.999 } as const;
/** For each compared percentile, two percentiles whose distance estimates the density of samples around it. */
const NEIGHBOURS = { med: ["med", "p(90)"], "p(95)": ["p(90)", "p(99)"], "p(99)": ["p(95)", "p(99.9)"] } as const;

/** Returns the figures of the whole run and of its parts, by a key such as `http_req_duration{name:search} med`. */
export function figuresByKey(summary: Summary): Map<string, Figure> {
  const { requests, iterations, failedIterations, warmUp } = summary;
  const [completed, started] = [measuredIterations(summary), iterations.started - (warmUp?.iterations ?? 0)];
  const { total, failed, rate } = requests;
  const timesOf = (name: string): Figure[] => percentiles(name, trendOf(summary, name), ["med", "p(95)", "p(99)"]);
  const checks = Object.entries(summary.checks).map(([name, { passes, fails }]) => ({ name, passes, fails }));
  const sumOf = (field: "passes" | "fails"): number => checks.reduce((sum, check) => sum + check[field], 0);
  const endedEarly = (failedIterations?.exception ?? 0) + (failedIterations?.failed ?? 0);
  const rows = Object.entries(summary.endpoints ?? summary.steps);
  const ofMethods = rows.filter(([, { methods }]) => methods);
  const all: Figure[] = [
    // Iterations include pauses and grow with each new step, so their times count only in a test without requests.
    ...(total > 0
      ? [
          throughput("http_reqs", rate, total),
          share("http_req_failed", "rate", failed, total),
          ...timesOf("http_req_duration"),
        ]
      : [throughput("iterations", completed / measuredSeconds(summary), completed), ...timesOf("iteration_duration")]),
    share("iterations", "failures", Math.min(endedEarly, started), started),
    share("checks", "failures", sumOf("fails"), sumOf("passes") + sumOf("fails")),
    ...ownFigures(summary),
    ...Object.entries(summary.groupDurations ?? {}).flatMap(([name, trend]) =>
      percentiles(`group_duration{group:${name}}`, trend, ["med", "p(95)"]),
    ),
    ...Object.entries(endpointsOf(summary)).flatMap((row) => stepFigures(row, rows)),
    ...ofMethods.flatMap((row) => stepFigures(row, rows)).map((one): Figure => ({ ...one, isOfMethods: true })),
    ...checks.map(({ name, passes, fails }) => share(`checks{check:${name}}`, "failures", fails, passes + fails)),
    ...Object.entries(summary.delivery ?? {}).map(([name, { received, missing }]) =>
      share(`messages_missing{name:${name}}`, "failures", missing, received + missing),
    ),
  ];
  const measured = all.filter(({ level, value }) => Number.isFinite(level + value));
  return new Map(measured.map((figure) => [`${figure.metric} ${figure.statistic}`, figure]));
}

export const hasEnoughSamples = ({ error }: Figure): boolean => Number.isFinite(error);

function stepFigures([name, { failed, requests, duration }]: NamedStep, rows: readonly NamedStep[]): Figure[] {
  const figures = [
    share(`http_req_failed{name:${name}}`, "rate", failed, requests),
    ...percentiles(`http_req_duration{name:${name}}`, duration, ["med", "p(95)"]),
  ];
  if (!name.includes(`/${ANY_SEGMENT}`)) return figures;
  const others = rows.filter(([route]) => route !== name && covers(name, route));
  const coverage = requests / others.reduce((sum, [, step]) => sum + step.requests, requests);
  return figures.map((one) => ({ ...one, coverage }));
}

/**
 * Returns the figures of the script's own metrics and of protocols without requests. Only a threshold says which way is
 * better. Without one, a trend is taken for a time, and a rate is left out, since it may count errors or successes.
 */
function ownFigures({ metrics, thresholds }: Summary): Figure[] {
  return Object.entries(metrics).flatMap(([selector, metric]): Figure[] => {
    const name = baseName(selector);
    if ((Object.hasOwn(METRICS, name) && name !== "grpc_req_duration") || NOT_OWN.has(name)) return [];
    const signs = new Set(
      thresholds.flatMap((one) => (baseName(one.metric) === name ? (/[<>]/.exec(one.expression) ?? []) : [])),
    );
    const isHigherBetter = signs.has(">") && !signs.has("<");
    if (metric.type === "rate") {
      const bad = isHigherBetter ? metric.fails : metric.passes;
      return signs.size === 1 ? [share(selector, "failures", bad, metric.passes + metric.fails)] : [];
    }
    if (!isTrend(metric)) return [];
    if (!isHigherBetter) return percentiles(selector, metric, ["med", "p(95)"]);
    return percentiles(selector, metric, ["med"]).map((one) => ({ ...one, level: -one.level, isHigherBetter }));
  });
}

function throughput(metric: string, value: number, count: number): Figure {
  return { metric, statistic: "rate", value, level: -Math.log(value), error: count ** -0.5, isHigherBetter: true };
}

function share(metric: string, statistic: string, failed: number, total: number): Figure {
  const level = Math.asin(Math.sqrt((failed + 3 / 8) / (total + 3 / 4)));
  return { metric, statistic, value: failed / total, level, error: 0.5 / Math.sqrt(total), isShare: true };
}

function percentiles(metric: string, trend: Trend | null, statistics: readonly (keyof typeof NEIGHBOURS)[]): Figure[] {
  return statistics.flatMap((statistic) => {
    const [fraction, [low, high]] = [FRACTIONS[statistic], NEIGHBOURS[statistic]];
    if (trend === null || trend.count === 0) return [];
    const areEnough = trend.count * (1 - fraction) >= MIN_SAMPLES_ABOVE;
    const slope = Math.log(trend[high] / trend[low]) / (FRACTIONS[high] - FRACTIONS[low]);
    const error = areEnough ? Math.abs(slope) * Math.sqrt((fraction * (1 - fraction)) / trend.count) : Infinity;
    return [{ metric, statistic, value: trend[statistic], level: Math.log(trend[statistic]), error }];
  });
}

export const INFLATED = "has timings that the generator inflated";

export function isInflated({ generator: { readDelay } }: Summary): boolean {
  return readDelay !== undefined && !readDelay.sparesDurations;
}

/** Returns what the generator may have added to each percentile of a run's durations that has enough samples to be judged. */
export function inflationsOf(summary: Summary): { statistic: string; addedMs: number; ms: number }[] {
  if (!isInflated(summary)) return [];
  return percentiles("http_req_duration", durationsOfRun(summary), ["med", "p(95)", "p(99)"])
    .filter(hasEnoughSamples)
    .map((one) => ({ statistic: one.statistic, addedMs: ownDelayMs(summary, one), ms: one.value }));
}

function isMostlyOwnDelay(summary: Summary): boolean {
  return inflationsOf(summary).some(({ addedMs, ms }) => addedMs >= MIN_EXPLAINED_FRACTION * ms);
}

/** Returns why a run's figures do not show the target's performance under the planned load, or null if they do. */
export function whySpoiled(summary: Summary): string | null {
  const { state, partial, generator } = summary;
  if (partial) return "has only a partial summary";
  if (state !== "finished") return `did not finish (it is ${state})`;
  if (hasOnlyWarmedUp(summary)) return "ended within its warm-up";
  if (hasMeasuredNothing(summary)) return "has no requests";
  const rival = summary.timeline?.find(({ sameTarget }) => sameTarget);
  if (rival !== undefined) return `shared its target with ${otherRunText(rival)}`;
  if (generator.verdict === "bottleneck") return "had an overloaded generator";
  if (isMostlyOwnDelay(summary)) return INFLATED;
  if (summary.baseline?.busyMachine && !summary.accepted) return "shared a busy machine with its target";
  return missingLoad(summary).length > 0 ? "did not send its planned load" : null;
}

/** Returns true if a run is known to be worse, and fit to be a baseline. One that could not be judged is to be repeated. */
export function isOfferedAsBaseline(summary: Summary): boolean {
  return summary.baseline?.result === "failed" && !summary.accepted && whySpoiled(summary) === null;
}

/** @throws LoadswarmError RUN_FIXED if the run cannot be a baseline */
export function checkAcceptable(summary: Summary): void {
  // A run on a busy machine is never offered, but a person may know that the machine will stay that busy.
  const why = whySpoiled({ ...summary, accepted: true });
  if (why === null) return;
  const message = `run ${summary.run} cannot be a baseline, because it ${why}`;
  throw new LoadswarmError("RUN_FIXED", message, "Run the test again, and accept that run.");
}

export function hasMeasuredNothing(summary: Summary): boolean {
  const { requests, checks, groupDurations } = summary;
  const hasOthers = Object.keys({ ...checks, ...groupDurations }).length > 0 || requests.bytesReceived > 0;
  return requests.total === 0 && !hasOthers && !ownFigures(summary).some(hasEnoughSamples);
}

/** Says why a run cannot be compared with `reference`, or returns null if it can. */
export function whyUnlike(summary: Summary, reference: Summary): string | null {
  return whySpoiled(summary) ?? (isSameLoad(summary, reference) ? null : "had a different load");
}
