// Defines the member and run records that agents replicate. Times are in swarm time, as in events.ts.

import type { Factor } from "../plan/schedule/scaling.ts";
import type { Stripe } from "../plan/schedule/stripe.ts";
import type { Plan } from "../plan/types.ts";

export type MemberId = string;
export type RunId = string;

/**
 * A member record holds what the swarm knows about one agent. The higher incarnation wins, and only the agent itself
 * raises it.
 */
export interface MemberRecord {
  readonly id: MemberId;
  /** The upper bits hold the agent's protocol level (view/levels.ts). */
  readonly incarnation: number;
  readonly state: "alive" | "left" | "lost";
  readonly name: string;
  readonly zone: string;
  /** Other agents dial the member at these addresses. */
  readonly addresses: readonly string[];
  /** This is the base URL of the member's HTTP API. */
  readonly api: string;
  readonly weight: number;
  /**
   * This is the newest view that the agent had adopted when it wrote the record. If it is not in that view, the record
   * proves that it has released its share.
   */
  readonly view: number;
  /**
   * The member's share starts at this time, which is set by the view that admits it. The value is Infinity before that
   * view.
   */
  readonly fromMs: number;
  /**
   * The member's share ends at this time, which is set by the view that removes it. The value is Infinity before that
   * view.
   */
  readonly untilMs: number;
  /** These agents ran in the member's place before it and are dead. The list is absent unless it restarted during a run. */
  readonly predecessors?: readonly Predecessor[];
}

export interface Predecessor {
  readonly id: MemberId;
  /** This was made with the predecessor's key and names the member. The core only carries it, and node/wire checks it. */
  readonly signature: string;
}

/** A lineage is one swarm's succession of views. Its id is 16 hexadecimal digits derived from its founder's id. */
export type LineageId = string;

/** The spec is the immutable part of a run. */
export interface RunSpec {
  readonly id: RunId;
  readonly plan: Plan;
  /** Every agent parses `plan` for itself from this canonical document. */
  readonly document: string;
  readonly planHash: string;
  readonly author: MemberId;
  readonly publishedAtMs: number;
  /** No agent generates load for the run after this time, even if it has missed updates. */
  readonly notAfterMs: number;
  /**
   * This is an operator's permit for the run. The core only carries it, and agents that require permits check it in
   * node/wire.
   */
  readonly permit?: string;
  /** Only agents of at least this protocol level take part in the run. */
  readonly level?: number;
}

/**
 * The control register is the mutable part of a run. `mergeControl` combines two versions, and a stop survives every
 * merge.
 */
export interface RunControl {
  readonly sequence: number;
  readonly author: MemberId;
  /** The start time is null while the run waits for `start.minAgents`, for its files or for its setup. */
  readonly startAtMs: number | null;
  /**
   * The members of this lineage generate the run's load. The value is set with the start time, or earlier if the run
   * must be prepared, so that a minority that is cut off meanwhile cannot start the run too.
   */
  readonly lineage: LineageId | null;
  readonly stopAtMs: number | null;
  readonly stopReason: StopReason | null;
  /**
   * This holds the time of the latest rate change and all factors so far. It is absent if the rate was never changed.
   */
  readonly scaling?: { readonly orderedAtMs: number; readonly factors: readonly Factor[] };
  /** This belongs to the stop. It is present if the run was aborted by something other than a threshold. */
  readonly abort?: Abort;
  /** Once the run has a start time, this is the setup whose result its load uses. */
  readonly setup?: PhaseRecord;
  readonly teardown?: PhaseRecord;
  /** The absences are sorted by member, and the list is absent if it is empty. */
  readonly absences?: readonly Absence[];
  /** The decisions are sorted by time, and the list is absent if it is empty. */
  readonly decisions?: readonly Decision[];
}

/** A change of the rate or of the absences, which the members acknowledge. */
export interface Decision {
  readonly decidedAtMs: number;
  /** The change applies from this time on. */
  readonly fromMs: number;
  /** `previousMs` is the `decidedAtMs` of the latest change of the rate that the author knew, or 0. */
  readonly rate?: { readonly factor: number; readonly previousMs: number };
  /** This is absent while the decision is open, because a member that lacks it may still have a share. */
  readonly misses?: readonly Miss[];
}

/** In this period, a member may have used this stripe without knowing of a decision. */
export interface Miss {
  readonly memberHash: number;
  readonly stripe: Stripe;
  readonly fromMs: number;
  readonly untilMs: number;
}

export const ABORT_CAUSES = ["script", "setup", "unready"] as const;

export interface Abort {
  readonly cause: (typeof ABORT_CAUSES)[number];
  readonly reason: string;
  /** The script did not ask for the abort: the init code of a VU threw, or its process kept ending. */
  readonly exception?: true;
}

/** One attempt at setup or teardown. The run's director names the member, and that member adds the result. */
export interface PhaseRecord {
  /** Attempts are numbered from 1. */
  readonly attempt: number;
  readonly member: MemberId;
  readonly beganAtMs: number;
  readonly result?: {
    readonly outcome: PhaseOutcome;
    readonly endedAtMs: number;
    /** The JSON text that setup returned, or null. */
    readonly data: string | null;
    readonly error: string;
    readonly timedOut?: true;
  };
}

/** In this period a member that is not ready has no share of the run, and the other members carry all of it. */
export interface Absence {
  readonly member: MemberId;
  /** The times are whole milliseconds. The end is Infinity until the member is ready. */
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The reason `finished` means that all iterations completed before the planned end. */
export type StopReason = "stopped" | "aborted" | "finished";

export interface RunRecord {
  readonly spec: RunSpec;
  readonly control: RunControl;
}

export type Phase = "setup" | "teardown";

/** The outcome is "aborted" if the script called `test.abort()`. */
export type PhaseOutcome = "passed" | "failed" | "aborted";

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;

/** A line that a run has written to its console. */
export interface LogLine {
  readonly member: MemberId;
  /** A member's lines of one run have strictly rising times, so the member and the time identify a line. */
  readonly atMs: number;
  readonly level: (typeof LOG_LEVELS)[number];
  readonly text: string;
}
