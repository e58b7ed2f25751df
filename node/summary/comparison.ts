// What is different between two runs of a plan, and whether that is more than what varies within them anyway.

import type { SeriesPoint, Summary } from "../core/summary-type.ts";

export interface Change {
  /** As thresholds name both: `http_req_duration{name:search}`, `p(95)`. */
  readonly metric: string;
  readonly statistic: string;
  readonly before: number;
  readonly after: number;
  /** after / before - 1; null if there was nothing before. */
  readonly change: number | null;
  /** What chance may do to it; null if that cannot be told. */
  readonly noise: number | null;
  readonly isWorse: boolean;
  /** Null if it cannot be told. */
  readonly isChance: boolean | null;
}

/** Percentiles are right to 0.54 % each, whatever the noise: the width of a sketch's buckets. */
const MIN_NOISE = 0.011;

/**
 * A run is cut into parts whose means hardly depend on one another, as neighbouring seconds do (batch means: Law, Simulation
 * Modeling and Analysis, 9.5.3).
 */
const PARTS = 10;
/** Intervals of a run that has parts of two at least. With fewer, chance cannot be told. */
export const MIN_INTERVALS = 2 * PARTS;
/** Student's t for as many parts, two-sided: one of a hundred changes that are none is taken for one. */
const T_99 = 3.25;

const QUANTILES = [
  ["med", "p50"],
  ["p(95)", "p95"],
  ["p(99)", "p99"],
] as const;

/** Durations are compared where both runs had answers. */
export function compare(before: Summary, after: Summary): Change[] {
  const durationOf = (summary: Summary, name: (typeof QUANTILES)[number][0]): number =>
    summary.metrics["http_req_duration"]?.[name] ?? 0;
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

/** Of single requests no series is kept; they only show where a change comes from. */
function steps(before: Summary, after: Summary): Change[] {
  const names = Object.keys(before.steps).filter((name) => Object.hasOwn(after.steps, name));
  if (names.length < 2) return [];
  const p95 = ({ steps }: Summary, name: string): number => steps[name]!.duration["p(95)"];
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
  // By the logarithm, so that twice as much is as far away as half.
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
 * Seconds are compared with the same ones of the other run: a ramp is no noise. `ratio`: of the whole runs. As far as the seconds
 * do not show it, it comes from a few of them, and may be chance.
 */
function noiseOf(before: Summary, after: Summary, of: "started" | "p50" | "p95" | "p99", ratio: number): number | null {
  const later = new Map(after.series.map((point) => [point.t, point[of]]));
  const ratios = before.series.flatMap((point) => {
    const other = later.get(point.t) ?? 0;
    return point[of] > 0 && other > 0 ? [Math.log(other / point[of])] : [];
  });
  if (ratios.length < MIN_INTERVALS) return null;
  const means = parts(ratios).map(mean);
  const half = T_99 * Math.sqrt(varianceOf(means) / PARTS);
  return Math.max(MIN_NOISE, Math.expm1(half + Math.abs(Math.log(ratio) - mean(means))));
}

/** Two shares of many, and how far they may be from each other if there is no reason for it. */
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

/** How many times as much as single failures theirs vary from part to part: they come together. 1 if they do not. */
function burstsOf({ series, requests }: Summary): number {
  if (series.length < MIN_INTERVALS || requests.failed === 0) return 1;
  const rates = parts(series.map(({ failed }: SeriesPoint) => failed)).map(mean);
  // In requests, as those are what is counted.
  const counts = rates.map((rate) => (rate / (mean(rates) || 1)) * (requests.failed / PARTS));
  return Math.max(1, varianceOf(counts) / mean(counts) || 1);
}

function parts(values: readonly number[]): (readonly number[])[] {
  const edge = (i: number): number => Math.floor((i * values.length) / PARTS);
  return Array.from({ length: PARTS }, (_, i) => values.slice(edge(i), edge(i + 1)));
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function varianceOf(values: readonly number[]): number {
  const middle = mean(values);
  return values.reduce((sum, value) => sum + (value - middle) ** 2, 0) / (values.length - 1);
}

function share(part: number, whole: number): number {
  return whole === 0 ? 0 : part / whole;
}
