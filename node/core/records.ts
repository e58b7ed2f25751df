// Defines the member and run records that agents replicate. Times are in swarm time, as in events.ts.

import type { Ceiling } from "../plan/schedule/ceilings.ts";
import type { Factor } from "../plan/schedule/scaling.ts";
import type { Stripe } from "../plan/schedule/stripe.ts";
import type { Phase, PhaseOutcome, Plan } from "../plan/types.ts";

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
  /** The base URL of the member's HTTP API. */
  readonly api: string;
  readonly weight: number;
  /**
   * The newest view that the agent had adopted when it wrote this record. If that view does not list the agent, this
   * proves that the agent has stopped its share of the load.
   */
  readonly view: number;
  /** The member has a share of the load from this time on. The value is Infinity until a view admits the member. */
  readonly fromMs: number;
  /** The member's share of the load ends at this time. The value is Infinity until a view removes the member. */
  readonly untilMs: number;
  /** The dead agents that this member replaced by restarting. Absent unless it restarted during a run. */
  readonly predecessors?: readonly Predecessor[];
}

export interface Predecessor {
  readonly id: MemberId;
  /** The new member's id, signed with the predecessor's key. The core only carries it, and node/wire checks it. */
  readonly signature: string;
}

/** A lineage is one swarm's succession of views. Its id is 16 hexadecimal digits derived from its founder's id. */
export type LineageId = string;

/** The Grafana that shows a run's metrics, and the time between two pushes of them. */
export interface Grafana {
  readonly url: string;
  readonly pushMs: number;
}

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
  /** An operator's signed permit for the run. The core only carries it, and node/wire checks it where it is required. */
  readonly permit?: string;
  /** The protocol level of the agent that published the run. Agents below it take no part. */
  readonly level?: number;
  /** The origins that a script is known to send requests to, so that every agent can check its allow-list beforehand. */
  readonly origins?: readonly string[];
  /** The Grafana of the agent that published the run. The core only carries it. */
  readonly grafana?: Grafana;
  /** Why this agent does not accept the permit. Each agent finds that out for itself (wire/codec.ts), so it is never sent. */
  readonly refusal?: string;
}

/** The mutable part of a run. `mergeControl` combines two versions, and a stop survives every merge. */
export interface RunControl {
  readonly sequence: number;
  readonly author: MemberId;
  /** The start time is null while the run waits for `start.minAgents`, its turn, its files or its setup. */
  readonly startAtMs: number | null;
  /**
   * The swarm whose members generate the run's load. It is set with the start time, or earlier if the run needs
   * preparation, so that a minority that is cut off during the preparation cannot start the run too.
   */
  readonly lineage: LineageId | null;
  /** A queued run's place in the order of turns (runs/queue-record.ts). Absent until a member has given it one. */
  readonly place?: number;
  /** When a queued run got its turn. */
  readonly turnAtMs?: number;
  readonly stopAtMs: number | null;
  readonly stopReason: StopReason | null;
  /**
   * When a stop ordered running iterations to be interrupted. It is absent after a graceful stop. It can be later than
   * the run's end, because iterations outlast that. No digest covers it.
   */
  readonly interruptedAtMs?: number;
  /** The time of the latest rate change, and all rate factors so far. Absent if the rate was never changed. */
  readonly scaling?: { readonly orderedAtMs: number; readonly factors: readonly Factor[] };
  /** Why the run was aborted, unless a threshold aborted it. A merge takes it from the same record as `stopAtMs`. */
  readonly abort?: Abort;
  /** A merge treats this like `abort`. */
  readonly crossing?: Crossing;
  /** The current attempt at the setup. Once the run has a start time, this is the attempt whose data the VUs receive. */
  readonly setup?: PhaseRecord;
  readonly teardown?: PhaseRecord;
  /** Absent until the first attempt to renew the result of the setup. */
  readonly renewal?: Renewal;
  /** The starts of scenarios with `startAfter`, sorted by scenario. Omitted if none has been proposed. */
  readonly starts?: readonly ScenarioStart[];
  /** Periods in which unready members are left out of the run, sorted by member. Omitted if there are none. */
  readonly absences?: readonly Absence[];
  /** The agents that cannot read the plan, sorted by member. Omitted if there are none. */
  readonly unreadable?: readonly { readonly member: MemberId; readonly reason: string }[];
  /** Changes that the members must acknowledge, sorted by time. Omitted if there are none. */
  readonly decisions?: readonly Decision[];
  /** Who has started, stopped or scaled the run. Omitted if nobody is known. */
  readonly actions?: readonly Action[];
  /** The lowest ceilings of the agents that know the run. Omitted if they have none. No digest covers them. */
  readonly ceilings?: readonly Ceiling[];
}

export const ACTION_KINDS = ["started", "stopped", "scaled"] as const;

export interface Action {
  readonly kind: (typeof ACTION_KINDS)[number];
  readonly by: string;
  readonly atMs: number;
}

/** A change of a run's rate, of which members take part, or of its VUs' places, that the members must acknowledge. */
export interface Decision {
  readonly decidedAtMs: number;
  /** The change applies from this time on. */
  readonly fromMs: number;
  /** `previousMs` is the `decidedAtMs` of the latest change of the rate that the author knew, or 0. */
  readonly rate?: { readonly factor: number; readonly previousMs: number };
  /** This is set if the run spreads (handover/spreading.ts). */
  readonly spreads?: true;
  /** The load that members may have sent without knowing of the change. Absent while such a member may still be sending. */
  readonly misses?: readonly Miss[];
}

/** In this period, a member that did not know of a `Decision` may have sent `stripe`, a part of the load. */
export interface Miss {
  readonly memberHash: number;
  readonly stripe: Stripe;
  readonly fromMs: number;
  readonly untilMs: number;
}

export const ABORT_CAUSES = ["script", "setup", "unready", "ceiling", "blind", "unsent"] as const;

export interface Abort {
  readonly cause: (typeof ABORT_CAUSES)[number];
  readonly reason: string;
  /** Set if the script did not ask for the abort: a VU's init code threw, or the script's process kept crashing. */
  readonly exception?: true;
}

/** One attempt at setup or teardown. The run's coordinator (`Director`) sets `member`, and that member adds `result`. */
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
    readonly inPromise?: true;
    readonly outcomes?: SetupOutcomes;
  };
}

/** How the requests and checks of a setup have ended, for its renewals to be compared with (agent/runs/renewal-failures.ts). */
export interface SetupOutcomes {
  readonly hashes: readonly number[];
  /** A request has failed that may have been the login, so the result is renewed at once. */
  readonly isInDoubt: boolean;
}

export interface Renewal {
  /** The latest attempt. Its result has no data. */
  readonly latest: PhaseRecord;
  /** What the latest attempt that passed has returned. It replaces the result of the setup. */
  readonly value?: { readonly attempt: number; readonly beganAtMs: number; readonly data: string | null };
  /** These count the attempts that have ended, and `error` and `failedOn` are those of the last one that failed. */
  readonly passed: number;
  readonly failed: number;
  readonly error: string;
  readonly failedOn?: MemberId;
}

/** The start of a scenario with `startAfter`, which is a proposal until it is agreed (phases/sequence.ts). */
export interface ScenarioStart {
  readonly scenario: number;
  /** Whole milliseconds since the start of the run. */
  readonly startTimeMs: number;
  readonly author: MemberId;
  readonly isAgreed?: true;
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

export type { Phase, PhaseOutcome };

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;

/** A line that a run has written to its console. */
export interface LogLine {
  readonly member: MemberId;
  /** A member's lines of one run have strictly rising times, so the member and the time identify a line. */
  readonly atMs: number;
  readonly level: (typeof LOG_LEVELS)[number];
  readonly text: string;
}

/** The index of the threshold whose window has aborted a run, its value there, and the length that the window had. */
export interface Crossing {
  readonly threshold: number;
  readonly value: number;
  readonly windowMs: number;
}
