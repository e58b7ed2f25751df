// Everything that enters the swarm machine (In) and everything that leaves it (Effect). Plain data.
//
// Times are swarm time, milliseconds since the Unix epoch on a clock that the agents share, unless called local: those are
// on the agent's own monotonic clock, which only the machine knows how to turn into swarm time.

import type { Snapshot } from "../metrics/results.ts";
import type { Assignment } from "../plan/schedule/schedule.ts";
import type { Plan } from "../plan/types.ts";
import type { Frame } from "./frame.ts";
import type { LineageId, MemberId, MemberRecord, RunId, RunRecord } from "./records.ts";
import type { Summary } from "./summary-type.ts";

/** What an agent is when it starts. */
export interface SelfDescription {
  readonly id: MemberId;
  readonly name: string;
  readonly zone: string;
  readonly addresses: readonly string[];
  readonly api: string;
  /** Capacity relative to other agents: its number of workers. */
  readonly weight: number;
  /** From publishing to the first arrival at least: the plan must have reached everybody. 0 for a swarm of one. */
  readonly startLeadMs: number;
}

/** A member of the agreed view, and the part of the rate it carries now, 0..1. */
export interface MemberShare {
  readonly member: MemberRecord;
  readonly share: number;
}

export type In =
  | { readonly kind: "linkUp"; readonly peer: MemberId }
  | { readonly kind: "linkDown"; readonly peer: MemberId }
  /** The link closed without goodbye and dialling again was refused. */
  | { readonly kind: "refused"; readonly peer: MemberId }
  | { readonly kind: "frame"; readonly from: MemberId; readonly frame: Frame }
  | { readonly kind: "wake" }
  | {
      readonly kind: "publish";
      readonly token: number;
      readonly plan: Plan;
      readonly document: string;
      readonly planHash: string;
      /** Hash of the idempotency key: same key, same run, for ever. Without one, a plan is one run until that has ended. */
      readonly keyHash: string | null;
      readonly permit?: string;
      /** At least so long before it starts, milliseconds: its load engines need the time. */
      readonly leadMs?: number;
    }
  | { readonly kind: "stop"; readonly token: number; readonly run: RunId | "all" }
  /** `factor` times what the plan says, from the moment on by which all have heard of it. */
  | { readonly kind: "scale"; readonly token: number; readonly run: RunId; readonly factor: number }
  | { readonly kind: "summarise"; readonly token: number; readonly run: RunId }
  /** From the own load engine, about once a second while a run lasts. */
  | { readonly kind: "report"; readonly snapshot: Snapshot }
  | { readonly kind: "leave" };

export type Reply =
  | { readonly kind: "published"; readonly run: RunRecord; readonly created: boolean }
  | { readonly kind: "stopped"; readonly runs: readonly RunId[] }
  | { readonly kind: "scaled"; readonly run: RunRecord; readonly fromMs: number | null }
  /** It will have ended by then, or has been changed as often as may be. */
  | { readonly kind: "notScaled"; readonly because: "over" | "tooOften" }
  /** This agent sees no majority of its swarm, which would not hear of it. */
  | { readonly kind: "cutOff" }
  | { readonly kind: "summary"; readonly summary: Summary }
  | { readonly kind: "unknownRun" }
  | { readonly kind: "tooManyRuns" }
  /** The key named a run that ended so long ago that nothing is known of it any more. */
  | { readonly kind: "keySpent" };

export type Effect =
  /** To a linked peer, or to any member: the shell dials where there is no link. */
  | { readonly kind: "send"; readonly to: MemberId; readonly frame: Frame }
  /** To everybody at once (gossipsub): rare and urgent things. */
  | { readonly kind: "broadcast"; readonly frame: Frame }
  /** Hold links to these members; the shell redials for ever. Others may stay linked. */
  | { readonly kind: "neighbours"; readonly members: readonly MemberRecord[] }
  /** Its link closed: dial it again at once, to learn whether the network failed or the process is gone. */
  | { readonly kind: "probe"; readonly member: MemberRecord }
  /** A link that is not needed any more: close it once what was sent before has gone. */
  | { readonly kind: "unlink"; readonly peer: MemberId }
  /** Call with `wake` at this local time; replaces the instant asked for before. */
  | { readonly kind: "wakeAt"; readonly atMs: number }
  /** Swarm time is local time plus this from now on. */
  | { readonly kind: "clock"; readonly offsetMs: number }
  /** No load is offered after this local time, whatever else was said; Infinity: no bound. Often renewed. */
  | { readonly kind: "lease"; readonly untilMs: number }
  /** Replaces what the engine was told of this run. */
  | { readonly kind: "assign"; readonly assignment: Assignment }
  | { readonly kind: "answer"; readonly token: number; readonly reply: Reply }
  | { readonly kind: "emit"; readonly event: SwarmEvent }
  /** The leave is complete: links may be closed. */
  | { readonly kind: "left" };

/** What the API streams and the log records. */
export type SwarmEvent =
  | {
      readonly type: "joined" | "left" | "lost";
      readonly member: MemberId;
      readonly name: string;
      readonly atMs: number;
    }
  | { readonly type: "resplit"; readonly atMs: number; readonly members: number; readonly share: number }
  /** Another swarm was met that has runs on as well: both go on apart until one of them has none. */
  | { readonly type: "apart"; readonly lineage: LineageId; readonly atMs: number }
  | { readonly type: "run"; readonly run: RunId; readonly state: RunState; readonly atMs: number };

export type RunState = "scheduled" | "running" | "finished" | "stopped" | "aborted";
