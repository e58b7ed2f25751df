// The exit code a summary stands for: k6's, and one for a rate the generator itself did not reach.

import { EXIT } from "../common/errors.ts";
import type { Summary } from "../core/summary-type.ts";
import { isTooMuch } from "../metrics/self-diagnosis.ts";
import { percent } from "./format.ts";

/** Share of the scheduled iterations the generator may fail to start by its own fault before the rate counts as not met. */
const TOLERATED = 0.01;
/** The same where the generator calls itself the bottleneck: what it judges itself by (node/metrics/self-diagnosis.ts). */
const TOLERATED_OF_BOTTLENECK = 0.001;
/** Drops that are the plan's bounds, not the generator's fault. */
const NOT_OWN_FAULT = new Set(["max_vus", "max_duration"]);

/** Iterations that were due and not started because the generator could not: too late, or its agent went before it came to them. */
function droppedByOwnFault(summary: Summary): number {
  return Object.entries(summary.iterations.dropped).reduce(
    (sum, [reason, count]) => (NOT_OWN_FAULT.has(reason) ? sum : sum + count),
    0,
  );
}

/** Why the rate counts as not met; null if it was, or if the run was ended early. */
export function rateFault(summary: Summary): string | null {
  if (summary.state !== "finished") return null;
  if (summary.startedAt === null) return "the run never started: too few agents came";
  const dropped = droppedByOwnFault(summary);
  const { scheduled, lost } = summary.iterations;
  const isBottleneck =
    summary.generator.verdict === "bottleneck" && isTooMuch(dropped, scheduled, TOLERATED_OF_BOTTLENECK);
  if (!isBottleneck && !isTooMuch(dropped + lost, scheduled, TOLERATED)) return null;
  const fault = `${dropped + lost} of ${scheduled} iterations (${percent((dropped + lost) / scheduled)}) were dropped or lost by the generator`;
  return lost > dropped
    ? `${fault}; lost is the share of agents that died or heard no majority of the swarm: see the agents' logs`
    : fault;
}

export function isOver({ state }: Summary): boolean {
  return state !== "scheduled" && state !== "running";
}

/** Exit code of `run`, `publish` and `watch` for a run that has ended. */
export function exitCode(summary: Summary): number {
  if (summary.state === "aborted") return EXIT.abortedByThreshold;
  if (summary.state === "stopped") return EXIT.stoppedByPerson;
  if (summary.thresholds.some((threshold) => !threshold.ok)) return EXIT.thresholdsFailed;
  return rateFault(summary) === null ? EXIT.pass : EXIT.rateNotMet;
}
