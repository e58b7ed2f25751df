// Derives the exit code from a summary. The codes are k6's, plus one for planned load that was not sent and one for a
// run whose end is unknown.

import { EXIT } from "../common/errors.ts";
import type { Summary } from "../core/summary-type.ts";
import { missingLoad } from "./missing-load.ts";

/** Returns why the rate counts as not met. Returns null if the rate was met or the run did not finish normally. */
export function whyRateNotMet(summary: Summary): string | null {
  if (summary.state !== "finished") return null;
  const reasons = missingLoad(summary);
  return reasons.length === 0 ? null : reasons.join("; ");
}

export function hasEnded({ state }: Summary): boolean {
  return state !== "scheduled" && state !== "running";
}

/** Marks the last known summary of a run as partial. Thresholds that have held so far do not make it a pass. */
export function asPartial(summary: Summary): Summary {
  return { ...summary, verdict: summary.verdict === "pass" ? "none" : summary.verdict, partial: true };
}

/** Returns the exit code of `run`, `publish` and `watch` for a run that has ended or whose summary is partial. */
export function exitCode(summary: Summary): number {
  if (summary.partial) return EXIT.unreachable;
  if (summary.state === "aborted") return EXIT.abortedByThreshold;
  if (summary.state === "stopped") return EXIT.stoppedByPerson;
  // A refusal can itself fail a threshold, for which the target must not get the blame.
  if (summary.refusals?.length) return EXIT.rateNotMet;
  if (summary.thresholds.some((threshold) => !threshold.ok)) return EXIT.thresholdsFailed;
  return whyRateNotMet(summary) === null ? EXIT.pass : EXIT.rateNotMet;
}
