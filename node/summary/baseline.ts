// Judges a run against earlier runs, its baselines. A figure counts as worse if it lies above the prediction interval,
// the range expected for one more run of an unchanged target (Hahn and Meeker, Statistical Intervals, 4.7).

import type { Baseline, Regression, Summary } from "../core/summary-type.ts";
import { compare, mean, MIN_NOISE, varianceOf } from "./comparison.ts";
import { counted, trim } from "./format.ts";
import {
  FALSE_ALARMS,
  type Figure,
  figuresByKey,
  NORMAL_DEGREES,
  studentQuantile,
  whySpoiled,
  whyUnlike,
} from "./run-figures.ts";
import { verdictOf } from "./verdict.ts";

/** The number of earlier runs in the baseline `last`. A higher value would estimate noise better, but use older runs. */
export const LAST_RUNS = 5;
/** The baseline `last` is chosen from this many recent runs. A slowdown in nearly all of them becomes the new baseline. */
export const SEARCHED_RUNS = 20;
/** With fewer baselines, the t quantile for this many runs is used. Otherwise the interval would hide every change. */
const ENOUGH_RUNS = 5;
/** Estimating the noise from the spread between baselines needs at least this many baseline runs. */
const MIN_RUNS_FOR_SPREAD = 3;

/** Compares a run with the comparable runs in `earlier`. `maxWorse` is in percent, and if null the run cannot fail. */
export function judge(summary: Summary, earlier: readonly Summary[], maxWorse: number | null): Baseline {
  const usable = earlier.filter((one) => whyUnlike(one, summary) === null);
  const { changes, notes } = changesAgainst(summary, usable);
  const worse = changes
    .filter(({ change, isBeyondNoise }) => isBeyondNoise && Math.abs(change ?? Infinity) > (maxWorse ?? 0) / 100)
    .map(({ metric, statistic, before, after, change, noise }) => ({ metric, statistic, before, after, change, noise }))
    .sort((a, b) => Number(isOfStep(b)) - Number(isOfStep(a)) || sizeOf(b) - sizeOf(a));
  const spoiled = whySpoiled(summary);
  const noise = changes.find(({ metric, statistic }) => metric === "http_req_duration" && statistic === "med")?.noise;
  if (maxWorse !== null && typeof noise === "number" && noise > maxWorse / 100)
    notes.push(`the runs are so noisy that the median must rise by ${trim(100 * noise)}% to count as worse`);
  if (spoiled !== null) notes.unshift(`this run ${spoiled}, so its figures may not be the target's`);
  const isUnknown = changes.length === 0 || (worse.length > 0 && spoiled !== null);
  return {
    result: maxWorse === null ? "none" : isUnknown ? "incomplete" : worse.length > 0 ? "failed" : "passed",
    runs: usable.map(({ run }) => run),
    worse,
    notes: [...notes, ...notesOnRuns(summary, earlier, usable)],
  };
}

const isOfStep = ({ metric }: Regression): boolean => metric.includes("{");
const sizeOf = ({ change }: Regression): number => Math.abs(change ?? Number.MAX_VALUE);

function changesAgainst(summary: Summary, baselines: readonly Summary[]) {
  const earlier = baselines.map(figuresByKey);
  const pairs = [...figuresByKey(summary)]
    .map(([key, now]) => ({ key, now, before: earlier.flatMap((figures) => figures.get(key) ?? []) }))
    // Skip figures that are 0, such as a step without failures. Counting them would widen the other intervals.
    .filter(({ now, before }) => before.length > 0 && now.value > 0);
  const tail = FALSE_ALARMS / Math.max(1, pairs.length);
  const quantiles = new Map<number, number>();
  const quantile = (degrees: number): number =>
    quantiles.getOrInsertComputed(degrees, () => studentQuantile(tail, degrees));
  // If there are too few baseline runs to measure their spread, estimate the noise by comparing runs second by second.
  const paired = baselines.length < MIN_RUNS_FOR_SPREAD ? baselines.flatMap((one) => compare(one, summary)) : [];
  const ofChance = new Set(paired.filter(({ isChance }) => isChance).map((one) => `${one.metric} ${one.statistic}`));
  const changes = pairs.map(({ key, now, before }) => {
    const change = changeOf(now, before, quantile);
    return { ...change, isBeyondNoise: change.isBeyondNoise && !ofChance.has(key) };
  });
  const keys = new Set(pairs.map(({ key }) => key));
  const left = Object.keys(summary.steps).filter((name) => !keys.has(`http_req_duration{name:${name}} med`));
  const note = `the times of ${counted(left.length, "step")}, such as ${left[0]}, are new or too few to compare`;
  return { changes, notes: baselines.length > 0 && left.length > 0 ? [note] : [] };
}

function changeOf(now: Figure, earlier: readonly Figure[], quantile: (degrees: number) => number) {
  const { metric, statistic, value: after } = now;
  const levels = earlier.map(({ level }) => level);
  const [count, centre] = [levels.length, mean(levels)];
  const isShare = metric.startsWith("http_req_failed");
  // For durations, ignore this run's standard error. Otherwise a step that became erratic would widen its own margin.
  const error = Math.max(mean(earlier.map(({ error }) => error)), isShare ? now.error : 0);
  const spread = count < 2 ? 0 : Math.sqrt(varianceOf(levels));
  const ofSpread = spread * quantile(Math.max(count, ENOUGH_RUNS) - 1);
  const width = Math.max(ofSpread, error * quantile(NORMAL_DEGREES)) * Math.sqrt(1 + 1 / count);
  const margin = isShare ? width : Math.max(width, Math.log1p(MIN_NOISE));
  const before = mean(earlier.map(({ value }) => value));
  const change = before === 0 ? null : after / before - 1;
  const noise = isShare ? null : Math.expm1(margin);
  return { metric, statistic, before, after, change, noise, isBeyondNoise: now.level - centre > margin };
}

function notesOnRuns(summary: Summary, earlier: readonly Summary[], usable: readonly Summary[]): string[] {
  const notes = earlier.flatMap((one) => {
    const why = whyUnlike(one, summary);
    if (why !== null) return [`run ${one.run} was left out, because it ${why}`];
    if (one.plan !== summary.plan) return [`run ${one.run} is of another test, ${one.plan}`];
    const isElsewhere = one.targets?.length && !one.targets.some((target) => summary.targets?.includes(target) ?? true);
    return isElsewhere ? [`run ${one.run} had another target, ${one.targets![0]}`] : [];
  });
  if (usable.length === 0) return ["there is no earlier run to compare with", ...notes];
  if (usable.length >= ENOUGH_RUNS) return notes;
  return [...notes, `it takes ${ENOUGH_RUNS} baselines to know how much runs differ by chance`];
}

/**
 * Judges a run against the last comparable runs of `history` (oldest first) that passed. The history does not record
 * that a run failed against its own baseline, which only the CLI knew, so the earlier runs are judged again here.
 */
export function judgeByLast(summary: Summary, history: readonly Summary[], maxWorse: number | null): Baseline {
  const passed = history.filter((one) => verdictOf(one).word === "PASSED");
  const alike = passed.filter((one) => whyUnlike(one, summary) === null);
  // If the history may be truncated, accept its oldest runs without judging, because their baselines are missing.
  const chosen = alike.splice(0, history.length < SEARCHED_RUNS ? 0 : LAST_RUNS);
  for (const one of alike)
    if (one.baseline !== undefined || judge(one, chosen.slice(-LAST_RUNS), maxWorse).result !== "failed")
      chosen.push(one);
  const runs = chosen.slice(-LAST_RUNS);
  const skipped = passed.slice(-LAST_RUNS).filter((one) => whyUnlike(one, summary) !== null);
  const baseline = judge(summary, [...skipped, ...runs], maxWorse);
  return runs.length === 0 ? { ...baseline, result: "none" } : baseline;
}
