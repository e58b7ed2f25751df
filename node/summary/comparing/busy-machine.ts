// Decides whether a busy machine may have slowed a target that runs beside the generator. The generator measures how
// long it was kept from running, and such a target has waited for the same cores.

import type { Change, Summary } from "../../core/summary-type.ts";
import { READ_DELAY_METRIC } from "../../plan/syntax/thresholds.ts";
import { isLoopbackHost } from "../../plan/syntax/url.ts";
import { isOfFailures, sizeText } from "../change-view.ts";
import { duration } from "../format.ts";
import { addedMs, MIN_EXPLAINED_FRACTION } from "../judging/own-delay.ts";
import { baseName, trendOf } from "../metrics.ts";

/** The generator's waits differ by less than this factor between runs on an equally busy machine. */
const MIN_WAIT_RATIO = 1.5;
/**
 * A request waits for a core whenever it passes between threads or to a database, which is taken to happen at most this
 * often. A higher value would leave larger regressions without a verdict.
 */
const MAX_WAITS_PER_REQUEST = 20;

/** Pauses stretch the target's work by the time that they take, which counts up to this part of the run. */
const MAX_PAUSED_FRACTION = 0.9;

/** The targets of some tests, such as JMeter's, are unknown. */
function mayShareMachine({ targets }: Summary): boolean {
  return targets?.some((target) => isLoopbackHost(URL.parse(target)?.hostname ?? "")) ?? true;
}

/** Returns the part of the time in which the generator was paused, or 0 if no target can have shared that. */
export function sharedPauses(summary: Summary): number {
  return mayShareMachine(summary) ? (summary.generator.pauses?.fraction ?? 0) : 0;
}

/** Returns the generator's own estimate of what it has added to a time, if that has inflated the run's timings. */
export function ownDelayMs(summary: Summary, { metric, statistic }: Pick<Change, "metric" | "statistic">): number {
  // The percentiles are those of all requests, and one step may have had most of the delays.
  return addedMs(summary, metric === "http_req_duration" ? statistic : "max");
}

/** Returns true if the pauses of a run, and `otherMs` of other waits, are enough to have caused a change. */
function isWithinPauses(summary: Summary, change: Change, otherMs = 0): boolean {
  const { statistic, before, after } = change;
  const paused = sharedPauses(summary);
  // Pauses can have failed only the requests that they met.
  if (isOfFailures(change)) return after - before < paused;
  const running = 1 - Math.min(MAX_PAUSED_FRACTION, paused);
  // VUs also wait for the generator, which doubles the effect on a throughput.
  if (after < before) return after >= before * running ** 2;
  const { avgWaitMs = 0, maxMs = 0 } = (paused > 0 && summary.generator.pauses) || {};
  const waitedMs = avgWaitMs + (statistic === "med" ? 0 : maxMs) + otherMs;
  const stretchedMs = before / running - before;
  // A pause cannot have stretched the target's work by more than it lasted, whereas the waits are only estimated.
  const maxRiseMs = stretchedMs + MAX_WAITS_PER_REQUEST * waitedMs;
  return after - before <= Math.min(maxRiseMs, (stretchedMs + waitedMs) / MIN_EXPLAINED_FRACTION);
}

/** A busy machine slows every endpoint, so it cannot have slowed one by far more than the typical other. */
function standsOut(one: Change, all: readonly Change[]): boolean {
  const isOfEndpoint = ({ metric }: Change): boolean => metric.startsWith("http_req_duration{name:");
  if (!isOfEndpoint(one)) return false;
  const risesMs = all
    .filter((other) => isOfEndpoint(other) && other.statistic === one.statistic && other.metric !== one.metric)
    .filter(({ isChance }) => isChance !== null)
    .map(({ before, after, change }) => Math.max(after - before, one.before * (change ?? 0)))
    .sort((a, b) => a - b);
  const typicalMs = risesMs[Math.floor(risesMs.length / 2)];
  return typicalMs !== undefined && typicalMs < MIN_EXPLAINED_FRACTION * (one.after - one.before);
}

/** A throughput falls when times rise, so it then needs no explanation of its own. */
function causesAmong(worse: readonly Change[]): readonly Change[] {
  const hasSlowed = worse.some((one) => one.after > one.before && !isOfFailures(one));
  return hasSlowed ? worse.filter(({ before, after }) => after > before) : worse;
}

/** Returns true if the generator has measured its own delay, and that is too small to have caused all that is `worse`. */
export function exceedsOwnDelay(summary: Summary, worse: readonly Change[]): boolean {
  const { readDelay, addedDelay, verdict } = summary.generator;
  // An overloaded generator also slows the test's own code, which every figure but the time of a request may include.
  const mayCount = ({ metric }: Change): boolean =>
    verdict !== "bottleneck" || baseName(metric) === "http_req_duration";
  const exceeds = (one: Change): boolean => !isWithinPauses(summary, one, ownDelayMs(summary, one));
  return (readDelay ?? addedDelay) !== undefined && causesAmong(worse).filter(mayCount).some(exceeds);
}

/**
 * Returns the evidence that the machine, and not the target, may have caused all that is `worse`, or null. `all` has every
 * compared figure.
 */
export function whyBusier(
  summary: Summary,
  baselines: readonly Summary[],
  worse: readonly Change[],
  all: readonly Change[],
): string | null {
  if (worse.length === 0 || !mayShareMachine(summary) || worse.some((one) => standsOut(one, all))) return null;
  const paused = sharedPauses(summary);
  const isPausedMore = baselines.some((one) => sharedPauses(one) < paused);
  if (isPausedMore && causesAmong(worse).every((one) => isWithinPauses(summary, one)))
    return `the generator was paused ${sizeText(paused)} of the time`;
  // Waits that are too short to count as pauses still show in how long responses lay unread.
  const waits = trendOf(summary, READ_DELAY_METRIC);
  const [calmest] = baselines.flatMap((one) => trendOf(one, READ_DELAY_METRIC) ?? []).sort((a, b) => a.avg - b.avg);
  if (waits === null || calmest === undefined || waits.avg <= MIN_WAIT_RATIO * calmest.avg) return null;
  const isExplained = ({ statistic, before, after }: Change): boolean => {
    if (statistic === "rate" || statistic === "failures") return false;
    const field = statistic === "med" ? "avg" : "p(95)";
    return waits[field] - calmest[field] >= MIN_EXPLAINED_FRACTION * (after - before);
  };
  if (!causesAmong(worse).every(isExplained)) return null;
  return `responses waited ${duration(waits.avg)} for the generator, up from ${duration(calmest.avg)}`;
}
