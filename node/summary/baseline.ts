// Judges a run against earlier runs, its baselines. A figure counts as worse if it lies above the prediction interval,
// the range expected for one more run of an unchanged target (Hahn and Meeker, Statistical Intervals, 4.7).

import type { Baseline, Regression, Summary } from "../core/summary-type.ts";
import { changeText, compare, mean, MIN_NOISE } from "./comparison.ts";
import { counted, trim } from "./format.ts";
import { improvedLevel, LAST_RUNS, medianOf, noisesOf } from "./noise.ts";
import {
  FALSE_ALARMS,
  type Figure,
  figuresByKey,
  NORMAL_DEGREES,
  studentQuantile,
  whySpoiled,
  whyUnlike,
} from "./run-figures.ts";
import { withoutOrigin } from "./same-test.ts";
import { endpointsOf } from "./selection.ts";

/** With fewer baselines, the t quantile for this many runs is used. Otherwise the interval would hide every change. */
const ENOUGH_RUNS = 5;
/** Estimating the noise from the spread between baselines needs at least this many baseline runs. */
const MIN_RUNS_FOR_SPREAD = 3;
/**
 * A history is taken to have this much noise until it has `ENOUGH_RUNS`. Otherwise, after one lucky first run, all others
 * would fail, and none would become a baseline that shows the noise.
 */
const ASSUMED_NOISE = 0.035;
/** Noise does not excuse a change of twice the limit, if that is also this much above the limit. */
const MIN_UNEXCUSED = 0.15;
/** A comparison is stored with its run, so it lists at most this many figures of each kind. */
const MAX_FIGURES = 100;

const MEDIAN = "http_req_duration med";

/** The runs that a run is judged by, oldest first. */
interface Earlier {
  /** The runs that set the level. */
  readonly current: readonly Summary[];
  /** Runs of an earlier level, which only show the noise. */
  readonly former: readonly Summary[];
  /** True if the runs are a test's history, whose level is that of its last runs. */
  readonly isHistory: boolean;
}

/** Compares a run with the comparable runs in `named`. `maxWorse` is in percent, and if null the run cannot fail. */
export function judge(summary: Summary, named: readonly Summary[], maxWorse: number | null): Baseline {
  const current = named.filter((one) => whyUnlike(one, summary) === null);
  return judgeBy(summary, { current, former: [], isHistory: false }, maxWorse, notesOnNamed(summary, named));
}

/** Compares a run with the comparable runs that came before it. An accepted run begins a new level. */
export function judgeAfter(summary: Summary, history: readonly Summary[], maxWorse: number | null): Baseline {
  const from = Math.max(
    0,
    history.findLastIndex(({ accepted }) => accepted),
  );
  return judgeBy(summary, { current: history.slice(from), former: history.slice(0, from), isHistory: true }, maxWorse);
}

function judgeBy(summary: Summary, earlier: Earlier, maxWorse: number | null, onRuns: string[] = []): Baseline {
  const { current, former, isHistory } = earlier;
  const limit = (maxWorse ?? 0) / 100;
  const changes = changesAgainst(summary, earlier);
  const worse = listed(changes.filter((one) => one.isBeyondNoise && sizeOf(one) > limit));
  const farLimit = Math.max(2 * limit, limit + MIN_UNEXCUSED);
  const [doubt] = listed(changes.filter((one) => one.isBeyondSampling && sizeOf(one) > farLimit));
  const drift = listed(changes.flatMap((one) => (one.drift !== null && sizeOf(one.drift) > limit ? [one.drift] : [])));
  const spoiled = whySpoiled(summary);
  const isUnknown = changes.length === 0 || (worse.length > 0 ? spoiled !== null : doubt !== undefined);
  const noise = changes.find(({ key }) => key === MEDIAN)?.noise ?? 0;
  const [lost] = listed(changes.flatMap(({ sinceLast }) => sinceLast ?? []).filter((one) => sizeOf(one) > limit));
  const areFew = current.length + former.length < ENOUGH_RUNS;
  const noisy = areFew ? "few or so noisy" : "noisy";
  const notes: string[] = [];
  if (spoiled !== null) notes.push(`this run ${spoiled}, so its figures may not be the target's`);
  if (current.length === 0) notes.push("there is no earlier run to compare with");
  else if (changes.length === 0) notes.push("the runs share no figure with enough samples");
  if (maxWorse !== null && worse.length === 0 && doubt !== undefined)
    notes.push(`${changeText(doubt)}, but the runs are so noisy that ${trim(100 * doubt.noise!)}% may be chance`);
  else if (maxWorse !== null && noise > limit)
    notes.push(`the runs are so ${noisy} that the median must rise by ${trim(100 * noise)}% to count as worse`);
  if (maxWorse !== null && worse.length === 0 && doubt === undefined && lost !== undefined)
    notes.push(`since the last run, ${changeText(lost)}; that passes only because one fast run may be an outlier`);
  if (drift.length > 0) notes.push(`in small steps, ${changeText(drift[0]!)}`);
  if (current.length > 0) notes.push(...notesOnSteps(summary, changes));
  notes.push(...onRuns.slice(0, MAX_FIGURES));
  if (current.length > 0 && areFew)
    notes.push(`it takes ${ENOUGH_RUNS} baselines to know how much runs differ by chance`);
  const best = changes.flatMap((one) => (one.best === null ? [] : [[one.key, one.best]])).slice(0, MAX_FIGURES);
  return {
    result: maxWorse === null ? "none" : isUnknown ? "incomplete" : worse.length > 0 ? "failed" : "passed",
    runs: (isHistory ? current.slice(-LAST_RUNS) : current).map(({ run }) => run),
    worse,
    notes,
    ...(drift.length > 0 && { drift }),
    ...(best.length > 0 && { best: Object.fromEntries(best) }),
  };
}

const isOfPart = ({ metric }: Regression): boolean => metric.includes("{");
const sizeOf = ({ change }: Regression): number => Math.abs(change ?? Number.MAX_VALUE);

/** Puts steps and other parts first, because they say where a change comes from. */
function listed(changes: readonly Regression[]): Regression[] {
  return changes
    .map(({ metric, statistic, before, after, change, noise }) => ({ metric, statistic, before, after, change, noise }))
    .sort((a, b) => Number(isOfPart(b)) - Number(isOfPart(a)) || sizeOf(b) - sizeOf(a))
    .slice(0, MAX_FIGURES);
}

const FIGURES = new WeakMap<Summary, ReadonlyMap<string, Figure>>();

/** Returns a run's figures by keys that stay the same on a new host. Steps that only their hosts tell apart keep them. */
function figuresOf(summary: Summary): ReadonlyMap<string, Figure> {
  return FIGURES.getOrInsertComputed(summary, () => {
    const groups = Map.groupBy(figuresByKey(summary), ([key]) => withoutOrigin(key));
    return new Map([...groups].flatMap(([key, same]) => (same.length === 1 ? [[key, same[0]![1]]] : same)));
  });
}

function changesAgainst(summary: Summary, { current, former, isHistory }: Earlier) {
  const seriesOf = (runs: readonly Summary[], key: string) => runs.flatMap((one) => figuresOf(one).get(key) ?? []);
  const pairs = [...figuresOf(summary)]
    .map(([key, now]) => ({ key, now, before: seriesOf(current, key) }))
    // Skip figures that are 0, such as a step without failures. Counting them would widen the other intervals.
    .filter(({ now, before }) => before.length > 0 && now.value > 0);
  const tail = FALSE_ALARMS / Math.max(1, pairs.length);
  const quantiles = new Map<number, number>();
  const quantile = (degrees: number): number =>
    quantiles.getOrInsertComputed(degrees, () => studentQuantile(tail, degrees));
  // If there are too few baseline runs to measure their spread, estimate the noise by comparing runs second by second.
  const paired =
    current.length + former.length < MIN_RUNS_FOR_SPREAD ? current.flatMap((one) => compare(one, summary)) : [];
  const ofChance = new Map(paired.filter((one) => one.isChance).map((one) => [`${one.metric} ${one.statistic}`, one]));
  // Each comparison passes the best levels on to the next, so that a drift shows although old runs are removed.
  const passedOn = current.findLast(({ accepted, baseline }) => !accepted && baseline?.best !== undefined)?.baseline
    ?.best;
  const noises = noisesOf(pairs.map(({ key, before }) => [seriesOf(former, key), before]));
  return pairs.map(({ key, now, before }, i) => {
    const noise = noises[i]!;
    const recent = isHistory ? before.slice(-LAST_RUNS) : before;
    const centre = (isHistory ? improvedLevel(recent, now, noise) : null) ?? medianOf(recent).level;
    const usual = recent.filter(({ level }) => Math.abs(level - centre) <= noise.jump);
    // For durations, ignore this run's standard error. Otherwise a step that became erratic would widen its own margin.
    const error = Math.max(mean(usual.map((one) => one.error)), now.isShare ? now.error : 0);
    const ofSampling = Math.max(error * quantile(NORMAL_DEGREES), now.isShare ? 0 : Math.log1p(MIN_NOISE));
    const lacking = Math.max(0, ENOUGH_RUNS - before.length - seriesOf(former, key).length);
    const assumed = isHistory && lacking > 0 && !now.isShare ? ASSUMED_NOISE * quantile(NORMAL_DEGREES) : 0;
    const ofSpread = Math.max(assumed, noise.deviation * quantile(Math.max(1, noise.degrees + lacking)));
    const widening = Math.sqrt(1 + 1 / usual.length);
    const margin = Math.max(ofSpread, ofSampling) * widening;
    const rise = now.level - mean(usual.map(({ level }) => level));
    const change = regressionOf(now, mean(usual.map(({ value }) => value)), margin);
    const { best, drift } = isHistory ? driftOf(before, now, passedOn?.[key], margin) : { best: null, drift: null };
    const last = recent.at(-1)!;
    // A return to the old level looks the same after an outlier and after an improvement, so it can only be reported.
    const hasReturned = isHistory && !now.isShare && Math.min(centre, now.level) - last.level > margin;
    return {
      ...change,
      sinceLast: hasReturned ? regressionOf(now, last.value, margin) : null,
      noise: change.noise && Math.max(change.noise, ofChance.get(key)?.noise ?? 0),
      key,
      isBeyondNoise: rise > margin && !ofChance.has(key),
      // A small step's percentiles often differ widely for lack of samples, which says nothing about the gate.
      isBeyondSampling: !now.isShare && rise > (key === MEDIAN ? 0 : ofSampling * widening),
      best,
      drift,
    };
  });
}

function regressionOf(
  { metric, statistic, value: after, isShare }: Figure,
  before: number,
  margin: number,
): Regression {
  const change = before === 0 ? null : after / before - 1;
  return { metric, statistic, before, after, change, noise: isShare ? null : Math.expm1(margin) };
}

/** Finds the best median that five runs in a row have had, and how far the last five have moved from it beyond noise. */
function driftOf(before: readonly Figure[], now: Figure, passedOn: number | undefined, margin: number) {
  if (now.isShare || before.length < LAST_RUNS) return { best: passedOn ?? null, drift: null };
  const medians = before.slice(LAST_RUNS - 1).map((_, i) => medianOf(before.slice(i, i + LAST_RUNS)).value);
  // The level of a figure that should be high is the negative logarithm.
  const sign = now.isHigherBetter ? -1 : 1;
  const best = sign * Math.min(...[passedOn ?? [], medians].flat().map((value) => sign * value));
  const latest = medianOf([...before.slice(1 - LAST_RUNS), now]);
  const hasDrifted = latest.level - sign * Math.log(best) > margin;
  return { best, drift: hasDrifted ? regressionOf({ ...now, value: latest.value }, best, margin) : null };
}

function notesOnSteps(summary: Summary, changes: readonly Regression[]): string[] {
  const compared = new Set(changes.map(({ metric }) => metric));
  const left = Object.keys(endpointsOf(summary)).filter((name) => !compared.has(`http_req_duration{name:${name}}`));
  if (left.length === 0) return [];
  return [`the times of ${counted(left.length, "step")}, such as ${left[0]}, are new or too few to compare`];
}

function notesOnNamed(summary: Summary, named: readonly Summary[]): string[] {
  return named.flatMap((one) => {
    const why = whyUnlike(one, summary);
    if (why !== null) return [`run ${one.run} was left out, because it ${why}`];
    if (one.plan !== summary.plan) return [`run ${one.run} is of another test, ${one.plan}`];
    const isElsewhere = one.targets?.length && !one.targets.some((target) => summary.targets?.includes(target) ?? true);
    return isElsewhere ? [`run ${one.run} had another target, ${one.targets![0]}`] : [];
  });
}
