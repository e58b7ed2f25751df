// Finds the load that a stop has not ended: runs that the asked agent did not know, and agents that are cut off.

import { MAX_CLOCK_UNCERTAINTY_MS } from "../limits.ts";
import type { MemberId, MemberRecord, RunId, RunRecord } from "../records.ts";
import { isActive, isDraining, isEnding } from "./run-record.ts";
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
  readonly members: {
    during(fromMs: number, untilMs: number): readonly MemberRecord[];
    isReplaced(id: MemberId): boolean;
  };
  mayHaveLease(id: MemberId): boolean;
}

/**
 * An agent that stays a member for this long after a stop has received it. With a lower value, the swarm might not yet
 * have removed one that was cut off. With a higher one, more agents that crash later would be named for no reason.
 */
const STOP_HEARD_MS = 60_000;

/**
 * Returns the agents that the swarm has given up, but that go on sending if they are only cut off. They do so until their
 * lease ends, and with `onMinority: hold` until the run's planned end, because they know nothing of its stop.
 */
export function lostSenders(run: RunRecord, swarm: Swarm, nowMs: number): MemberId[] {
  const { spec, control } = run;
  if (!isEnding({ spec, control: { ...control, stopAtMs: null } }, nowMs)) return [];
  const stopAtMs = control.stopAtMs ?? nowMs;
  const mayHold = ({ id, untilMs }: MemberRecord): boolean =>
    spec.plan.onMinority === "hold" && untilMs < stopAtMs + STOP_HEARD_MS && !swarm.members.isReplaced(id);
  return swarm.members
    .during(control.startAtMs ?? stopAtMs, stopAtMs)
    .filter((member) => member.state === "lost" && (mayHold(member) || swarm.mayHaveLease(member.id)))
    .map(({ id }) => id);
}
