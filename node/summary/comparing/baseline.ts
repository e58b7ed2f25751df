// Gives a run its verdict against earlier runs, its baselines, and says how far that verdict can be trusted.

import type { Baseline, Change, Regression, Summary } from "../../core/summary-type.ts";
import { changeText, isJudged, isOfPart, selectChanges, sizeOf, sizeText } from "../change-view.ts";
import { duration, firstNames } from "../format.ts";
import { testName } from "../run-name.ts";
import { endpointsOf } from "../selection.ts";
import { exceedsOwnDelay, whyBusier } from "./busy-machine.ts";
import { type Compared, compareWith, DOUBLING, type Earlier, ENOUGH_RUNS, regressionOf } from "./comparison.ts";
import { movedSeries, sourcesOf } from "./moved.ts";
import { LAST_RUNS, medianOf } from "./noise.ts";
import { INFLATED, inflationsOf, isInflated, whySpoiled, whyUnlike } from "./run-figures.ts";

/** Noise does not excuse a change of twice the limit, if that is also this much above the limit. */
const MIN_UNEXCUSED = 0.15;
/** A comparison is stored with its run, so it lists at most this many figures of each kind. */
const MAX_FIGURES = 100;
const MAX_CHANGES = 250;
/** A failure is narrow unless a time has doubled or a rate has halved, which runs on shared machines seldom do by chance. */
const MAX_NARROW_RISE = DOUBLING;

const MEDIAN = "http_req_duration med";

const driftNote = (drift: Regression): string =>
  `over several runs that each passed, ${changeText(drift)}; \`loadswarm compare\` with those runs shows when`;

/** Compares a run with the comparable runs in `named`. `maxWorse` is in percent, and if null the run cannot fail. */
export function judge(summary: Summary, named: readonly Summary[], maxWorse: number | null): Baseline {
  const baselines = named.filter((one) => whyUnlike(one, summary) === null);
  return judgeBy(summary, { baselines, ofNoise: [baselines] }, maxWorse, notesOnNamed(summary, named));
}

/**
 * Compares a run with the comparable runs that came before it. An accepted run begins a new level. A narrow failure never
 * sets the level, but shows the noise. Until a later run passes, it may be a regression, so its distance from the
 * baselines does not count yet.
 */
export function judgeAfter(summary: Summary, history: readonly Summary[], maxWorse: number | null): Baseline {
  const isBaseline = ({ accepted, baseline }: Summary): boolean => accepted ?? !baseline?.narrow;
  const acceptedAt = history.findLastIndex(({ accepted }) => accepted);
  const from = Math.max(0, acceptedAt);
  const to = history.findLastIndex(isBaseline) + 1;
  const ofNoise = [history.slice(0, from), history.slice(from, to), history.slice(to)];
  return judgeBy(summary, { baselines: history.slice(from).filter(isBaseline), ofNoise, isHistory: true }, maxWorse);
}

export function judgeBy(summary: Summary, earlier: Earlier, maxWorse: number | null, onRuns: string[] = []): Baseline {
  const { baselines, ofNoise, isHistory } = earlier;
  const runs = isHistory ? baselines.slice(-LAST_RUNS) : baselines;
  const limit = (maxWorse ?? 0) / 100;
  const { changes, judged: all } = compareWith(summary, earlier);
  const judged = all.filter(({ now }) => now.value > 0);
  const worse = judged.filter(({ change }) => change.isWorse && !change.isChance && sizeOf(change) > limit);
  const suspects = worse.length > 0 ? worse : judged.filter((one) => isUnexcused(one, limit));
  const median = changes.find(({ metric, statistic }) => `${metric} ${statistic}` === MEDIAN);
  const suspected = suspects.length > 0 ? suspects.map(({ change }) => change) : doubledUnjudged(median, limit);
  const looksWorse = suspected.length > 0;
  const spoiled = whyUntrusted(summary, suspected);
  const busy = whyBusier(summary, runs, suspected, changes);
  // A few calm nights must not leave every usual night without a verdict.
  const asBusy = baselines.filter((one) => whyBusier(summary, [one], suspected, changes) === null);
  if (busy !== null && asBusy.length > 0) {
    const again = judgeBy(summary, { ...earlier, baselines: asBusy, ofNoise: [asBusy] }, maxWorse, onRuns);
    if (again.result === "passed")
      return {
        ...again,
        notes: [
          ...again.notes,
          "the machine was busy, so this run was compared only with runs on an equally busy machine",
        ],
      };
  }
  const isTrusted = spoiled === null && busy === null;
  const ofWorse = worse.length > 0 && isTrusted ? "failed" : "incomplete";
  const result = judged.length === 0 ? "incomplete" : looksWorse ? ofWorse : "passed";
  const areFew = ofNoise.flat().length < ENOUGH_RUNS;
  const isSmall = suspects.length > 0 && suspects.every(({ now, rise }) => !now.isShare && rise < MAX_NARROW_RISE);
  const isNarrow = maxWorse !== null && looksWorse && isTrusted && areFew && isSmall;
  const levels = isHistory ? driftOf(judged, baselines, limit) : {};
  const observedIn = (run: Summary) => ({ ...withLoad(run), ...sourcesOf(run) });
  const moved = looksWorse ? movedSeries(runs.map(observedIn), observedIn(summary)) : [];

  const notes: string[] = [];
  if (busy !== null)
    notes.push(
      `the machine was busier than before, which slows a target on it: ${busy}; repeat the run when the machine is idle`,
    );
  else if (spoiled !== null)
    notes.push(`this run ${spoiled}, so its figures may not be the target's; correct that, and repeat the run`);
  if (runs.length === 0)
    notes.push("there is no earlier run to compare with; run the same test again to get a comparison");
  else if (judged.length === 0)
    notes.push(
      "the runs share no metric with enough samples; make them longer, and keep the names of their requests the same",
    );
  const [doubt] = worse.length > 0 ? [] : listed(suspected);
  if (maxWorse !== null && doubt !== undefined) notes.push(noteOnDoubt(doubt));
  if (maxWorse !== null && isHistory && !looksWorse) notes.push(...notesOnReturn(judged, limit));
  if (maxWorse !== null && !looksWorse) notes.push(...notesOnInflation(runs, judged, limit));
  if (levels.drift !== undefined) notes.push(driftNote(levels.drift[0]!));
  if (runs.length > 0) notes.push(...notesOnWarmUp(summary, runs));
  notes.push(...onRuns.slice(0, MAX_FIGURES));
  const noise = maxWorse !== null && doubt === undefined ? (median?.noise ?? 0) : 0;
  if (runs.length > 0) notes.push(...notesOnReach(summary, changes, noise > limit ? noise : null, areFew));
  return {
    result: maxWorse === null ? "none" : result,
    runs: runs.map(({ run }) => run),
    worse: listed(worse.map(({ change }) => change)),
    notes,
    ...(changes.length > 0 && { changes: [...selectChanges(changes, MAX_CHANGES).shown] }),
    ...(moved.length > 0 && { moved }),
    ...(busy !== null && { busyMachine: true }),
    ...(isNarrow && { narrow: true }),
    ...(!looksWorse && median !== undefined && (median.noise ?? Infinity) >= 1 && { blind: true }),
    ...levels,
  };
}

/** Too few samples give no verdict on a median, but they must not let one pass that has doubled. */
function doubledUnjudged(median: Change | undefined, limit: number): Change[] {
  return median?.isChance === null && (median.change ?? 0) >= Math.max(1, 2 * limit) ? [median] : [];
}

/** The generator's strain counts against a run only if it is large enough to have caused what is `suspected`. */
function whyUntrusted(summary: Summary, suspected: readonly Change[]): string | null {
  if (exceedsOwnDelay(summary, suspected)) return whySpoiled({ ...summary, generator: { verdict: "ok" } });
  return whySpoiled(summary) ?? (suspected.length > 0 && isInflated(summary) ? INFLATED : null);
}

/** A baseline that the generator has inflated a little is used, but a slowdown of that size would pass. */
function notesOnInflation(runs: readonly Summary[], judged: readonly Compared[], limit: number): string[] {
  const hiding = runs.flatMap((one) =>
    inflationsOf(one)
      .filter(
        ({ statistic, addedMs, ms }) =>
          addedMs > limit * ms && judged.some(({ key }) => key === `http_req_duration ${statistic}`),
      )
      .map(
        ({ statistic, addedMs }) =>
          `the generator may have added ${duration(Math.round(addedMs))} to the ${statistic} of run ${one.run}, so a slowdown of that size may pass`,
      ),
  );
  return hiding.slice(0, 1);
}

export function notesOnWarmUp(summary: Summary, runs: readonly Summary[]): string[] {
  const textOf = ({ warmUp }: Summary): string =>
    warmUp ? `a warm-up of ${duration(1000 * warmUp.seconds)}` : "no warm-up";
  const other = runs.findLast(({ warmUp }) => warmUp?.seconds !== summary.warmUp?.seconds);
  if (other === undefined) return [];
  return [
    `this run had ${textOf(summary)} and run ${other.run} ${textOf(other)}, so they measured different parts of the test; use the same --warm-up`,
  ];
}

const withLoad = (summary: Summary) => ({ ...summary, requestsPerSecond: summary.requests.rate });

/** Puts steps and other parts first, because they say where a change comes from. */
function listed(changes: readonly Regression[]): Regression[] {
  return changes
    .map(({ metric, statistic, before, after, change, noise }) => ({ metric, statistic, before, after, change, noise }))
    .sort((a, b) => Number(isOfPart(b)) - Number(isOfPart(a)) || sizeOf(b) - sizeOf(a))
    .slice(0, MAX_FIGURES);
}

function isUnexcused({ key, now, change, rise, ofSampling }: Compared, limit: number): boolean {
  // A small step's percentiles often differ widely for lack of samples, which says nothing about the gate.
  if (now.isShare || rise <= (key === MEDIAN ? 0 : ofSampling)) return false;
  return sizeOf(change) > Math.max(2 * limit, limit + MIN_UNEXCUSED);
}

/** Finds the best median that five runs in a row have had, and how far the last five have moved from it beyond noise. */
function driftOf(
  judged: readonly Compared[],
  baselines: readonly Summary[],
  limit: number,
): Pick<Baseline, "best" | "drift"> {
  // Each comparison passes the best levels on to the next, so that a drift shows although old runs are removed.
  const last = baselines.findLast(({ accepted, baseline }) => !accepted && baseline?.best);
  const bests: [string, number][] = [];
  const drift: Regression[] = [];
  for (const { key, now, before, margin } of judged) {
    const medians = before.slice(LAST_RUNS - 1).map((_, i) => medianOf(before.slice(i, i + LAST_RUNS)).value);
    // A rate that a release before 0.10 has stored may be per second of a shorter time.
    const isComparable = now.statistic !== "rate" || last?.countedSeconds !== undefined;
    const known = medians.concat((isComparable ? last?.baseline?.best?.[key] : undefined) ?? []);
    if (now.isShare || known.length === 0) continue;
    const best = now.isHigherBetter ? Math.max(...known) : Math.min(...known);
    bests.push([key, best]);
    const { value } = medianOf([...before.slice(1 - LAST_RUNS), now]);
    const rise = Math.log(now.isHigherBetter ? best / value : value / best);
    const change = regressionOf({ ...now, value }, best, margin);
    if (medians.length > 0 && rise > margin && sizeOf(change) > limit) drift.push(change);
  }
  return {
    ...(drift.length > 0 && { drift: listed(drift) }),
    ...(bests.length > 0 && { best: Object.fromEntries(bests.slice(0, MAX_FIGURES)) }),
  };
}

function noteOnDoubt(doubt: Regression): string {
  if (doubt.noise === null)
    return `${changeText(doubt)}, but the runs have too few requests to be sure; make them longer`;
  return `${changeText(doubt)}, but the runs are so noisy that a change of up to ${sizeText(doubt.noise)} may be chance; repeat the run, if possible on a quieter machine`;
}

/** A return to the old level looks the same after an outlier and after an improvement, so it can only be reported. */
function notesOnReturn(judged: readonly Compared[], limit: number): string[] {
  const returns = judged.flatMap(({ now, before, rise, margin }) => {
    const last = before.at(-1)!;
    const oldLevel = now.level - Math.max(0, rise);
    return !now.isShare && oldLevel - last.level > margin ? [regressionOf(now, last.value, margin)] : [];
  });
  const [lost] = listed(returns.filter((one) => sizeOf(one) > limit));
  if (lost === undefined) return [];
  return [
    `since the last run, ${changeText(lost)}; this passes, because older runs were just as slow; if you expected the last run's improvement to stay, check what has changed since`,
  ];
}

/** Says in one note what the comparison cannot see. `noise` is that of the median, if it is above the limit. */
function notesOnReach(summary: Summary, changes: readonly Change[], noise: number | null, areFew: boolean): string[] {
  const compared = new Set(changes.filter(isJudged).map(({ metric }) => metric));
  const left = Object.keys(endpointsOf(summary)).filter((name) => !compared.has(`http_req_duration{name:${name}}`));
  const limits = [
    ...(areFew ? [`it takes ${ENOUGH_RUNS} baselines to know the noise`] : []),
    ...(noise === null ? [] : [`the median must rise by ${sizeText(noise)} to count as worse`]),
    ...(left.length === 0 ? [] : [`too few requests to judge ${firstNames(left, 1)}`]),
  ];
  return limits.length === 0 ? [] : [limits.join("; ")];
}

function notesOnNamed(summary: Summary, named: readonly Summary[]): string[] {
  return named.flatMap((one) => {
    const why = whyUnlike(one, summary);
    if (why !== null) return [`run ${one.run} was left out, because it ${why}`];
    if (testName(one) !== testName(summary))
      return [`run ${one.run} is of another test, ${testName(one)}; check that it is the baseline that you meant`];
    const isElsewhere = one.targets?.length && !one.targets.some((target) => summary.targets?.includes(target) ?? true);
    return isElsewhere
      ? [`run ${one.run} had another target, ${one.targets![0]}; check that it is the baseline that you meant`]
      : [];
  });
}
