// Predicts one figure of a run from its values in earlier runs, so that neither an outlier nor a change of level counts
// as noise.
//
// The values are cut wherever they jump, and only their spread between the cuts is noise. Plain variance would let one
// faster run hide every later regression. A robust scale alone is too uncertain with five runs, so it only finds the
// jumps.

import type { Summary } from "../../core/summary-type.ts";
import { measuredPoints } from "../warm-up.ts";
import type { Figure } from "./run-figures.ts";
import { mean, varianceOf } from "./statistics.ts";

/** The level is taken from this many runs. More would be steadier, but would follow an improvement later. */
export const LAST_RUNS = 5;
/** The lower quartile of the distances between normal values, times this, is their standard deviation (as in Qn). */
const QUARTILE_TO_DEVIATION = 2.22;
/** A jump is this many standard deviations. Fewer would cut ordinary noise, and more would keep small outliers. */
const JUMP_DEVIATIONS = 6;
/** A few values can be close by chance, so no figure's scale is taken to be far below the median of all figures. */
const MIN_PART_OF_USUAL_SCALE = 0.5;
/** A time or a rate that changes by less than this fraction has not jumped, however steady it was before. */
const MIN_JUMP = 0.05;

/**
 * A few runs cannot show their own scale, because one slow run is in most of their distances. So a change by this
 * fraction for each run is always a jump, and a doubling is one however many they are.
 */
const SURE_JUMP_PER_RUN = 0.15;

export interface Noise {
  /** The standard deviation of the figure's `level` from run to run, and the degrees of freedom of that estimate. */
  readonly deviation: number;
  readonly degrees: number;
  /** Two runs whose levels differ by more than this are not of the same level. */
  readonly jump: number;
}

/** A figure's values, oldest first. Values of different lists are never taken for the same level. */
type Series = readonly (readonly Figure[])[];

/** Returns the noise of each figure of a test. */
export function noisesOf(all: readonly Series[]): Noise[] {
  const scales = all.map(scaleOf);
  const ofTimes = scales.filter((_, i) => !all[i]!.flat()[0]!.isShare).sort((a, b) => a - b);
  const floor = MIN_PART_OF_USUAL_SCALE * (ofTimes[Math.floor(ofTimes.length / 2)] ?? 0);
  return all.map((series, i) => {
    const figures = series.flat();
    const scale = Math.max(scales[i]!, mean(figures.map(({ error }) => error)));
    if (figures[0]!.isShare) return noiseOf(series, JUMP_DEVIATIONS * scale);
    const ofSampling = JUMP_DEVIATIONS * Math.min(...figures.map(({ error }) => error));
    const sure = Math.max(ofSampling, Math.log1p(Math.min(1, SURE_JUMP_PER_RUN * figures.length)));
    return noiseOf(series, Math.max(Math.min(JUMP_DEVIATIONS * Math.max(scale, floor), sure), MIN_JUMP));
  });
}

function scaleOf(series: Series): number {
  const distances = series
    .flatMap((one) =>
      one.flatMap(({ level }, i) => one.slice(i + 1, i + LAST_RUNS).map((later) => Math.abs(later.level - level))),
    )
    .sort((a, b) => a - b);
  return QUARTILE_TO_DEVIATION * (distances[Math.floor(distances.length / 4)] ?? 0);
}

/** Without a `jump`, each list is taken for one level. */
export function noiseOf(series: Series, jump = Infinity): Noise {
  const all = series.flatMap((one) => (jump === Infinity ? [one.map(({ level }) => level)] : piecesOf(one, jump)));
  const pieces = all.filter(({ length }) => length > 1);
  const degrees = pieces.reduce((sum, { length }) => sum + length - 1, 0);
  const squares = pieces.reduce((sum, piece) => sum + (piece.length - 1) * varianceOf(piece), 0);
  return { deviation: Math.sqrt(squares / Math.max(1, degrees)), degrees, jump };
}

/** Groups neighbouring runs of one level. A piece has at most `LAST_RUNS` of them, so that a slow drift adds little. */
function piecesOf(figures: readonly Figure[], jump: number): number[][] {
  const pieces: number[][] = [];
  for (const { level } of figures.toReversed()) {
    // The piece before the latest one goes on after an outlier.
    const piece = pieces.slice(-2).findLast((one) => one.length < LAST_RUNS && Math.abs(level - one.at(-1)!) <= jump);
    if (piece === undefined) pieces.push([level]);
    else piece.push(level);
  }
  return pieces;
}

/**
 * Returns the figure with the median level, or the worse of the two in the middle. If those are a `jump` apart, it
 * returns the better one, because a run is far more often slow by accident than fast.
 */
export function medianOf(figures: readonly Figure[], jump = Infinity): Figure {
  const sorted = figures.toSorted((a, b) => a.level - b.level);
  const [better, worse] = [sorted[Math.floor((sorted.length - 1) / 2)]!, sorted[Math.floor(sorted.length / 2)]!];
  return worse.level - better.level > jump ? better : worse;
}

/**
 * Returns the level from which on a figure has improved for good, or null. `recent` has its last values, oldest first.
 * One better run may be an outlier, but not if the next run, which may be `now`, is far better too.
 */
export function improvedLevel(recent: readonly Figure[], now: Figure, { jump }: Noise): number | null {
  const limit = medianOf(recent, jump).level - jump;
  const last = recent.at(-1)!.level;
  const previous = recent.at(-2)?.level ?? Infinity;
  if (last >= limit) return null;
  return previous < limit ? Math.max(previous, last) : now.level < limit ? last : null;
}

/**
 * A run is split into this many batches. Unlike neighbouring seconds, the means of batches are nearly independent
 * (batch means: Law, Simulation Modeling and Analysis, 9.5.3).
 */
const BATCHES = 10;
/** The two-sided 99 % quantile of Student's t for ten batches. */
const T_99 = 3.25;

const IN_SERIES = new Map<string, "started" | "p50" | "p95" | "p99">([
  ["http_reqs rate", "started"],
  ["http_req_duration med", "p50"],
  ["http_req_duration p(95)", "p95"],
  ["http_req_duration p(99)", "p99"],
]);

/**
 * Returns the change of a figure's level that the seconds of two runs show to be noise, or 0 if they do not show it. Each
 * second is paired with the same second of the other run, so that a ramp is no noise. `ratio` is the change between the
 * whole runs. As far as it differs from that of a typical second, a few outliers have caused it.
 */
export function marginOfSeconds(before: Summary, after: Summary, key: string, ratio: number): number {
  // Bursts are noise only as far as both runs have them. Otherwise an outage would widen its own margin.
  if (key === "http_req_failed rate") return T_99 * Math.SQRT2 * Math.min(errorOfBursts(before), errorOfBursts(after));
  const field = IN_SERIES.get(key);
  if (field === undefined) return 0;
  const later = new Map(measuredPoints(after).map((point) => [point.t, point[field]]));
  const ratios = measuredPoints(before).map((point) => Math.log((later.get(point.t) ?? 0) / point[field]));
  const means = batchMeans(ratios.filter(Number.isFinite));
  if (means.length === 0) return 0;
  return T_99 * Math.sqrt(varianceOf(means) / BATCHES) + Math.abs(Math.log(ratio) - mean(means));
}

/** Returns the standard error of the level of failures, which is larger if they come in bursts than one by one. */
function errorOfBursts(summary: Summary): number {
  const { requests } = summary;
  const rates = batchMeans(measuredPoints(summary).map(({ failed }) => failed));
  const relativeError = Math.sqrt(varianceOf(rates) / BATCHES) / mean(rates);
  return (relativeError * Math.sqrt(requests.failed / requests.total)) / 2 || 0;
}

/** Returns no means unless each batch has at least two values. */
function batchMeans(values: readonly number[]): number[] {
  if (values.length < 2 * BATCHES) return [];
  const edge = (i: number): number => Math.floor((i * values.length) / BATCHES);
  return Array.from({ length: BATCHES }, (_, i) => mean(values.slice(edge(i), edge(i + 1))));
}
