// Derives the exit code from a summary. The codes are k6's, plus one for planned load that was not sent and one for a
// run whose end is unknown.

import { EXIT } from "../../common/errors.ts";
import type { Summary, ThresholdResult } from "../../core/summary-type.ts";
import { followsK6 } from "../k6-conventions.ts";
import { hasRunOutOfResources, missingLoad } from "./missing-load.ts";

/** Returns why the rate counts as not met. Returns null if the rate was met or the run did not finish normally. */
export function whyRateNotMet(summary: Summary): string | null {
  if (summary.state !== "finished") return null;
  const reasons = missingLoad(summary);
  return reasons.length === 0 ? null : reasons.join("; ");
}

/** Returns true if a threshold was crossed and fails the run. A threshold with the level "warn" never fails a run. */
export function isFailing({ ok, level }: ThresholdResult): boolean {
  return !ok && level !== "warn";
}

export function hasEnded({ state }: Pick<Summary, "state">): boolean {
  return state !== "scheduled" && state !== "running";
}

/** Marks the last known summary of a run as partial. Thresholds that have held so far do not make it a pass. */
export function asPartial({ outcome: _outcome, ...summary }: Summary): Summary {
  return { ...summary, verdict: summary.verdict === "pass" ? "none" : summary.verdict, partial: true };
}

/** Returns the exit code of `run`, `publish` and `watch` for a run that has ended or whose summary is partial. */
export function exitCode(summary: Summary): number {
  if (summary.partial) return EXIT.unreachable;
  // What the test lacked may be the cause of every other failure.
  if (summary.differences?.length) return EXIT.rateNotMet;
  if (summary.abort?.cause === "setup") return hasTimedOut(summary, "setup") ? EXIT.setupTimeout : EXIT.scriptFailed;
  if (summary.abort?.cause === "unready") return EXIT.invalid;
  if (summary.abort?.exception) return EXIT.scriptFailed;
  if (summary.state === "aborted" || summary.teardown?.outcome === "aborted") return EXIT.abortedByThreshold;
  if (summary.state === "stopped") return EXIT.stoppedByPerson;
  if (hasLostTeardown(summary)) return EXIT.rateNotMet;
  if (summary.teardown?.outcome === "failed")
    return hasTimedOut(summary, "teardown") ? EXIT.teardownTimeout : EXIT.scriptFailed;
  if (summary.markedFailed !== undefined) return EXIT.markedFailed;
  // An agent that refuses a target or runs out of resources can make a threshold fail, which is not the target's fault.
  if (summary.refusals?.length || hasRunOutOfResources(summary)) return EXIT.rateNotMet;
  if (summary.thresholds.some(isFailing)) return EXIT.thresholdsFailed;
  return whyRateNotMet(summary) === null ? baselineCode(summary) : EXIT.rateNotMet;
}

/** Returns true if a swarm that had lost agents and load never began its teardown, which is then not the test's fault. */
export function hasLostTeardown(summary: Summary): boolean {
  const { teardown, agents } = summary;
  return (
    teardown?.outcome === "failed" && teardown.attempts === 0 && agents.lost > 0 && whyRateNotMet(summary) !== null
  );
}

/** Returns the exit code that the baseline comparison gives a run that has otherwise passed. */
export function baselineCode({ baseline }: Summary): number {
  if (baseline?.result === "failed") return EXIT.thresholdsFailed;
  return baseline?.result === "incomplete" ? EXIT.rateNotMet : EXIT.pass;
}

/** Returns true if a k6 script's setup or teardown timed out, for which k6 has separate exit codes. */
function hasTimedOut(summary: Summary, phase: "setup" | "teardown"): boolean {
  return followsK6(summary) && summary[phase]?.timedOut === true;
}
