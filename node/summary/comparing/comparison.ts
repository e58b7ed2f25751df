// Decides whether a figure has changed by more than noise, for the gate, `compare`, the trend and the observed series.
// It has if it lies outside the prediction interval, the range expected for further runs of an unchanged target (Hahn and
// Meeker, Statistical Intervals, 4.7).

import type { Change, Regression, Summary } from "../../core/summary-type.ts";
import { countedSecondsOf, measuredSeconds } from "../warm-up.ts";
import { improvedLevel, LAST_RUNS, marginOfSeconds, medianOf, type Noise, noisesOf } from "./noise.ts";
import { FALSE_ALARMS, type Figure, figuresByKey, hasEnoughSamples } from "./run-figures.ts";
import { withoutOrigin } from "./same-test.ts";
import { mean, NORMAL_DEGREES, type Quantile, quantilesAt } from "./statistics.ts";

/** Percentiles come from histograms, so each of two compared values may be off by half of this. */
const MIN_NOISE = 0.011;
/** With fewer baselines, the t quantile for this many runs is used. Otherwise the interval would hide every change. */
export const ENOUGH_RUNS = 5;
/** Estimating the noise from the spread between baselines needs at least this many baseline runs. */
const MIN_RUNS_FOR_SPREAD = 3;
/**
 * A history is taken to have this much noise until it has `ENOUGH_RUNS`. Otherwise, after one lucky first run, all others
 * would fail, and none would become a baseline that shows the noise.
 */
const ASSUMED_NOISE = 0.035;
/** A row with a `*` whose coverage differs by more than this factor stands for other routes, so its times say nothing. */
const MAX_COVERAGE_RATIO = 1.25;

/** The change of a level by which a time has doubled. */
export const DOUBLING = Math.log(2);

/** `rise` is the change of the figure's level. Noise explains up to `margin` of it, and few samples up to `ofSampling`. */
interface Measured {
  readonly change: Change;
  readonly rise: number;
  readonly margin: number;
  readonly ofSampling: number;
}

/** Compares the values that one figure had in some runs with those in later runs. */
export function changeOf(
  before: readonly Figure[],
  after: readonly Figure[],
  noise: Noise,
  quantile: Quantile,
  minMargin = 0,
): Measured {
  const meanOf = (figures: readonly Figure[], field: "value" | "level" | "error"): number =>
    mean(figures.map((one) => one[field]));
  const now = { ...after[0]!, value: meanOf(after, "value") };
  // For durations, ignore the later standard error. Otherwise a step that became erratic would widen its own margin.
  const error = Math.max(meanOf(before, "error"), now.isShare ? meanOf(after, "error") : 0);
  const widening = Math.sqrt(1 / before.length + 1 / after.length);
  const ofSampling = Math.max(error * quantile(NORMAL_DEGREES) * widening, now.isShare ? 0 : Math.log1p(MIN_NOISE));
  const ofSpread = noise.deviation * quantile(Math.max(1, noise.degrees)) * widening;
  const margin = Math.max(ofSampling, ofSpread, minMargin);
  const rise = meanOf(after, "level") - meanOf(before, "level");
  const regression = regressionOf(now, meanOf(before, "value"), margin);
  const isChance = Math.abs(rise) <= margin || regression.before === regression.after;
  const range = rangeOf(now, regression, meanOf(before, "level"), [rise - margin, rise + margin]);
  return { change: { ...regression, isWorse: isWorse(now, regression), isChance, range }, rise, margin, ofSampling };
}

/** Turns the least and the greatest rise of a `level` into values. They include `before` exactly if the rises include 0. */
function rangeOf(figure: Figure, { before, after }: Regression, level: number, rises: number[]): [number, number] {
  const shareAt = (at: number): number => Math.sin(Math.min(Math.PI / 2, Math.max(0, at))) ** 2;
  const ends = rises.map((rise) =>
    figure.isShare
      ? Math.min(1, Math.max(0, before + shareAt(level + rise) - shareAt(level)))
      : before * Math.exp(figure.isHigherBetter ? -rise : rise),
  );
  return [Math.min(after, ...ends), Math.max(after, ...ends)];
}

function isWorse({ isHigherBetter }: Figure, { before, after }: Regression): boolean {
  return isHigherBetter ? after < before : after > before;
}

export function regressionOf(
  { metric, statistic, value: after, isShare }: Figure,
  before: number,
  margin: number,
): Regression {
  if (before === 0) return { metric, statistic, before, after, change: null, noise: null };
  const highestShare = Math.sin(Math.min(Math.PI / 2, Math.asin(Math.sqrt(before)) + margin)) ** 2;
  const noise = isShare ? highestShare / before - 1 : Math.expm1(margin);
  return { metric, statistic, before, after, change: after / before - 1, noise };
}

/** The runs that a run is compared with, oldest first. */
export interface Earlier {
  /** The runs that set the level. */
  readonly baselines: readonly Summary[];
  /** The runs that show the noise, with the baselines among them. Runs of different lists may have different levels. */
  readonly ofNoise: readonly (readonly Summary[])[];
  /** True if the runs are a test's history, whose level is that of its last runs. */
  readonly isHistory?: true;
}

export interface Compared extends Measured {
  readonly key: string;
  readonly now: Figure;
  readonly before: readonly Figure[];
}

const FIGURES = new WeakMap<Summary, ReadonlyMap<string, Figure>>();

/** Returns a run's figures by keys that stay the same on a new host. Steps that only their hosts tell apart keep them. */
function figuresOf(summary: Summary): ReadonlyMap<string, Figure> {
  if (!FIGURES.has(summary)) {
    const groups = Map.groupBy(figuresByKey(summary), ([key]) => withoutOrigin(key));
    FIGURES.set(
      summary,
      new Map([...groups].flatMap(([key, same]) => (same.length === 1 ? [[key, same[0]![1]]] : same))),
    );
  }
  return FIGURES.get(summary)!;
}

/** Returns the `changes` of all figures that a run shares with its baselines, and details of those with enough samples. */
export function compareWith(summary: Summary, earlier: Earlier): { changes: Change[]; judged: Compared[] } {
  const { isHistory } = earlier;
  const alike = (runs: readonly Summary[]): Summary[] => runs.map((one) => withRatesLike(summary, one));
  const [baselines, ofNoise] = [alike(earlier.baselines), earlier.ofNoise.map(alike)];
  const valuesOf = (runs: readonly Summary[], key: string) =>
    runs
      .flatMap((one) => figuresOf(one).get(key) ?? [])
      .filter((one) => hasSameRoutes(one, figuresOf(summary).get(key)!));
  const shared = Array.from(figuresOf(summary), ([key, now]) => ({ key, now, all: valuesOf(baselines, key) }))
    // The sum of several methods is needed only for a baseline that does not have them apart.
    .filter(({ now, all }) => all.some((one) => !(one.isOfMethods && now.isOfMethods)))
    .filter(({ now, all }) => now.metric === "http_req_failed" || [now, ...all].some(({ value }) => value > 0));
  const pairs = shared
    .map(({ key, now, all }) => ({ key, now, before: all.filter(hasEnoughSamples) }))
    .filter(({ now, before }) => hasEnoughSamples(now) && before.length > 0);
  // A figure that is 0, such as a step without failures, cannot be worse, so it does not widen the other intervals.
  const quantile = quantilesAt(FALSE_ALARMS / Math.max(1, pairs.filter(({ now }) => now.value > 0).length));
  const series = pairs.map(({ key }) => ofNoise.map((runs) => valuesOf(runs, key).filter(hasEnoughSamples)));
  const judged = noisesOf(series).map((noise, i): Compared => {
    const { key, now, before } = pairs[i]!;
    const runs = series[i]!.flat().length;
    const recent = isHistory ? before.slice(-LAST_RUNS) : before;
    const centre = (isHistory ? improvedLevel(recent, now, noise) : null) ?? medianOf(recent, noise.jump).level;
    const usual = recent.filter(({ level }) => Math.abs(level - centre) <= noise.jump);
    const lacking = Math.max(0, ENOUGH_RUNS - runs);
    const assumed = isHistory && lacking > 0 && !now.isShare ? ASSUMED_NOISE : 0;
    const typical = baselines.findLast((one) => figuresOf(one).get(key) === usual.at(-1))!;
    const minMargin = Math.max(
      assumed * quantile(NORMAL_DEGREES) * Math.sqrt(1 + 1 / usual.length),
      runs < MIN_RUNS_FOR_SPREAD ? marginOfSeconds(typical, summary, key, now.value / usual.at(-1)!.value) : 0,
    );
    const degrees = noise.degrees + lacking;
    return { key, now, before, ...changeOf(usual, [now], { ...noise, degrees }, quantile, minMargin) };
  });
  const byKey = new Map(judged.map(({ key, change }) => [key, change]));
  return { changes: shared.map(({ key, now, all }) => byKey.get(key) ?? unjudged(now, all)), judged };
}

/**
 * Releases before 0.10 divided by the duration of the load alone. If only one of two runs is that old, the other is taken
 * to show how much longer their counts last, so that the change of the definition is no change of the target.
 */
function withRatesLike(reference: Summary, one: Summary): Summary {
  if ((reference.countedSeconds === undefined) === (one.countedSeconds === undefined)) return one;
  const countedSeconds = one.durationSeconds + countedSecondsOf(reference) - reference.durationSeconds;
  if (countedSeconds === countedSecondsOf(one)) return one;
  const rate = (one.requests.rate * measuredSeconds(one)) / measuredSeconds({ ...one, countedSeconds });
  return { ...one, countedSeconds, requests: { ...one.requests, rate } };
}

function hasSameRoutes({ coverage: a = 1 }: Figure, { coverage: b = 1 }: Figure): boolean {
  return Math.max(a / b, b / a) <= MAX_COVERAGE_RATIO;
}

function unjudged(now: Figure, before: readonly Figure[]): Change {
  const regression = regressionOf(now, medianOf(before.slice(-LAST_RUNS), DOUBLING).value, 0);
  return { ...regression, noise: null, isWorse: isWorse(now, regression), isChance: null };
}

export function compare(before: Summary, after: Summary): Change[] {
  return compareWith(after, { baselines: [before], ofNoise: [[before]] }).changes;
}

/** Returns the changes of the rows that `compare` leaves out, because it judges their methods one by one. */
export function changesOfSums(before: Summary, after: Summary): Change[] {
  return [...figuresOf(after)].flatMap(([key, now]) => {
    const earlier = figuresOf(before).get(key);
    return now.isOfMethods && earlier?.isOfMethods ? [unjudged(now, [earlier])] : [];
  });
}
