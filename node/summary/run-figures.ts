// Provides what baselines and trends share: the figures of a run, the runs that can be compared, and Student's t.

import type { Summary, Trend } from "../core/summary-type.ts";
import { trendOf } from "./metrics.ts";
import { missingLoad } from "./missing-load.ts";

export interface Figure {
  readonly metric: string;
  readonly statistic: string;
  readonly value: number;
  /**
   * The value, transformed so that its noise does not depend on its size and higher is worse. Times and rates use the
   * logarithm, and a fraction of failures uses Anscombe's arcsine.
   */
  readonly level: number;
  /** The standard error of `level` that comes from the limited number of requests. */
  readonly error: number;
}

/** The chance that noise alone makes a comparison report a change. It is divided among all figures (Bonferroni). */
export const FALSE_ALARMS = 0.02;
/** A percentile is compared only if this many samples exceed it. A lower value would let one outlier move the result. */
const MIN_SAMPLES_ABOVE = 5;
/** Two runs count as having the same load if their peaks differ by at most this factor, since peaks are sampled. */
const MAX_LOAD_RATIO = 1.1;

const FRACTIONS = { med: 0.5, "p(90)": 0.9, "p(95)": 0.95, "p(99)": 0.99, "p(99.9)": 0.999 } as const;
/** For each compared percentile, two percentiles whose distance estimates the density of samples around it. */
const NEIGHBOURS = { med: ["med", "p(90)"], "p(95)": ["p(90)", "p(99)"], "p(99)": ["p(95)", "p(99.9)"] } as const;

/** Returns the figures of the whole run and of each step, by a key such as `http_req_duration{name:search} med`. */
export function figuresByKey(summary: Summary): Map<string, Figure> {
  const { total, failed, rate } = summary.requests;
  const whole = trendOf(summary, "http_req_duration");
  const all: Figure[] = [
    { metric: "http_reqs", statistic: "rate", value: rate, level: -Math.log(rate), error: total ** -0.5 },
    failureShare("http_req_failed", failed, total),
    ...(whole === null ? [] : percentiles("http_req_duration", whole, ["med", "p(95)", "p(99)"])),
    ...Object.entries(summary.steps).flatMap(([name, step]) => [
      failureShare(`http_req_failed{name:${name}}`, step.failed, step.requests),
      ...percentiles(`http_req_duration{name:${name}}`, step.duration, ["med", "p(95)"]),
    ]),
  ];
  const measured = all.filter(({ level, error }) => Number.isFinite(level + error));
  return new Map(measured.map((figure) => [`${figure.metric} ${figure.statistic}`, figure]));
}

function failureShare(metric: string, failed: number, total: number): Figure {
  const level = Math.asin(Math.sqrt((failed + 3 / 8) / (total + 3 / 4)));
  return { metric, statistic: "rate", value: failed / total, level, error: 0.5 / Math.sqrt(total) };
}

function percentiles(metric: string, trend: Trend, statistics: readonly (keyof typeof NEIGHBOURS)[]): Figure[] {
  return statistics.flatMap((statistic) => {
    const [fraction, [low, high]] = [FRACTIONS[statistic], NEIGHBOURS[statistic]];
    if (trend.count * (1 - fraction) < MIN_SAMPLES_ABOVE) return [];
    const slope = Math.log(trend[high] / trend[low]) / (FRACTIONS[high] - FRACTIONS[low]);
    const error = Math.abs(slope) * Math.sqrt((fraction * (1 - fraction)) / trend.count);
    return [{ metric, statistic, value: trend[statistic], level: Math.log(trend[statistic]), error }];
  });
}

/** Returns why a run's figures do not show the target's performance under the planned load, or null if they do. */
export function whySpoiled(summary: Summary): string | null {
  const { state, partial, requests, generator } = summary;
  if (partial) return "has only a partial summary";
  if (state !== "finished") return `did not finish (it is ${state})`;
  if (requests.total === 0) return "has no requests";
  if (generator.verdict === "bottleneck") return "had an overloaded generator";
  if (generator.readDelay !== undefined) return "has timings that the generator inflated";
  return missingLoad(summary).length > 0 ? "did not send its planned load" : null;
}

type Scenarios = readonly { readonly executor: string; readonly load?: string }[];

/** Compares the executors and the numbers in their descriptions. Summaries of the first releases have no description. */
export function areSameScenarios(a: Scenarios, b: Scenarios): boolean {
  const isDescribed = [...a, ...b].every(({ load }) => load !== undefined);
  const keyOf = (all: Scenarios): string =>
    all
      .map(({ executor, load }) => `${executor} ${isDescribed ? load!.match(/\d[\d.]*[a-z]*/g) : ""}`)
      .sort()
      .join();
  return keyOf(a) === keyOf(b);
}

export function isSameLoad(a: Summary, b: Summary): boolean {
  const changesOf = ({ changes = [] }: Summary): string => changes.map(({ factor, vus }) => vus ?? factor).join();
  const [ofA, ofB] = [Object.values(a.scenarios), Object.values(b.scenarios)];
  if (!areSameScenarios(ofA, ofB) || changesOf(a) !== changesOf(b)) return false;
  if ([...ofA, ...ofB].every(({ load }) => load !== undefined)) return true;
  // Treat a peak of 0 as unknown, because summaries from version 0.1.0 do not record the number of VUs.
  return (["target", "plannedVUs"] as const).every((field) => {
    const [x, y] = [a, b].map(({ series }) => series.reduce((max, point) => Math.max(max, point[field] ?? 0), 0));
    return x === 0 || y === 0 || Math.max(x! / y!, y! / x!) <= MAX_LOAD_RATIO;
  });
}

/** Says why a run cannot be compared with `reference`, or returns null if it can. */
export function whyUnlike(summary: Summary, reference: Summary): string | null {
  return whySpoiled(summary) ?? (isSameLoad(summary, reference) ? null : "had another load");
}

/** Returns the value that Student's t exceeds with the probability `tail` (Abramowitz and Stegun, 26.7.3 and 26.7.4). */
export function studentQuantile(tail: number, degrees: number): number {
  // With t = sqrt(degrees) * tan(angle), the density of the angle is proportional to a power of its cosine.
  const integral = (power: number, angle: number): number => {
    if (power < 2) return power === 0 ? angle : Math.sin(angle);
    return (Math.cos(angle) ** (power - 1) * Math.sin(angle) + (power - 1) * integral(power - 2, angle)) / power;
  };
  const wanted = (1 - 2 * tail) * integral(degrees - 1, Math.PI / 2);
  let angle = Math.PI / 4;
  for (let step = angle / 2; step > 1e-12; step /= 2) angle += integral(degrees - 1, angle) < wanted ? step : -step;
  return Math.sqrt(degrees) * Math.tan(angle);
}

/** With this many degrees of freedom, Student's t stands in for the normal distribution. */
export const NORMAL_DEGREES = 200;
