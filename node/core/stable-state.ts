// Defines what an agent writes to its disk during a run, so that the next process can vote in its place.

import type { Commit, ViewChange } from "./frame.ts";
import type { LineageId, MemberId, RunId } from "./records.ts";

/** The two values that a Paxos acceptor must not forget. */
export interface Promises {
  /** The member casts no further vote in a ballot with this number or a lower one. */
  readonly floor: number;
  readonly lock: { readonly ballot: number; readonly change: ViewChange } | null;
}

/** What an agent knew about a run. The plan is not stored, because it may hold credentials. */
export interface KnownRun {
  readonly id: RunId;
  readonly startAtMs: number | null;
  /** The ids of the rate changes that the members had to acknowledge. */
  readonly rateChanges: readonly number[];
}

export interface StableState {
  readonly lineage: LineageId;
  /** The ids that this agent has had across restarts, oldest first. The state covers the promises of all of them. */
  readonly agents: readonly MemberId[];
  /** The number of the newest adopted view. `promises` are about the ballots for the view after it. */
  readonly view: number;
  readonly promises: Promises;
  /** The commits that lead to `view`. They are stored because the surviving agents may not have received them. */
  readonly commits: readonly Commit[];
  readonly runs: readonly KnownRun[];
  /** The times of recent restarts. */
  readonly restartsMs: readonly number[];
}
