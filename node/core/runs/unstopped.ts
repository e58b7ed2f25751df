// Finds the load that a stop has not ended: runs that the asked agent did not know, and agents that are cut off.

import { MAX_CLOCK_UNCERTAINTY_MS } from "../limits.ts";
import type { MemberId, MemberRecord, RunId, RunRecord } from "../records.ts";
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

interface Swarm {
  readonly members: { during(fromMs: number, untilMs: number): readonly MemberRecord[] };
  mayHaveLease(id: MemberId): boolean;
}

/**
 * Returns the agents that the swarm has given up, but that go on sending if they are only cut off. They do so until their
 * lease ends, and with `onMinority: hold` for the whole run.
 */
export function lostSenders({ spec, control }: RunRecord, swarm: Swarm, nowMs: number): MemberId[] {
  return swarm.members
    .during(control.startAtMs ?? nowMs, nowMs)
    .filter(({ id, state }) => state === "lost" && (spec.plan.onMinority === "hold" || swarm.mayHaveLease(id)))
    .map(({ id }) => id);
}
