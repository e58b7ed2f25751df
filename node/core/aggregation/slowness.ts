// Finds in the distribution of one endpoint's durations over time when it was slow, and whether it slowed down steadily.

import { CLASSES, medianClassOf, msOf, rowOf, slowFromMs, type Stretch } from "../../metrics/series/answer-times.ts";
import { slotAt, startMsOf } from "../../metrics/series/per-second.ts";
import { type Burst, burstsOf, isUnusual, likelihood, peaksOf, type Tally, without } from "./bursts.ts";
import { isMostlyIn, lengthOf, overlap, slotsOf, type Span, spanOf, sumIn } from "./found-period.ts";
import { sum } from "./sums.ts";

/** A shorter time of slow answers shows in the percentiles, unless it recurs this often with pauses of at most this. */
export const MIN_SLOW_MS = 3000;
const [MIN_SPELLS, MAX_PAUSE_MS] = [3, 30_000];
/** A smaller share of slow answers is the tail of a healthy endpoint. */
const MIN_SHARE = 0.2;
/** A run is cut into up to this many windows, each of at least this many answers. The fastest says what is usual. */
const [WINDOWS, MIN_ANSWERS] = [12, 10];
/** A steady rise has this factor and this size and lasts this long. Its two largest steps make at most this part of it. */
const [MIN_FACTOR, MIN_RISE_MS, MIN_RISING_INTERVALS, MAX_OF_TWO_STEPS] = [2, 50, 10, 0.7];
/** A load that has grown by less than this factor has stayed the same. */
const SAME_LOAD = 1.1;

/** A measure of load, which chance or rounding may have moved by `doubt`. */
export interface Load {
  readonly value: number;
  readonly doubt?: number;
}

/** What else happened in the run. */
export interface Surroundings {
  /** Returns the counts of each slot for a key of `PER_SECOND.answered`. */
  readonly rows: (key: string) => readonly number[];
  /** The results are complete until this time, but for the requests that were in flight then. */
  readonly knownUntilMs: number;
  /** Returns measures of the load on the endpoint and on its server in a time. None of them may grow in a steady rise. */
  loadIn(span: Span): readonly Load[];
  /** The load is known in intervals of this length, so it takes several to show that it has stayed the same. */
  readonly widthMs: number;
}

export interface Slowness extends Span {
  readonly kind: "slow" | "slowing";
  readonly count: number;
  readonly slowMs: number;
  readonly usualMs: number;
  readonly spells?: number;
}

interface Window extends Span {
  readonly counts: readonly number[];
}

export function slownessOf(stretches: readonly Stretch[], around: Surroundings): Slowness[] {
  const windows = windowsOf(stretches, around.knownUntilMs);
  if (windows.length === 0) return [];
  const rises = riseIn(windows, around);
  const usual = windows.reduce((a, b) => (medianClassOf(b.counts) < medianClassOf(a.counts) ? b : a));
  const levelAt = (span: Span): number => meanMs(totalOf(windows.filter((one) => overlap(one, span))));
  const isTheRise = (one: Slowness): boolean =>
    rises.some((rise) => overlap(one, rise)) && one.slowMs < slowFromMs(levelAt(one));
  const median = medianClassOf(usual.counts);
  const usualMs = meanMs(usual.counts.map((count, i) => (msOf(i) < slowFromMs(msOf(median)) ? count : 0)));
  return [...rises, ...slowTimesOf(stretches, usualMs, around).filter((one) => !isTheRise(one))];
}

/** Returns the answers of each slot in the chosen classes. Those of a stretch are spread as all endpoints' were. */
export function perSlot(
  stretches: readonly Stretch[],
  rows: Surroundings["rows"],
  isChosen: (ms: number) => boolean,
): number[] {
  const slots = Array<number>(stretches.at(-1)?.end ?? 0).fill(0);
  const classes = Array.from({ length: CLASSES }, (_, i) => i).filter((i) => isChosen(msOf(i)));
  for (const [key, ofRow] of Map.groupBy(classes, rowOf))
    for (const { first, end, counts } of stretches) {
      const count = ofRow.reduce((all, i) => all + counts[i]!, 0);
      const weights = count === 0 ? [] : rows(key).slice(first, end);
      const factor = count / Math.max(1, sum(weights));
      for (let i = 0; i < weights.length; i++) slots[first + i]! += factor * weights[i]!;
    }
  return slots;
}

export function totalOf(stretches: readonly Pick<Window, "counts">[]): number[] {
  const total = Array<number>(CLASSES).fill(0);
  for (const { counts } of stretches) for (let i = 0; i < CLASSES; i++) total[i]! += counts[i]!;
  return total;
}

/** Returns the geometric mean, which a few very long answers hardly move. */
const meanMs = (counts: readonly number[]): number => msOf(sum(counts.map((count, i) => count * i)) / sum(counts));

function windowsOf(stretches: readonly Stretch[], knownUntilMs: number): Window[] {
  const windows: Window[] = [];
  const minSlots = ((stretches.at(-1)?.first ?? 0) - (stretches[0]?.first ?? 0)) / WINDOWS;
  let open: Stretch[] = [];
  let answers = 0;
  for (const stretch of stretches) {
    open.push(stretch);
    answers += stretch.answers;
    const isLast = stretch === stretches.at(-1);
    if (answers < MIN_ANSWERS || (stretch.end - open[0]!.first < minSlots && !isLast)) continue;
    const untilMs = Math.min(knownUntilMs, startMsOf(stretch.end));
    windows.push({ fromMs: startMsOf(open[0]!.first), untilMs, counts: totalOf(open) });
    open = [];
    answers = 0;
  }
  return windows;
}

const hasRisen = (from: readonly Load[], to: readonly Load[]): boolean =>
  to.some(({ value, doubt = 0 }, i) => value - doubt > SAME_LOAD * from[i]!.value + (from[i]!.doubt ?? 0));

/** More load may take longer on a healthy target, so a rise counts only from the time that had the load of its peak. */
function riseIn(windows: readonly Window[], { loadIn, widthMs }: Surroundings): Slowness[] {
  const all = windows.map(({ counts }) => meanMs(counts));
  const slowMs = Math.max(...all);
  const peak = all.indexOf(slowMs);
  if (slowMs < MIN_FACTOR * Math.min(...all)) return [];
  const loads = windows.slice(0, peak + 1).map(loadIn);
  const earliest = 1 + loads.findLastIndex((own, i) => loads.slice(i).some((later) => hasRisen(own, later)));
  const lowMs = Math.min(...all.slice(earliest, peak + 1));
  const first = all.findLastIndex((ms, i) => i <= peak && ms <= Math.min(1.1 * lowMs, lowMs + 0.05 * (slowMs - lowMs)));
  const usualMs = all[first]!;
  const steps = all.slice(first + 1, peak + 1).map((ms, i) => Math.abs(ms - all[first + i]!));
  const isSteady = sum(steps.sort((a, b) => b - a).slice(0, 2)) <= MAX_OF_TWO_STEPS * (slowMs - usualMs);
  // The period lasts while the durations stay near their peak.
  const after = all.findIndex((ms, i) => i > peak && 2 * ms < slowMs + usualMs);
  const own = windows.slice(first, after < 0 ? undefined : after);
  const span = { fromMs: own[0]!.fromMs, untilMs: own.at(-1)!.untilMs };
  const isLarge = slowMs >= Math.max(MIN_FACTOR * usualMs, usualMs + MIN_RISE_MS);
  const isLong = lengthOf(span) >= MIN_RISING_INTERVALS * widthMs;
  if (!isSteady || !isLarge || !isLong || !differ(windows[first]!.counts, windows[peak]!.counts)) return [];
  return [{ kind: "slowing", ...span, count: sum(totalOf(own)), slowMs, usualMs }];
}

/** Returns true if the mean classes lie six standard errors apart, which the extremes of a few windows do not by chance. */
function differ(a: readonly number[], b: readonly number[]): boolean {
  const meanOf = (counts: readonly number[]): number => 2 * Math.log2(meanMs(counts));
  const errorOf = (counts: readonly number[], mean = meanOf(counts)): number =>
    Math.sqrt(sum(counts.map((count, i) => count * (i - mean) ** 2))) / sum(counts);
  return meanOf(b) - meanOf(a) >= 6 * Math.hypot(errorOf(a), errorOf(b));
}

function slowTimesOf(stretches: readonly Stretch[], usualMs: number, { rows, knownUntilMs }: Surroundings): Slowness[] {
  const isSlow = (ms: number): boolean => ms >= slowFromMs(usualMs);
  const slowIn = (some: readonly Stretch[]): number[] => totalOf(some).map((n, i) => (isSlow(msOf(i)) ? n : 0));
  const ofRun = slowIn(stretches);
  if (sum(ofRun) === 0 || isEven(stretches, ofRun.findIndex(Boolean))) return [];
  const [slow, prompt] = [perSlot(stretches, rows, isSlow), perSlot(stretches, rows, (ms) => !isSlow(ms))];
  // VUs that meet a pause ask nothing more. Their few slow requests would be lost among the prompt ones just before.
  const requests = slow.map((count, slot) => count + Math.min(prompt[slot]!, prompt[slot + 1] ?? Infinity));
  // The latest seconds seem better than they were, because their slow answers have yet to come.
  const unsure = slotAt(knownUntilMs - 2 * meanMs(ofRun));
  const odds = sum(slow) / sum(prompt);
  const known = Math.max(unsure, 1 + slow.findLastIndex((count, slot) => count > odds * prompt[slot]!));
  for (const counts of [slow, prompt, requests]) counts.fill(0, known);
  const bursts = withSpells(burstsOf(slow, requests, { minShare: MIN_SHARE }), recurringIn(slow, prompt, requests));
  const rest = without({ events: sum(slow), requests: sum(slow) + sum(prompt) }, tallyIn(bursts, slow, prompt));
  return spellsOf(bursts).flatMap((spells): Slowness[] => {
    const [span, tally] = [spanOf(spells), tallyIn(spells, slow, prompt)];
    if (!isUnusual(tally, rest)) return [];
    const own = stretches.filter(({ first, end }) =>
      overlap({ fromMs: startMsOf(first), untilMs: startMsOf(end) }, span),
    );
    const size = { count: Math.round(tally.events), slowMs: meanMs(slowIn(own)), usualMs };
    return [{ kind: "slow", ...span, ...size, ...(spells.length > 1 && { spells: spells.length }) }];
  });
}

function tallyIn(some: readonly Span[], slow: readonly number[], prompt: readonly number[]): Tally {
  const events = sum(some.map((span) => sumIn(slow, span)));
  return { events, requests: events + sum(some.map((span) => sumIn(prompt, span))) };
}

/** Returns the groups of spells that together differ from the time between them, although their slots were picked for that. */
function recurringIn(slow: readonly number[], prompt: readonly number[], requests: readonly number[]): Burst[][] {
  return spellsOf(peaksOf(slow, requests, MIN_SHARE)).filter((spells) => {
    const [span, own] = [spanOf(spells), tallyIn(spells, slow, prompt)];
    const picked = { events: spells.flatMap(slotsOf).length, requests: slotsOf(span).length };
    return spells.length > 1 && isUnusual(own, without(tallyIn([span], slow, prompt), own), -likelihood(picked));
  });
}

/** With few requests, the search for bursts misses some spells or joins them. A burst that lasts beyond them is kept. */
function withSpells(bursts: readonly Burst[], groups: readonly Burst[][]): Burst[] {
  let all = [...bursts];
  for (const spells of groups) {
    const span = spanOf(spells);
    const others = all.filter((one) => !isMostlyIn(one, span));
    if (!others.some((one) => overlap(one, span))) all = [...others, ...spells];
  }
  return all.sort((a, b) => a.fromMs - b.fromMs);
}

/** Looking at each second of a long run takes time, and is of no use if all stretches have the same share of slow answers. */
function isEven(stretches: readonly Stretch[], slowFrom: number): boolean {
  if (stretches.every(({ first, end }) => end - first === 1)) return false;
  const slow = stretches.map(({ counts }) => counts.reduce((all, count, i) => (i < slowFrom ? all : all + count), 0));
  const all = stretches.map(({ answers }) => answers);
  const share = sum(slow) / sum(all);
  // Without the constant, one of the many stretches that expect hardly any slow answer would stand out by chance.
  const standsOut = (count: number, i: number): boolean => count > share * all[i]! + 3 * Math.sqrt(share * all[i]!) + 3;
  const prompt = all.map((count, i) => count - slow[i]!);
  return !slow.some(standsOut) && burstsOf(slow, all).length + recurringIn(slow, prompt, all).length === 0;
}

/** Returns each long burst by itself, and the short ones that recur in groups. */
function spellsOf(bursts: readonly Burst[]): Burst[][] {
  const isShort = (one: Burst): boolean => lengthOf(one) < MIN_SLOW_MS;
  const groups: Burst[][] = [];
  for (const [i, one] of bursts.entries()) {
    const before = bursts[i - 1];
    if (before && isShort(before) && isShort(one) && one.fromMs - before.untilMs <= MAX_PAUSE_MS)
      groups.at(-1)!.push(one);
    else groups.push([one]);
  }
  return groups.filter((group) => group.length >= MIN_SPELLS || !isShort(group[0]!));
}
