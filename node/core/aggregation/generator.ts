// Judges whether a run's figures can be trusted: whether the generator sent its load on time, and how much of its own
// delay the durations may include. How busy it was does not matter if both are right.

import {
  type GeneratorVerdict,
  isTooMuch,
  MAX_PACING_ERROR_MS,
  MIN_STARTS,
  worstVerdict,
} from "../../metrics/self-diagnosis.ts";
import {
  ADDED_DELAY,
  ADDED_TO_ANY,
  ADDED_TO_ARRIVAL,
  ADDED_TO_SETUP,
  COST,
  type CostPart,
  MEMORY,
  PAUSE,
  PAUSE_SAMPLE_MS,
  QUEUED,
  READ_DELAY,
  STARVED,
} from "../../metrics/series/series.ts";
import { trendQuantile } from "../../metrics/series/trend.ts";
import { EMPTY_SKETCH, quantile, sketchCount, type SketchData } from "../../metrics/sketch.ts";
import { unmetOf } from "../../metrics/unmet-rate.ts";
import type { AddedDelay, IterationCounts, Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { round } from "./metrics.ts";
import { countOf, type Quantile, type Readings, sketchOf } from "./readings.ts";
import { mergeAll } from "./sums.ts";

type Generator = Summary["generator"];

/** The fraction of due iterations (0.1 %) that the generator itself may drop before its verdict is `bottleneck`. */
const BOTTLENECK_DROPPED = 0.001;
/** If agents were a bottleneck for more than this fraction of their time, the whole run gets that verdict. */
const MAX_BOTTLENECK_FRACTION = 0.05;

/**
 * Timings are inflated if what the generator may have added at one of these percentiles reaches both `minMs` and
 * `minFraction` of the duration there. The estimate is an upper bound, so lower values would warn of harmless delays.
 */
const INFLATED = [
  { q: 0.95, minMs: 5, minFraction: 0.1 },
  { q: 0.99, minMs: 15, minFraction: 0.25 },
];
/** Model servers are compared by small differences in the time to the first token, so less counts as too much there. */
const INFLATED_FIRST_TOKEN = [
  { q: 0.5, minMs: 2, minFraction: 0.005 },
  { q: 0.99, minMs: 10, minFraction: 0.02 },
];
/** One short stall of the machine delays the few requests that are in flight, which is not worth a warning. */
const MIN_DELAYED_REQUESTS = 10;

/** Pauses are reported if this fraction of the moments would have waited `MIN_PAUSE_MS`, and at least `MIN_PAUSED_MS` in all. */
const MIN_PAUSED_FRACTION = 0.1;
const MIN_PAUSE_MS = 10;
const MIN_PAUSED_MS = 500;
/** A fraction is read from the sketch at the middle of each percent. */
const PERCENTS = Array.from({ length: 100 }, (_, i) => i + 0.5);

/** Agents read their series one after another, so the counts of a running test differ a little. */
const MIN_KERNEL_FRACTION = 0.99;

/** `intervals` are those of the run's own duration. */
export function generatorOf(
  merged: Merged,
  iterations: IterationCounts,
  intervals: Merged["intervals"],
  elapsedMs: number,
): Generator {
  const timings = timingsOf(merged.readings);
  const pauses = pausesOf(merged.readings);
  const bottlenecked = intervals.reduce((all, { bottleneck }) => all + bottleneck, 0);
  const judged = intervals.reduce((all, interval) => all + interval.judged, 0);
  const verdict = worstVerdict([
    verdictOfLoad(merged, iterations),
    bottlenecked > MAX_BOTTLENECK_FRACTION * judged ? "bottleneck" : "ok",
    timings.readDelay === undefined && pauses.pauses === undefined ? "ok" : "strained",
  ]);
  const unmet = unmetOf(merged.scenarios.map(({ totals }) => totals));
  return {
    verdict,
    unmet: elapsedMs === 0 ? 0 : round((1000 * unmet) / elapsedMs),
    ...timings,
    ...pauses,
    ...starvedOf(merged.readings),
    ...costOf(merged.readings),
  };
}

function costOf(readings: Readings): Pick<Generator, "cpuMsPerIteration" | "memoryMb" | "cores"> {
  const total = (part: CostPart): number => {
    const reading = readings.read(COST + part);
    return reading?.type === "counter" ? Math.max(0, reading.sum) : 0;
  };
  const memory = readings.read(MEMORY);
  if (memory?.type !== "gauge" || total("elapsedMs") === 0) return {};
  const cores = (part: CostPart): number => round(total(part) / total("elapsedMs"));
  return {
    ...(total("iterations") > 0 && { cpuMsPerIteration: round(total("loadMs") / total("iterations")) }),
    memoryMb: Math.max(0, Math.round(memory.max / 1e6)),
    cores: { load: cores("loadMs"), base: cores("baseMs"), available: cores("availableMs") },
  };
}

function verdictOfLoad(merged: Merged, iterations: IterationCounts): GeneratorVerdict {
  const own = (iterations.dropped["late"] ?? 0) + (iterations.dropped["no_connection"] ?? 0);
  if (isTooMuch(own, iterations.scheduled, BOTTLENECK_DROPPED)) return "bottleneck";
  // Running out of ports or file descriptors is a limit of the generator's machine, not of the target.
  const exhausted = merged.errors.get("generator") ?? 0;
  if (exhausted > BOTTLENECK_DROPPED * countOf(merged.readings.requests.all, "count")) return "bottleneck";
  const pacing = mergeAll(merged.scenarios, ({ measured }) => measured.pacing);
  return sketchCount(pacing) >= MIN_STARTS && quantile(pacing, 0.99) > MAX_PACING_ERROR_MS ? "strained" : "ok";
}

function timingsOf(readings: Readings): Pick<Generator, "timing" | "addedDelay" | "readDelay"> {
  const durations = sketchOf(readings.requests.all, "duration");
  const ofDurations = trendOf(readings, ADDED_DELAY);
  const ofArrivals = trendOf(readings, ADDED_TO_ARRIVAL);
  const ofSetups = trendOf(readings, ADDED_TO_SETUP);
  const timed = sketchCount(durations);
  // A stream that is still open when its iteration is interrupted has events, but no duration.
  const total = Math.max(timed, sketchCount(ofArrivals));
  if (total === 0) return {};
  const byKernel = sketchCount(trendOf(readings, READ_DELAY));
  const timing: Generator["timing"] =
    byKernel === 0 ? "read" : byKernel >= MIN_KERNEL_FRACTION * timed ? "kernel" : "mixed";
  const addedDelay = {
    // Locust and JMeter do not record `ADDED_TO_ANY`.
    ...addedBy([ofDurations, ofArrivals, trendOf(readings, ADDED_TO_ANY)], total),
    ...(sketchCount(ofSetups) > 0 && { connecting: addedBy([ofSetups], total) }),
  };
  const result = { ...(timed > 0 && { timing }), addedDelay } as const;
  if (inflates(ofDurations, durations, total)) return { ...result, readDelay: delayOf(ofDurations) };
  // Only first bytes and events may be late now, so their delay is compared with the wait for the first byte.
  const firstTokens = trendOf(readings, "llm_time_to_first_token");
  const inflatesTokens =
    sketchCount(firstTokens) > 0 && inflates(ofArrivals, firstTokens, total, INFLATED_FIRST_TOKEN, trendQuantile);
  if (!inflatesTokens && !inflates(ofArrivals, sketchOf(readings.requests.all, "waiting"), total)) return result;
  return { ...result, readDelay: { ...delayOf(ofArrivals), sparesDurations: true } };
}

/** Returns a quantile over all `total` requests. The trend leaves out those to which nothing was added. */
function addedAt(added: SketchData, total: number, q: number): number {
  const requests = sketchCount(added);
  return requests <= (1 - q) * total ? 0 : round(trendQuantile(added, 1 - ((1 - q) * total) / requests));
}

/** Returns the largest figures of the trends, so that they bound each kind of time. */
function addedBy(trends: readonly SketchData[], total: number): AddedDelay {
  const at = (q: number): number => Math.max(...trends.map((added) => addedAt(added, total, q)));
  return { requests: Math.max(...trends.map(sketchCount)), "p(95)": at(0.95), "p(99)": at(0.99), max: at(1) };
}

function inflates(
  added: SketchData,
  times: SketchData,
  total: number,
  limits = INFLATED,
  quantileOf: Quantile = quantile,
): boolean {
  const requests = sketchCount(added);
  if (requests < MIN_DELAYED_REQUESTS) return false;
  // In a small run a percentile rests on very few requests, so the ten largest delays must all reach the limit too.
  const tenthLargestMs = trendQuantile(added, 1 - (MIN_DELAYED_REQUESTS - 0.5) / requests);
  const timeAt = (q: number): number => (sketchCount(times) === 0 ? 0 : quantileOf(times, q));
  return limits.some(
    ({ q, minMs, minFraction }) =>
      Math.min(tenthLargestMs, addedAt(added, total, q)) >= Math.max(minMs, minFraction * timeAt(q)),
  );
}

function delayOf(added: SketchData): NonNullable<Generator["readDelay"]> {
  return { requests: sketchCount(added), med: round(trendQuantile(added, 0.5)), max: round(trendQuantile(added, 1)) };
}

function pausesOf(readings: Readings): Pick<Generator, "pauses"> {
  const waits = trendOf(readings, PAUSE);
  const count = sketchCount(waits);
  if (count === 0) return {};
  const fractionOver = (ms: number): number =>
    PERCENTS.filter((percent) => trendQuantile(waits, percent / 100) >= ms).length / PERCENTS.length;
  const long = fractionOver(MIN_PAUSE_MS);
  if (long < MIN_PAUSED_FRACTION || long * count * PAUSE_SAMPLE_MS < MIN_PAUSED_MS) return {};
  const pauses = { fraction: fractionOver(1), avgWaitMs: round(waits.sum / count), maxMs: waits.max };
  const queued = readings.read(QUEUED);
  return { pauses: queued?.type === "counter" ? { ...pauses, queuedSeconds: round(queued.sum / 1000) } : pauses };
}

function starvedOf(readings: Readings): Pick<Generator, "starved"> {
  const starved = readings.read(STARVED);
  const watchedMs = sketchCount(trendOf(readings, PAUSE)) * PAUSE_SAMPLE_MS;
  return starved?.type === "counter" && watchedMs > 0 ? { starved: round(Math.min(1, starved.sum / watchedMs)) } : {};
}

function trendOf(readings: Readings, metric: string): SketchData {
  const reading = readings.read(metric);
  return reading?.type === "trend" ? reading.sketch : EMPTY_SKETCH;
}
