// Compares two runs of a plan and decides whether each difference exceeds the noise within the runs.

import type { Regression, SeriesPoint, Summary } from "../core/summary-type.ts";
import { percent, trim } from "./format.ts";
import { thresholdValue, trendOf } from "./metrics.ts";
import { endpointsOf } from "./selection.ts";

export interface Change {
  /** The metric and the statistic are named as in thresholds, such as `http_req_duration{name:search}` and `p(95)`. */
  readonly metric: string;
  readonly statistic: string;
  readonly before: number;
  readonly after: number;
  /** The relative change, after / before - 1. It is null if `before` is 0. */
  readonly change: number | null;
  /** The largest relative change that noise could explain, or null if the noise cannot be estimated. */
  readonly noise: number | null;
  readonly isWorse: boolean;
  /** True if the change is within the noise, or null if the noise cannot be estimated. */
  readonly isChance: boolean | null;
}

/**
 * The lower bound on the noise. Percentiles come from histograms, so each of the two compared values may be off by up
 * to 0.54 %.
 */
export const MIN_NOISE = 0.011;

/**
 * A run is split into this many batches. Unlike neighbouring seconds, the means of batches are nearly independent
 * (batch means: Law, Simulation Modeling and Analysis, 9.5.3).
 */
const BATCHES = 10;
/** Noise can be estimated only if a run has enough intervals for at least two per batch. */
export const MIN_INTERVALS = 2 * BATCHES;
/**
 * The two-sided 99 % quantile of Student's t for ten batches. One in a hundred unchanged figures is reported as
 * changed.
 */
const T_99 = 3.25;

const QUANTILES = [
  ["med", "p50"],
  ["p(95)", "p95"],
  ["p(99)", "p99"],
] as const;

/** Returns the changes between two runs. Durations are compared only if both runs received responses. */
export function compare(before: Summary, after: Summary): Change[] {
  const durationOf = (summary: Summary, name: (typeof QUANTILES)[number][0]): number =>
    trendOf(summary, "http_req_duration")?.[name] ?? 0;
  const durations = QUANTILES.map(([name, inSeries]) => {
    const [from, to] = [durationOf(before, name), durationOf(after, name)];
    return changeOf("http_req_duration", name, from, to, "less", noiseOf(before, after, inSeries, to / from));
  });
  const [a, b] = [before.requests.rate, after.requests.rate];
  const rate = changeOf("http_reqs", "rate", a, b, "more", noiseOf(before, after, "started", b / a));
  const all = [rate, failures(before, after), ...durations, ...steps(before, after)];
  return all.filter(
    ({ metric, before, after }) => !metric.startsWith("http_req_duration") || (before > 0 && after > 0),
  );
}

/** Names a figure, as in `search p(95)`. */
export function figureName({ metric, statistic }: Pick<Change, "metric" | "statistic">): string {
  const [, base, tag, name] = /^(\w+)\{(name|check|group):(.*)\}$/s.exec(metric) ?? [];
  if (base === "http_req_duration" && tag === "name") return `${name} ${statistic}`;
  if (base === "http_req_failed" && tag === "name") return `${name} failures`;
  if (base === "checks" && tag === "check") return `check "${name}" ${statistic}`;
  if (base === "group_duration" && tag === "group") return `group ${name!.replace(/^::/, "")} ${statistic}`;
  return `${metric} ${statistic}`;
}

/** Describes a change, as in `search p(95) went from 100ms to 125ms (+25%)`. */
export function changeText(one: Omit<Regression, "noise">): string {
  const [from, to] = [one.before, one.after].map((value) =>
    one.statistic === "failures" ? percent(value) : thresholdValue(one.metric, one.statistic, value),
  );
  return `${figureName(one)} went from ${from} to ${to}${one.change === null ? "" : ` (${signed(one.change)})`}`;
}

export function signed(change: number): string {
  return `${change < 0 ? "" : "+"}${trim(change * 100)}%`;
}

/** Compares each step's p(95), to show where a change comes from. Steps have no time series, so their noise is unknown. */
function steps(before: Summary, after: Summary): Change[] {
  const names = Object.keys(endpointsOf(before)).filter((name) => Object.hasOwn(endpointsOf(after), name));
  if (names.length < 2) return [];
  const p95 = (summary: Summary, name: string): number => endpointsOf(summary)[name]!.duration["p(95)"];
  return names.map((name) =>
    changeOf(`http_req_duration{name:${name}}`, "p(95)", p95(before, name), p95(after, name), "less", null),
  );
}

function changeOf(
  metric: string,
  statistic: string,
  before: number,
  after: number,
  good: "less" | "more",
  noise: number | null,
): Change {
  const change = before === 0 ? null : after / before - 1;
  // Changes are compared on a logarithmic scale, so that doubling and halving are equally large.
  const isChance = change === null || noise === null ? null : Math.abs(Math.log1p(change)) <= Math.log1p(noise);
  return {
    metric,
    statistic,
    before,
    after,
    change,
    noise,
    isWorse: good === "less" ? after > before : after < before,
    isChance,
  };
}

/**
 * Estimates the noise of a figure. Each interval is paired with the same interval of the other run, so that a ramp does
 * not count as noise. `ratio` is the change between the whole runs. If it differs from the typical change per interval,
 * a few outliers caused the difference, so the difference is added to the noise.
 */
function noiseOf(before: Summary, after: Summary, of: "started" | "p50" | "p95" | "p99", ratio: number): number | null {
  const later = new Map(after.series.map((point) => [point.t, point[of]]));
  const ratios = before.series.flatMap((point) => {
    const other = later.get(point.t) ?? 0;
    return point[of] > 0 && other > 0 ? [Math.log(other / point[of])] : [];
  });
  if (ratios.length < MIN_INTERVALS) return null;
  const means = batches(ratios).map(mean);
  const half = T_99 * Math.sqrt(varianceOf(means) / BATCHES);
  return Math.max(MIN_NOISE, Math.expm1(half + Math.abs(Math.log(ratio) - mean(means))));
}

/** Compares the failure rates of two runs with a two-proportion test, widened for failures that come in bursts. */
function failures(before: Summary, after: Summary): Change {
  const [a, b] = [before.requests, after.requests];
  const [from, to, both] = [
    share(a.failed, a.total),
    share(b.failed, b.total),
    share(a.failed + b.failed, a.total + b.total),
  ];
  const variance = both * (1 - both) * (share(burstsOf(before), a.total) + share(burstsOf(after), b.total));
  const likely = T_99 * Math.sqrt(variance);
  const row = changeOf("http_req_failed", "rate", from, to, "less", from === 0 ? null : likely / from);
  return { ...row, isChance: Math.abs(to - from) <= likely };
}

/**
 * Returns how many times more the failure counts vary between batches than independent failures would. The result is 1
 * unless failures come in bursts.
 */
function burstsOf({ series, requests }: Summary): number {
  if (series.length < MIN_INTERVALS || requests.failed === 0) return 1;
  const rates = batches(series.map(({ failed }: SeriesPoint) => failed)).map(mean);
  // The rates are converted to numbers of requests, because the variance-to-mean ratio is defined for counts.
  const counts = rates.map((rate) => (rate / (mean(rates) || 1)) * (requests.failed / BATCHES));
  return Math.max(1, varianceOf(counts) / mean(counts) || 1);
}

function batches(values: readonly number[]): (readonly number[])[] {
  const edge = (i: number): number => Math.floor((i * values.length) / BATCHES);
  return Array.from({ length: BATCHES }, (_, i) => values.slice(edge(i), edge(i + 1)));
}

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

export function varianceOf(values: readonly number[]): number {
  const middle = mean(values);
  return values.reduce((sum, value) => sum + (value - middle) ** 2, 0) / (values.length - 1);
}

function share(part: number, whole: number): number {
  return whole === 0 ? 0 : part / whole;
}
