// Defines the network interface that the agent uses, and a no-op implementation for a swarm of one agent.

import type { Duplex } from "node:stream";
import type { TimeoutScale } from "../core/agreement/failure-detector/slowdown.ts";
import type { Frame } from "../core/frame.ts";
import type { MemberId, MemberRecord } from "../core/records.ts";
import type { BlobRef } from "../plan/types.ts";
import type { TrafficCount } from "./traffic.ts";

/** The fields of a member record that are needed to dial the member. */
export type Reachable = Pick<MemberRecord, "id" | "addresses">;

export interface Network {
  /** This agent's own addresses, which other agents can dial. */
  readonly addresses: readonly string[];
  readonly blobs: BlobNetwork;
  /**
   * `calls` carries the history of runs, and `samples` carries metric samples. `values` and `messages` carry the data
   * that scripts share.
   */
  readonly calls: CallNetwork;
  readonly samples: CallNetwork;
  readonly values: CallNetwork;
  readonly messages: StreamNetwork;
  /** Carries metric pushes that a leaving agent could not deliver. It accepts former members as senders. */
  readonly pushes: CallNetwork;
  /** Carries a stop to the members that may have load without a run. */
  readonly stops: CallNetwork;
  /** Carries the members' checks of themselves, for `status`. */
  readonly checks: CallNetwork;
  /** Sends a frame to a member, dialling it first if there is no link. Never throws; lost frames are counted. */
  send(to: Reachable, frame: Frame): void;
  broadcast(frame: Frame): void;
  /** Keeps links to these members, redialling them indefinitely. Each call replaces the previous set. */
  hold(members: readonly MemberRecord[]): void;
  /** Dials a member now. The `refused` event follows if nothing listens at its addresses any more. */
  probe(member: Reachable): void;
  /** Flushes queued frames and closes the link to a peer. The `linkDown` event follows when it is closed. */
  unlink(peer: MemberId): void;
  counters(): NetworkCounters;
  stop(): Promise<void>;
}

/** A request or a response may have this size. Each is held in memory as a whole. */
export const MAX_CALL_BYTES = 16 * 1024 * 1024;

/** Carries requests between members. */
export interface CallNetwork {
  /** Begins to respond to the requests of members. */
  serve(respond: (request: Buffer) => Promise<Uint8Array>): Promise<void>;
  /** Dials the member if necessary, and rejects if it does not respond. */
  call(to: Reachable, request: Uint8Array): Promise<Buffer>;
}

/** A `CallNetwork` that also has long-lived streams, which begin with a request. */
export interface StreamNetwork extends CallNetwork {
  accept(take: (request: Buffer, stream: Duplex) => void): Promise<void>;
  open(to: Reachable, request: Uint8Array): Promise<Duplex>;
}

export type ReadOutcome = "complete" | "missing" | "busy";

/** Carries the files of runs. A method that takes a peer dials it if necessary, and rejects if the transfer fails. */
export interface BlobNetwork {
  /** Begins to respond to the requests of peers. */
  serve(source: BlobSource): Promise<void>;
  /** Returns the peers that this agent is connected to. */
  linked(): MemberId[];
  /** Passes the bytes of a file to `take` in order, starting at `offset`. The caller must verify them. */
  read(from: Reachable, file: BlobRef, offset: number, take: (bytes: Uint8Array) => void): Promise<ReadOutcome>;
  /** Asks a member to fetch a file from this agent. Resolves to whether the member then has it. */
  offer(to: Reachable, file: BlobRef, signal: AbortSignal): Promise<boolean>;
  /** Counts a file with a wrong hash against the peer that sent it. */
  reportCorrupt(peer: MemberId): void;
}

export interface BlobContent {
  readonly byteLength: number;
  /** Returns a copy, so that no layer below can encrypt the store's memory in place. */
  read(offset: number, sizeBytes: number): Uint8Array | Promise<Uint8Array>;
}

/** What an agent does for peers that read or offer a file. */
export interface BlobSource {
  get(sha256: string): BlobContent | undefined;
  /** Fetches a file that a member offers. Resolves to whether this agent then has it. */
  keep(file: BlobRef, from: MemberId): Promise<boolean>;
}

/** Network statistics. The counters are cumulative since the agent started. */
export interface NetworkCounters {
  /** The number of frames dropped for lack of a link or because a peer was slow, plus rate-limited gossip messages. */
  readonly framesDropped: number;
  /** The number of frames and gossip messages that failed to decode or that no correct agent would send. */
  readonly framesRefused: number;
  /** The number of member records that were rejected because their member had not signed them. */
  readonly membersRefused: number;
  /** The number of times that a peer was blocked for a minute for sending invalid or excessive messages. */
  readonly peersRefused: number;
  /** The number of connections refused by the per-address rate limit or by the limit on non-members. */
  readonly connectionsRefused: number;
  /** The number of links that are currently up. */
  readonly links: number;
  readonly traffic: readonly TrafficCount[];
  readonly gossip: GossipCounters;
}

export interface GossipCounters {
  /** The number of gossip messages that had already been received. */
  readonly duplicates: number;
  /** `listeners` counts the peers subscribed to the topic. `mesh` counts those that forward every message to us. */
  readonly listeners: number;
  readonly mesh: number;
}

/** The callbacks through which a network reports events to the agent and looks up membership. */
export interface NetworkEvents {
  /** Returns true if the peer is in the agreed view. */
  isMember(peer: MemberId): boolean;
  /** Returns true if the peer is in the agreed view or was in an earlier one. */
  wasMember(peer: MemberId): boolean;
  /** Returns true if the peer advertises this address. */
  isAt(peer: MemberId, address: string): boolean;
  /** Returns the addresses that the members of the agreed view advertise. */
  memberAddresses(): ReadonlySet<string>;
  zoneOf(member: MemberId): string | undefined;
  /** Returns the members that relay connections to agents that can only dial out. */
  relays(): readonly Reachable[];
  /** Stretches the timeouts of dials while agents are short of CPU. */
  slowdown(): TimeoutScale;
  linkUp(peer: MemberId): void;
  linkDown(peer: MemberId): void;
  /** Called when a dial was refused, which means that the member's process is gone. */
  refused(peer: MemberId): void;
  /** Called with each frame from a link, after it has been decoded and validated. */
  frame(from: MemberId, frame: Frame): void;
  /** Called with each validated frame from gossipsub. There is no sender, because only the last forwarder is known. */
  topic(frame: Frame): void;
}

const NO_CALLS: CallNetwork = {
  serve: () => Promise.resolve(),
  call: () => Promise.reject(new Error("this agent has no peers")),
};

/** A network without peers or libp2p, used by `loadswarm run` with one agent. */
export const SOLO: Network = {
  addresses: [],
  blobs: {
    serve: () => Promise.resolve(),
    linked: () => [],
    read: () => Promise.resolve("missing"),
    offer: () => Promise.resolve(false),
    reportCorrupt() {},
  },
  calls: NO_CALLS,
  samples: NO_CALLS,
  values: NO_CALLS,
  messages: { ...NO_CALLS, accept: () => Promise.resolve(), open: () => Promise.reject(new Error("it has no peers")) },
  pushes: NO_CALLS,
  stops: NO_CALLS,
  checks: NO_CALLS,
  send() {},
  broadcast() {},
  hold() {},
  probe() {},
  unlink() {},
  counters: () => {
    const gossip = { duplicates: 0, listeners: 0, mesh: 0 };
    return {
      framesDropped: 0,
      framesRefused: 0,
      membersRefused: 0,
      peersRefused: 0,
      connectionsRefused: 0,
      links: 0,
      traffic: [],
      gossip,
    };
  },
  stop: () => Promise.resolve(),
};
