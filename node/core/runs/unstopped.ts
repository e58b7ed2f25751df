// Finds the runs that a stop of all runs, which was ordered on another agent, has not ended on this one.

import { MAX_CLOCK_UNCERTAINTY_MS } from "../limits.ts";
import type { RunId, RunRecord } from "../records.ts";
import { isActive, isDraining } from "./run-record.ts";
import type { Runs } from "./runs.ts";

export interface StopOrder {
  /** Runs that were published after this swarm time go on, so that an order that arrives late does not end them. */
  readonly atMs: number;
  readonly isGraceful: boolean;
}

export function unstoppedRuns(runs: Runs, { atMs, isGraceful }: StopOrder, nowMs: number): RunId[] {
  // A time of publication in the future comes from the clock of another swarm, so it says nothing about the order.
  const isCovered = ({ spec }: RunRecord): boolean =>
    spec.publishedAtMs <= atMs || spec.publishedAtMs > nowMs + MAX_CLOCK_UNCERTAINTY_MS;
  const maySend = (run: RunRecord): boolean =>
    (run.control.stopAtMs === null && isActive(run, nowMs)) ||
    (!isGraceful && runs.isOurs(run) && isDraining(run, nowMs));
  return runs
    .all()
    .filter((run) => isCovered(run) && maySend(run))
    .map(({ spec }) => spec.id);
}
