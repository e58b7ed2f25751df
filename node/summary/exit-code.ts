// Derives the exit code from a summary. The codes are k6's, plus one for a rate that the generator did not reach.

import { EXIT } from "../common/errors.ts";
import type { Summary } from "../core/summary-type.ts";
import { isTooMuch } from "../metrics/self-diagnosis.ts";
import { percent } from "./format.ts";

/** The generator may drop or lose this fraction of the scheduled iterations before the rate counts as not met. */
const MAX_MISSED_FRACTION = 0.01;
/**
 * The generator may drop only this fraction if its verdict is `bottleneck`. The verdict uses the same limit
 * (node/metrics/self-diagnosis.ts).
 */
const MAX_BOTTLENECK_DROPPED_FRACTION = 0.001;
/** These drop reasons come from limits in the plan, so they do not count against the generator. */
const PLAN_LIMIT_REASONS = new Set(["max_vus", "max_duration"]);

/** Counts the iterations that the generator failed to start, for example because it was late or an agent left. */
function droppedByGenerator(summary: Summary): number {
  return Object.entries(summary.iterations.dropped).reduce(
    (sum, [reason, count]) => (PLAN_LIMIT_REASONS.has(reason) ? sum : sum + count),
    0,
  );
}

/** Returns why the rate counts as not met. Returns null if the rate was met or the run did not finish normally. */
export function whyRateNotMet(summary: Summary): string | null {
  if (summary.state !== "finished") return null;
  if (summary.startedAt === null) return "the run never started: too few agents joined";
  const dropped = droppedByGenerator(summary);
  const { scheduled, lost } = summary.iterations;
  const isBottleneck =
    summary.generator.verdict === "bottleneck" && isTooMuch(dropped, scheduled, MAX_BOTTLENECK_DROPPED_FRACTION);
  if (!isBottleneck && !isTooMuch(dropped + lost, scheduled, MAX_MISSED_FRACTION)) return null;
  const reason = `${dropped + lost} of ${scheduled} iterations (${percent((dropped + lost) / scheduled)}) were dropped or lost by the generator`;
  return lost > dropped
    ? `${reason}; lost iterations belonged to agents that crashed or could not reach a majority of the swarm: see the agents' logs`
    : reason;
}

export function hasEnded({ state }: Summary): boolean {
  return state !== "scheduled" && state !== "running";
}

/** Returns the exit code of `run`, `publish` and `watch` for a run that has ended. */
export function exitCode(summary: Summary): number {
  if (summary.state === "aborted") return EXIT.abortedByThreshold;
  if (summary.state === "stopped") return EXIT.stoppedByPerson;
  if (summary.thresholds.some((threshold) => !threshold.ok)) return EXIT.thresholdsFailed;
  return whyRateNotMet(summary) === null ? EXIT.pass : EXIT.rateNotMet;
}
