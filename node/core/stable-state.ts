// Defines what an agent writes to its disk during a run, so that the next process can vote in its place.

import type { Commit, ViewChange } from "./frame.ts";
import type { LineageId, MemberId, RunId } from "./records.ts";

/** These are the two values that a Paxos acceptor must not forget. */
export interface Promises {
  /** The member casts no further vote in a ballot with this number or a lower one. */
  readonly floor: number;
  readonly lock: { readonly ballot: number; readonly change: ViewChange } | null;
}

/** This says how far an agent knew a run. It has nothing of the plan, which may hold credentials. */
export interface KnownRun {
  readonly id: RunId;
  readonly startAtMs: number | null;
  /** These are the ids of the changes of the rate that the members had to acknowledge. */
  readonly rateChanges: readonly number[];
}

export interface StableState {
  readonly lineage: LineageId;
  /** The state covers all promises of these agents, which ran one after another. The last one wrote it. */
  readonly agents: readonly MemberId[];
  /** This is the number of the newest adopted view. The promises concern the ballots on its successor. */
  readonly view: number;
  readonly promises: Promises;
  /** These lead to that view. The agents that survive may not have received them. */
  readonly commits: readonly Commit[];
  readonly runs: readonly KnownRun[];
  /** These are the times of recent restarts. */
  readonly restartsMs: readonly number[];
}
