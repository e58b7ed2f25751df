// Defines the inputs (`In`) and outputs (`Effect`) of the swarm machine as plain data.
//
// Times are in swarm time (milliseconds since the Unix epoch on a clock that the agents share) unless they are called
// local. Local times are on the agent's monotonic clock, and only the machine can convert them to swarm time.

import type { Snapshot } from "../metrics/results.ts";
import type { Series } from "../metrics/series/series.ts";
import type { Ceiling } from "../plan/schedule/ceilings.ts";
import type { Holds } from "../plan/schedule/moving-vus.ts";
import type { WithRanges } from "../plan/schedule/pools.ts";
import type { Ramp } from "../plan/schedule/scaling.ts";
import type { Assignment } from "../plan/schedule/schedule.ts";
import type { Pass, VuEvent } from "../plan/schedule/vu-passing.ts";
import type { AbortKind, Plan } from "../plan/types.ts";
import type { Frame } from "./frame.ts";
import type {
  Grafana,
  LineageId,
  LogLine,
  MemberId,
  MemberRecord,
  Phase,
  PhaseOutcome,
  Predecessor,
  RunId,
  RunRecord,
  RunSpec,
  SetupOutcomes,
} from "./records.ts";
import type { StableState } from "./stable-state.ts";
import type { Summary } from "./summary-type.ts";

/** An agent describes itself with these values when it starts. */
export interface SelfDescription {
  readonly id: MemberId;
  readonly name: string;
  readonly zone: string;
  /** The Kubernetes node, if it is known. */
  readonly node?: string;
  readonly addresses: readonly string[];
  readonly api: string;
  /** The weight is the agent's capacity relative to other agents, measured in worker threads. */
  readonly weight: number;
  /** The minimum delay from publishing a plan to its start, so that it reaches all members. It is 0 for a lone agent. */
  readonly startLeadMs: number;
  /** True if the load threads need time to start. The machine then emits `preload` effects and waits for `preloaded`. */
  readonly startsCold?: boolean;
  /** True if the agent may refuse a run that another has accepted. The machine then emits `check` effects. */
  readonly checksRuns?: boolean;
  /** The agent's protocol level (view/levels.ts). The default is 0. */
  readonly level?: number;
  readonly ceilings?: readonly Ceiling[];
  /** The state left by a process that was killed during a run. `predecessors` proves which dead agents this agent replaces. */
  readonly inherited?: { readonly state: StableState; readonly predecessors: readonly Predecessor[] };
}

/** A member of the agreed view, with its current share of the rate from 0 to 1. */
export interface MemberShare {
  readonly member: MemberRecord;
  readonly share: number;
  /** The state is that of the member's record, or "unreachable" if this agent has not heard the member lately. */
  readonly state: MemberRecord["state"] | "unreachable";
  /** The member has been short of CPU in the last 10 s. */
  readonly isShortOfCpu: boolean;
}

export interface PhaseResult {
  readonly outcome: PhaseOutcome;
  /** The JSON text that setup returned, or null. The setup fails if the text is larger than `MAX_SETUP_DATA_BYTES`. */
  readonly data: string | null;
  readonly error: string;
  readonly timedOut?: true;
  /** A promise of the script was rejected or could never settle, for which k6 has an exit code of its own. */
  readonly inPromise?: true;
  readonly outcomes?: SetupOutcomes;
  readonly series: readonly Series[];
}

/** One scrape of the target's own metrics, or the answers to all queries for one time. */
export interface Observation {
  readonly atMs: number;
  readonly isQueried?: true;
  /** The values by the names that follow `target_` in their gauges. A scrape has `cpu` and `memory`, if it yielded them. */
  readonly values: Readonly<Record<string, number>>;
  /** The queries that gave NaN. */
  readonly notANumber?: readonly string[];
  /**
   * A "repeated" reading has failed before. One of the "end" was taken when the store had the end of the load. The "last"
   * observation has no values, and says that the run need not wait any longer.
   */
  readonly role?: "repeated" | "end" | "last";
  /** Why the scrape failed, or null if it did not. */
  readonly error: string | null;
}

export type In =
  | { readonly kind: "linkUp"; readonly peer: MemberId }
  | { readonly kind: "linkDown"; readonly peer: MemberId }
  /** The link to the peer closed without a goodbye, and the redial was refused. */
  | { readonly kind: "refused"; readonly peer: MemberId }
  | { readonly kind: "frame"; readonly from: MemberId; readonly frame: Frame }
  | { readonly kind: "wake" }
  /** The wall clock has been set, and is now this far ahead of local time. The two are equal when an agent starts. */
  | { readonly kind: "wallClock"; readonly aheadOfLocalMs: number }
  | {
      readonly kind: "publish";
      readonly token: number;
      readonly plan: Plan;
      readonly document: string;
      readonly planHash: string;
      /**
       * The hash of the idempotency key. The same key always names the same run. Without a key, publishing the same
       * plan again gives the same run until that run ends.
       */
      readonly keyHash: string | null;
      /** If true and the key is new, join the plan's active run instead of starting another (common/join-key.ts). */
      readonly joins?: boolean;
      /** Who asks for this, in words. */
      readonly by?: string | undefined;
      readonly permit?: string;
      readonly origins?: readonly string[];
      readonly grafana?: Grafana | null;
      /** The run starts at least this many milliseconds after publishing, so that the load engines can prepare. */
      readonly leadMs?: number;
      /** If this is set, a new run is created only after a quorum has responded, and is refused otherwise. */
      readonly needsQuorum?: true;
    }
  | {
      readonly kind: "stop";
      readonly token: number;
      readonly run: RunId | "all";
      readonly by?: string | undefined;
      /** If true, running iterations may finish within their `gracefulStop`. */
      readonly isGraceful?: boolean;
      /** True if a summary has shown that the run was still under way after its end. It then counts as stopped. */
      readonly hadIterations?: boolean;
    }
  /**
   * This input multiplies the planned rate by `factor`, starting once all members have had time to receive the change.
   */
  | {
      readonly kind: "scale";
      readonly token: number;
      readonly run: RunId;
      readonly factor: number;
      readonly ramp?: Omit<Ramp, "from"> | undefined;
      readonly by?: string | undefined;
    }
  /**
   * `tablesAtMs` says how far into the run the client last got its tables. If it is set, the summary may merge series.
   * `seriesAfter` is the client's cursor in the time series.
   */
  | {
      readonly kind: "summarise";
      readonly token: number;
      readonly run: RunId;
      readonly tablesAtMs?: number;
      readonly seriesAfter?: string | undefined;
      readonly withExchanges?: true;
    }
  /** This agent's load engine sends a report about once a second during a run. */
  | { readonly kind: "report"; readonly snapshot: Snapshot & WithRanges }
  /** The load engine reports the VUs that it still runs although they have left this agent's stripe. */
  | { readonly kind: "holds"; readonly run: RunId; readonly holds: Holds }
  | VuEvent
  /** Answers a `prepare` effect. The refusal is null if this agent is ready, and otherwise says why it is not. */
  | { readonly kind: "prepared"; readonly run: RunId; readonly refusal: string | null }
  /** Answers a `check` effect. The refusal is null if this agent may send the run's load, and otherwise says why not. */
  | { readonly kind: "checked"; readonly run: RunId; readonly planHash: string; readonly refusal: string | null }
  /** Answers a `preload` effect. */
  | { readonly kind: "preloaded"; readonly run: RunId }
  /** Answers a `runPhase` effect. */
  | { readonly kind: "phaseEnded"; readonly run: RunId; readonly phase: Phase; readonly result: PhaseResult }
  /** A script on this agent has called `test.abort()`. If `isFinished` is set, a locustfile has called `runner.quit()`. */
  | {
      readonly kind: "abort";
      readonly run: RunId;
      readonly reason: string;
      readonly isFinished?: true;
      readonly why?: AbortKind;
    }
  | { readonly kind: "log"; readonly run: RunId; readonly lines: readonly Pick<LogLine, "level" | "text">[] }
  | ({ readonly kind: "observed"; readonly run: RunId } & Observation)
  | { readonly kind: "leave" };

export type Reply =
  | { readonly kind: "published"; readonly run: RunRecord; readonly created: boolean }
  /** The `draining` runs had ended, and any iterations that they had left are interrupted. */
  | { readonly kind: "stopped"; readonly runs: readonly RunId[]; readonly draining?: readonly RunId[] }
  | { readonly kind: "scaled"; readonly run: RunRecord; readonly fromMs: number | null }
  /** The rate was not changed: the run would end first ("over"), or has had too many changes ("tooOften"). */
  | { readonly kind: "notScaled"; readonly because: "over" | "tooOften" }
  /** This agent sees no majority of its swarm, so the majority would not receive the change or the new run. */
  | { readonly kind: "noQuorum" }
  /** The `silent` members of the view did not respond themselves. The query may be older than the request. */
  | {
      readonly kind: "summary";
      readonly summary: Summary;
      readonly isFolded?: true;
      /** The JSON text for each example's id, if the run has ended or the input had `withExchanges`. */
      readonly exchanges?: Readonly<Record<string, string>>;
      readonly silent: readonly MemberId[];
      readonly askedAtMs: number;
    }
  | { readonly kind: "unknownRun" }
  | { readonly kind: "tooManyRuns" }
  /** The idempotency key belongs to a run that ended so long ago that its record was discarded. */
  | { readonly kind: "keySpent" }
  /** The plan needs these zones, but no member is in them. */
  | { readonly kind: "missingZones"; readonly zones: readonly string[] };

export type Effect =
  /** The shell (the I/O code around the core) sends the frame to a peer or member, and dials first if there is no link. */
  | { readonly kind: "send"; readonly to: MemberId; readonly frame: Frame }
  /** The shell sends the frame to all agents at once through gossipsub. This is for rare, urgent messages. */
  | { readonly kind: "broadcast"; readonly frame: Frame }
  /** The shell keeps links to these members and redials them indefinitely. Other links may stay open. */
  | { readonly kind: "neighbours"; readonly members: readonly MemberRecord[] }
  /**
   * The link to this member closed. The shell redials at once to learn whether the network failed or the process is
   * gone.
   */
  | { readonly kind: "probe"; readonly member: MemberRecord }
  /** The shell closes this unneeded link after sending the frames that are already queued. */
  | { readonly kind: "unlink"; readonly peer: MemberId }
  /** The shell delivers a `wake` input at this local time. The request replaces the previous one. */
  | { readonly kind: "wakeAt"; readonly atMs: number }
  /** From now on, swarm time is local time plus this offset. */
  | { readonly kind: "clock"; readonly offsetMs: number }
  /**
   * The engine generates no load after this local time, whatever its assignments say. Infinity means no limit. The
   * lease is renewed often. The agent's share has not changed since the local time `shareKeptSinceMs`.
   */
  | { readonly kind: "lease"; readonly untilMs: number; readonly shareKeptSinceMs: number }
  /** The assignment replaces the engine's previous assignment for the same run. */
  | { readonly kind: "assign"; readonly assignment: Assignment }
  /** The engine starts these arrivals on its free VUs, passes them on or drops them. */
  | { readonly kind: "pass"; readonly pass: Pass }
  /**
   * The shell fetches the run's files, checks that this agent may run it and has its secrets, and answers with
   * `prepared`. Until this agent is ready, it gets neither an assignment nor a phase of the run.
   */
  | { readonly kind: "prepare"; readonly run: RunId; readonly plan: Plan }
  /** The shell checks whether this agent may send the load of a run that needs no preparation, and answers with `checked`. */
  | { readonly kind: "check"; readonly run: RunId; readonly spec: RunSpec }
  /** The shell starts the load threads, has them load the code of a plan if there is one, and answers with `preloaded`. */
  | { readonly kind: "preload"; readonly run: RunId; readonly plan: Plan | null }
  /** The shell runs setup, a renewal or teardown, ends it after `timeoutMs`, and answers with `phaseEnded`. */
  | {
      readonly kind: "runPhase";
      readonly run: RunId;
      readonly plan: Plan;
      readonly phase: Phase;
      readonly setupData: string | null;
      readonly timeoutMs: number;
    }
  /** The setup or teardown is no longer wanted, because the run was stopped or another member has taken it over. */
  | { readonly kind: "cancelPhase"; readonly run: RunId; readonly phase: Phase }
  /** A run that was prepared is over, including its teardown, so the shell may drop its files. */
  | { readonly kind: "release"; readonly run: RunId }
  /** The shell fetches the files of a run that waits for its turn, and keeps them until `dropFiles`. */
  | { readonly kind: "keepFiles"; readonly run: RunId; readonly plan: Plan }
  | { readonly kind: "dropFiles"; readonly run: RunId }
  /**
   * The shell writes this state to disk before it executes the next effect. If the write fails, it invalidates the old
   * file.
   */
  | { readonly kind: "store"; readonly state: StableState | null }
  /** This agent has restarted so often that it waits `forMs` before it asks to join. */
  | { readonly kind: "joinPostponed"; readonly restarts: number; readonly forMs: number }
  | { readonly kind: "reply"; readonly token: number; readonly reply: Reply }
  | { readonly kind: "emit"; readonly event: SwarmEvent }
  /** The graceful leave is complete, so the shell may close the links. */
  | { readonly kind: "left" };

/** The API streams these events, and the log records them. */
export type SwarmEvent =
  | {
      readonly type: "joined" | "left" | "lost";
      readonly member: MemberId;
      readonly name: string;
      readonly atMs: number;
    }
  | { readonly type: "resplit"; readonly atMs: number; readonly members: number; readonly share: number }
  /** This swarm met another swarm, and both have active runs. They stay separate until one of them has no active run. */
  | { readonly type: "apart"; readonly lineage: LineageId; readonly atMs: number }
  | { readonly type: "run"; readonly run: RunId; readonly state: RunState; readonly atMs: number };

export type RunState = "scheduled" | "running" | "finished" | "stopped" | "aborted";
