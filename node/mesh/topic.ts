// Handles the gossipsub topic for runs. Messages are validated before forwarding, so invalid ones travel only one hop.

import { type GossipSub, TopicValidatorResult } from "@libp2p/gossipsub";
import type { PeerId } from "@libp2p/interface";
import type { Frame } from "../core/frame.ts";
import { invalid } from "../wire/check.ts";
import { decodeFrame } from "../wire/codec.ts";
import type { Operators } from "../wire/permit.ts";
import { TOPIC } from "./host.ts";
import type { PeerLimits } from "./peer-limits.ts";

export interface TopicEvents {
  /** Returns true if the peer is in the agreed view. */
  isMember(peer: string): boolean;
  /** Called for every new gossip message, before it is validated. */
  heard(sizeBytes: number): void;
  /** Called with each valid gossip frame, which contains only runs. */
  frame(frame: Frame): void;
  /** Called for a message that no correct agent sends. `peer` is the last forwarder, not necessarily the author. */
  malformed(peer: string, sizeBytes: number, cause: unknown): void;
  /** Called when a message exceeds its sender's rate limit and is neither accepted nor forwarded. */
  dropped(): void;
  /** Called for a message that was already received through another peer. */
  repeated(): void;
}

/**
 * The gossipsub internals that are used to count incoming traffic. Gossipsub itself limits only the contents of a
 * single RPC and exposes no such counts.
 */
interface Receiver {
  handleReceivedRpc(from: PeerId, rpc: { readonly messages: readonly unknown[] }): Promise<void>;
  validateReceivedMessage(from: PeerId, message: unknown): Promise<{ readonly code: string }>;
  getMeshPeers(topic: string): readonly string[];
}

/** Returns how many peers subscribe to the topic, and how many of those forward every message to this agent. */
export function peersOfTopic(pubsub: GossipSub): { readonly listeners: number; readonly mesh: number } {
  const { length: mesh } = (pubsub as unknown as Receiver).getMeshPeers(TOPIC);
  return { listeners: pubsub.getSubscribers(TOPIC).length, mesh };
}

export function listenToTopic(
  pubsub: GossipSub,
  limits: PeerLimits,
  operators: Operators | null,
  events: TopicEvents,
): void {
  const receiver = pubsub as unknown as Receiver;
  const receive = receiver.handleReceivedRpc.bind(pubsub);
  receiver.handleReceivedRpc = async (from, rpc) => {
    if (limits.gossip(from.toString(), 1 + rpc.messages.length, performance.now())) await receive(from, rpc);
  };
  const validate = receiver.validateReceivedMessage.bind(pubsub);
  receiver.validateReceivedMessage = async (from, message) => {
    const result = await validate(from, message);
    if (result.code === "duplicate") events.repeated();
    return result;
  };
  pubsub.topicValidators.set(TOPIC, (from, { data }) => {
    const peer = from.toString();
    const nowMs = performance.now();
    events.heard(data.length);
    const isMember = events.isMember(peer);
    if (!limits.message(peer, data.length, isMember, nowMs) || (!isMember && limits.nonMemberWaitMs(nowMs) > 0)) {
      events.dropped();
      return TopicValidatorResult.Ignore;
    }
    try {
      const refused = operators?.refused;
      limits.charge(peer, isMember, () => events.frame(decodeRuns(data, operators)));
      // A refused run is forwarded only over the links. Its sender is not penalised, because it may not have operators configured yet.
      return operators?.refused === refused ? TopicValidatorResult.Accept : TopicValidatorResult.Ignore;
    } catch (cause) {
      events.malformed(peer, data.length, cause);
      return TopicValidatorResult.Reject;
    }
  });
  pubsub.subscribe(TOPIC);
}

/** Decodes a gossip message and rejects it unless it contains only runs, since nothing else needs to reach all agents. */
function decodeRuns(bytes: Uint8Array, operators: Operators | null): Frame {
  const refused = operators?.refused;
  // Skipped runs are answered when they come over a link.
  const { skipped: _skipped, ...frame } = decodeFrame(bytes, null, operators);
  const isRefused = operators?.refused !== refused && Object.keys(frame).length === 0;
  if (!isRefused && Object.keys(frame).join() !== "runs")
    throw invalid("a gossip message must contain runs and nothing else");
  return frame;
}
