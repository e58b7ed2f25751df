// Scales a script's scenarios down to a k6 execution segment, so that all segments together make up the whole test.

import { sum } from "../../../../core/aggregation/sums.ts";
import { readDuration } from "../../../../plan/syntax/units.ts";
import { type Entries, OptionError } from "./values.ts";

/** Limits the common denominator of the segments' fractions, because `sharesOf` takes time proportional to it. */
const MAX_PLACES = 1_000_000;

const COUNTS = ["vus", "startVUs", "preAllocatedVUs", "maxVUs"];

type Fraction = readonly [numerator: number, denominator: number];

/** `lengths` are the relative sizes of all segments as integers, and `own` is the index of our segment. */
interface Sequence {
  readonly lengths: readonly number[];
  readonly own: number;
}

/** Scales the plan's scenarios to the segment, and drops any that get no VU. @throws OptionError */
export function inSegment(scenarios: Readonly<Record<string, Entries>>, options: Readonly<Entries>): Entries {
  const { executionSegment, executionSegmentSequence } = options as Record<string, string | undefined>;
  if (!executionSegment) return scenarios;
  const sequence = sequenceOf(executionSegment, executionSegmentSequence);
  const kept = Object.entries(scenarios)
    .map(([name, scenario]) => [name, scaled(scenario, sequence)] as const)
    .filter(([, scenario]) => hasVus(scenario));
  if (kept.length > 0) return Object.fromEntries(kept);
  throw new OptionError(["executionSegment"], `${executionSegment} gets no VU; use more VUs or fewer segments`);
}

function hasVus({ executor, stages = [], ...scenario }: Entries): boolean {
  const targets = executor === "ramping-vus" ? (stages as Entries[]).map(({ target }) => target) : [];
  const counts = [...COUNTS.map((name) => scenario[name]), ...targets].filter((count) => count !== undefined);
  return counts.length === 0 || counts.some((count) => count !== 0);
}

function scaled(scenario: Entries, sequence: Sequence): Entries {
  const share = (count: unknown): unknown =>
    typeof count === "number" ? sharesOf(count, sequence)[sequence.own] : count;
  const result = { ...scenario, ...Object.fromEntries(COUNTS.map((name) => [name, share(scenario[name])])) };
  const { executor, stages, vus, iterations, timeUnit = "1s" } = scenario;
  if (executor === "ramping-vus" && Array.isArray(stages)) {
    const ramp = stages.map((stage: Entries) => ({ ...stage, target: share(stage.target) }));
    return { ...result, startVUs: share(scenario.startVUs ?? 1), stages: ramp };
  }
  // The iterations go to the segments in proportion to their VUs.
  if (executor === "shared-iterations" && Number(vus) > 0) {
    const byVus = { ...sequence, lengths: sharesOf(Number(vus), sequence) };
    return { ...result, iterations: sharesOf(Number(iterations), byVus)[sequence.own] };
  }
  const unit = readDuration(timeUnit);
  if (!String(executor).endsWith("arrival-rate") || !unit.ok) return result;
  // Multiply rates by our segment's length and `timeUnit` by the total length, so that the rates stay integers.
  const divisor = sequence.lengths.reduce(greatestDivisor);
  const times = (rate: unknown): unknown =>
    typeof rate === "number" ? (rate * sequence.lengths[sequence.own]!) / divisor : rate;
  return {
    ...result,
    rate: times(scenario.rate),
    startRate: times(scenario.startRate),
    stages: Array.isArray(stages)
      ? stages.map((stage: Entries) => ({ ...stage, target: times(stage.target) }))
      : stages,
    timeUnit: `${(unit.value * sum(sequence.lengths)) / divisor}ms`,
  };
}

/** Divides `count` items among the segments as k6 does. Each goes to the longest segment not yet over its quota. */
function sharesOf(count: number, { lengths }: Sequence): number[] {
  const places = sum(lengths);
  const order = lengths.map((_, i) => i).sort((a, b) => lengths[b]! - lengths[a]!);
  const dealt = lengths.map(() => 0);
  for (let place = 0; place < count % places; place++)
    dealt[order.find((i) => lengths[i]! > 0 && place * lengths[i]! >= dealt[i]! * places)!]!++;
  return dealt.map((rest, i) => rest + Math.floor(count / places) * lengths[i]!);
}

function sequenceOf(segment: string, sequence: string | undefined): Sequence {
  const ends = (segment.includes(":") ? segment : `0:${segment}`).split(":").map((end) => fractionOf(end, ""));
  const marks = sequence ? sequence.split(",").map((mark) => fractionOf(mark, "Sequence")) : ends;
  const places = [...ends, ...marks].reduce((all, [, denominator]) => {
    const multiple = (all / greatestDivisor(all, denominator)) * denominator;
    if (multiple <= MAX_PLACES) return multiple;
    throw new OptionError(["executionSegment"], `needs fractions with a common denominator of at most ${MAX_PLACES}`);
  }, 1);
  const placeOf = ([numerator, denominator]: Fraction): number => (numerator * places) / denominator;
  const [from = 0, to = 0] = ends.map(placeOf);
  if (ends.length !== 2 || from >= to)
    throw new OptionError(["executionSegment"], `must be FROM:TO with FROM below TO, but is ${segment}`);
  const bounds = marks.map(placeOf);
  if (bounds[0] !== 0) bounds.unshift(0);
  if (bounds.at(-1) !== places) bounds.push(places);
  const lengths = bounds.slice(1).map((bound, i) => bound - bounds[i]!);
  const own = bounds.indexOf(from);
  if (lengths.every((length) => length > 0) && own >= 0 && bounds[own + 1] === to) return { lengths, own };
  throw new OptionError(["executionSegmentSequence"], `must rise, and have the segment ${segment} as one of its steps`);
}

/** Reads `1/3`, `0.25` or `25%`. */
function fractionOf(text: string, suffix: string): Fraction {
  const [, whole = "", decimals = "", percent, divisor = "1"] =
    /^(?=\.?\d)(\d{0,9})(?:\.(\d{1,6}))?(?:(%)|\/(\d{1,9}))?$/.exec(text.trim()) ?? [];
  const numerator = whole + decimals === "" ? Number.NaN : Number(whole + decimals);
  const denominator = 10 ** decimals.length * (percent === undefined ? Number(divisor) : 100);
  if (!(numerator <= denominator && denominator > 0))
    throw new OptionError(
      [`executionSegment${suffix}`],
      `must have fractions from 0 to 1, such as 1/3, but has ${text}`,
    );
  const common = greatestDivisor(numerator, denominator);
  return [numerator / common, denominator / common];
}

function greatestDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestDivisor(b, a % b);
}
