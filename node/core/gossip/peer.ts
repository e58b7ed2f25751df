// A linked agent, as this one remembers what was said over their link.

import type { PeerStatus } from "../frame.ts";
import type { MemberId } from "../records.ts";
import type { Neighbour } from "./time-sync.ts";

export const LONG_AGO = Number.NEGATIVE_INFINITY;

/** Times are local. */
export interface Peer {
  readonly id: MemberId;
  readonly clock: Neighbour;
  /** As it last said; null if it has not. */
  peerStatus: PeerStatus | null;
  heardMs: number;
  pulledMs: number;
  /** How often it was asked for a lineage that I was to follow, and did not: there may be no majority there. */
  inVain: number;
  /** When it was last told everything. */
  toldMs: number;
  /** Since when it has known other things than I; Infinity while it does not. */
  differsMs: number;
  /** When the link was last of use. */
  usedMs: number;
  /** The view in which it was last left out of the news, being no neighbour; 0 if it was told them. */
  leftOutIn: number;
  /** The link is closing on purpose. */
  isLeaving: boolean;
  /** I have asked for that. */
  isUnlinked: boolean;
}

export function newPeer(id: MemberId, clock: Neighbour, localMs: number): Peer {
  return {
    id,
    clock,
    peerStatus: null,
    heardMs: localMs,
    pulledMs: LONG_AGO,
    inVain: 0,
    toldMs: LONG_AGO,
    differsMs: Number.POSITIVE_INFINITY,
    usedMs: localMs,
    leftOutIn: 0,
    isLeaving: false,
    isUnlinked: false,
  };
}
