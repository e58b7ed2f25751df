// Defines the state that this agent keeps for each linked peer.

import type { PeerStatus } from "../frame.ts";
import { LONG_AGO } from "../limits.ts";
import type { MemberId } from "../records.ts";
import type { Neighbour } from "./time-sync.ts";

/** All times in a `Peer` are on the local clock. */
export interface Peer {
  readonly id: MemberId;
  readonly clock: Neighbour;
  /** The last status that the peer sent, or null if it has sent none. */
  peerStatus: PeerStatus | null;
  heardMs: number;
  pulledMs: number;
  /** The peer has not yet responded to the last request for its full state. */
  owesState: boolean;
  /** How often this agent pulled the peer's state without joining the peer's swarm, which may lack a majority. */
  failedPulls: number;
  /** The full state was last sent to the peer at this time. */
  stateSentMs: number;
  /** The peer's digest has differed from this agent's since this time. The value is Infinity while they match. */
  differsMs: number;
  /** The link was last needed at this time. */
  usedMs: number;
  /** The view in which the peer was last skipped by gossip because it is not a neighbour, or 0 if it was not skipped. */
  leftOutIn: number;
  /** At the last flush, the peer was known to vote in the place of a dead member. */
  votesForPredecessor: boolean;
  /** The link is being closed deliberately. */
  isLeaving: boolean;
  /** This agent has asked the shell to close the link. */
  isUnlinked: boolean;
}

export function newPeer(id: MemberId, clock: Neighbour, localMs: number): Peer {
  return {
    id,
    clock,
    peerStatus: null,
    heardMs: localMs,
    pulledMs: LONG_AGO,
    owesState: false,
    failedPulls: 0,
    stateSentMs: LONG_AGO,
    differsMs: Number.POSITIVE_INFINITY,
    usedMs: localMs,
    leftOutIn: 0,
    votesForPredecessor: false,
    isLeaving: false,
    isUnlinked: false,
  };
}
