// Defines the member and run records that agents replicate. Times are in swarm time, as in events.ts.

import type { Factor } from "../plan/schedule/scaling.ts";
import type { Plan } from "../plan/types.ts";

export type MemberId = string;
export type RunId = string;

/** What the swarm knows of one agent. The higher incarnation wins; only the member itself raises it. */
export interface MemberRecord {
  readonly id: MemberId;
  readonly incarnation: number;
  readonly state: "alive" | "left" | "lost";
  readonly name: string;
  readonly zone: string;
  /** Where other agents dial it. */
  readonly addresses: readonly string[];
  /** Base URL of its HTTP API. */
  readonly api: string;
  readonly weight: number;
  /** Newest view it had adopted when it wrote this: what it has promised while it is not a member of that view. */
  readonly view: number;
  /** It has a share from this instant on, agreed by the view that took it in; Infinity until then … */
  readonly fromMs: number;
  /** … until this one, agreed likewise; Infinity until then. */
  readonly untilMs: number;
}

/** A lineage is one swarm's succession of views. Its name is a digest of its founder's, 16 hexadecimal digits. */
export type LineageId = string;

/** The immutable part of a run. */
export interface RunSpec {
  readonly id: RunId;
  readonly plan: Plan;
  /** The canonical document, from which every agent parses `plan` itself. */
  readonly document: string;
  readonly planHash: string;
  readonly author: MemberId;
  readonly publishedAtMs: number;
  /** No agent offers load after this, whatever it has missed. */
  readonly notAfterMs: number;
  /** That an operator allows it, for those who ask (node/wire/permit.ts). Only carried here. */
  readonly permit?: string;
}

/** The register that changes: ordered by (sequence, author); a stop absorbs everything. */
export interface RunControl {
  readonly sequence: number;
  readonly author: MemberId;
  /** null while the run waits for `start.minAgents`. */
  readonly startAtMs: number | null;
  /** The lineage whose members offer its load, from the moment it has a start; null until then. */
  readonly lineage: LineageId | null;
  readonly stopAtMs: number | null;
  readonly stopReason: StopReason | null;
  /** The latest order on its rate, and all factors there were; absent: there was none. */
  readonly scaling?: { readonly orderedAtMs: number; readonly factors: readonly Factor[] };
}

/** `finished`: there was nothing more to do before the planned end. */
export type StopReason = "stopped" | "aborted" | "finished";

export interface RunRecord {
  readonly spec: RunSpec;
  readonly control: RunControl;
}
