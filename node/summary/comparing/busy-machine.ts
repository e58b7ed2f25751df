// Decides whether a busy machine may have slowed a target that runs beside the generator. The generator measures how
// long it was kept from running, and such a target has waited for the same cores.

import type { Change, Summary } from "../../core/summary-type.ts";
import { READ_DELAY_METRIC } from "../../plan/syntax/thresholds.ts";
import { isLoopbackHost } from "../../plan/syntax/url.ts";
import { sizeText } from "../change-view.ts";
import { duration } from "../format.ts";
import { baseName, trendOf } from "../metrics.ts";

/** The generator's waits differ by less than this factor between runs on an equally busy machine. */
const MIN_WAIT_RATIO = 1.5;
/**
 * A request waits for a core whenever it passes between threads or to a database, which is taken to happen at most this
 * often. A higher value would leave larger regressions without a verdict.
 */
const MAX_WAITS_PER_REQUEST = 20;

/** The targets of some tests, such as JMeter's, are unknown. */
function mayShareMachine({ targets }: Summary): boolean {
  return targets?.some((target) => isLoopbackHost(URL.parse(target)?.hostname ?? "")) ?? true;
}

/** Returns the part of the time in which the generator was paused, or 0 if no target can have shared that. */
export function sharedPauses(summary: Summary): number {
  return mayShareMachine(summary) ? (summary.generator.pauses?.fraction ?? 0) : 0;
}

const isOfFailures = ({ metric, statistic }: Change): boolean =>
  statistic === "failures" || baseName(metric) === "http_req_failed";

/** Returns the evidence that the machine, and not the target, may have caused all that is `worse`, or null. */
export function whyBusier(summary: Summary, baselines: readonly Summary[], worse: readonly Change[]): string | null {
  if (worse.length === 0 || !mayShareMachine(summary)) return null;
  const paused = sharedPauses(summary);
  // If nothing became slower, pauses can have failed only the requests that they met.
  if (worse.every(isOfFailures) && worse.some(({ before, after }) => after - before >= paused)) return null;
  if (baselines.some((one) => sharedPauses(one) < paused))
    return `the generator was paused ${sizeText(paused)} of the time`;
  // Waits that are too short to count as pauses still show in how long responses lay unread.
  const waits = trendOf(summary, READ_DELAY_METRIC);
  const [calmest] = baselines.flatMap((one) => trendOf(one, READ_DELAY_METRIC) ?? []).sort((a, b) => a.avg - b.avg);
  if (waits === null || calmest === undefined || waits.avg <= MIN_WAIT_RATIO * calmest.avg) return null;
  const isExplained = ({ statistic, before, after }: Change): boolean => {
    if (statistic === "rate" || statistic === "failures") return false;
    const field = statistic === "med" ? "avg" : "p(95)";
    return after - before <= MAX_WAITS_PER_REQUEST * (waits[field] - calmest[field]);
  };
  // A throughput falls when times rise, so it needs no explanation of its own.
  const risen = worse.filter(({ before, after }) => after > before);
  if (risen.length === 0 || !risen.every(isExplained)) return null;
  return `responses waited ${duration(waits.avg)} for the generator, up from ${duration(calmest.avg)}`;
}
