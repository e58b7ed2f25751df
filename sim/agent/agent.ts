// Defines a simulated agent (its state machine, clock, load engine and process state) and the ends of its links.

import type { Frame } from "../../node/core/frame.ts";
import type { MemberId, MemberRecord } from "../../node/core/records.ts";
import type { StableState } from "../../node/core/stable-state.ts";
import { RETRANSMIT_MS } from "../base/latency.ts";
import type { LocalClock } from "./clock.ts";
import type { SimulatedEngine } from "./engine.ts";
import type { Machine } from "./inspect.ts";

/** In the state `unplugged` the agent's host has lost power, so its connections neither close nor respond. */
export type AgentState = "running" | "crashed" | "unplugged" | "left";

/** A connection attempt that is in progress. */
export interface Dial {
  /**
   * If true, the state machine is notified of a refusal. This holds for wanted members, but not for discovery dials.
   */
  reportsRefusal: boolean;
  /** These frames are sent as soon as the link is up. */
  readonly frames: Frame[];
  readonly deadlineMs: number;
}

/** An event that waits until the stalled main thread of an agent runs again. */
interface PendingEvent {
  readonly kind: number;
  readonly subject: unknown;
  readonly payload: unknown;
}

export interface AgentParts {
  readonly index: number;
  readonly id: MemberId;
  readonly realm: number;
  readonly zone: string;
  readonly clock: LocalClock;
  readonly machine: Machine;
  readonly engine: SimulatedEngine;
  readonly startedAtMs: number;
}

export class Agent {
  readonly index: number;
  readonly id: MemberId;
  readonly zone: string;
  /** Agents discover only the addresses of agents in the same realm, as if each realm had its own DNS name. */
  realm: number;
  readonly clock: LocalClock;
  readonly machine: Machine;
  readonly engine: SimulatedEngine;
  /** This time and all other times in this class are virtual milliseconds since the simulation began. */
  readonly startedAtMs: number;
  state: AgentState = "running";
  /** This is what the agent's state directory holds. */
  stableState: StableState | null = null;
  /** This agent's end of each of its links, keyed by the peer's id. */
  readonly links = new Map<MemberId, LinkEnd>();
  wanted: readonly MemberRecord[] = [];
  readonly dialling = new Map<MemberId, Dial>();
  nextDiscoveryMs = 0;
  /**
   * `wakeAtMs` is the wake-up time that the state machine requested, and `timerAtMs` is the time of the queued timer
   * event.
   */
  wakeAtMs = Number.POSITIVE_INFINITY;
  timerAtMs = Number.POSITIVE_INFINITY;
  /** The main thread is stalled until `stalledUntilMs`, and the load threads are frozen until `frozenUntilMs`. */
  stalledUntilMs = Number.NEGATIVE_INFINITY;
  frozenUntilMs = Number.NEGATIVE_INFINITY;
  isStalled = false;
  isFrozen = false;
  readonly inbox: PendingEvent[] = [];

  constructor(parts: AgentParts) {
    this.index = parts.index;
    this.id = parts.id;
    this.realm = parts.realm;
    this.zone = parts.zone;
    this.clock = parts.clock;
    this.machine = parts.machine;
    this.engine = parts.engine;
    this.startedAtMs = parts.startedAtMs;
  }

  get isRunning(): boolean {
    return this.state === "running";
  }
}

/** The end of a link that the agent `from` holds. It carries the frames that travel from `from` to `to`. */
export class LinkEnd {
  /** The index at which `Links` stores the arrival time of the last frame sent from this end. */
  readonly index: number;
  readonly from: Agent;
  readonly to: Agent;
  /** The other end of the same link, which carries frames in the opposite direction. */
  back!: LinkEnd;
  /** True while the agent `from` keeps this end of the link open. */
  isUp = true;
  /** True if `from` has closed this end on purpose and waits for the peer to close. Late frames then cause no reset. */
  lingers = false;
  /** True if new frames must wait, because the path is partitioned or an earlier frame has not been delivered yet. */
  isHeld: boolean;
  /**
   * These fields hold the unacknowledged frames, the time since which they have waited, and the retransmission delay.
   */
  held: Frame[] = [];
  heldSinceMs = 0;
  retryMs = RETRANSMIT_MS;

  constructor(index: number, from: Agent, to: Agent, isHeld: boolean) {
    this.index = index;
    this.from = from;
    this.to = to;
    this.isHeld = isHeld;
  }
}
