// Converts the membership messages to and from their wire form: peer status, views, heartbeats, ballots and suspicions.
//
// Window numbers are around 3.4e9, so they are sent as offsets from the base, the window in which the frame was sent.

import type {
  Suspicion,
  Adoption,
  Ballot,
  Chain,
  ClockReading,
  Commit,
  Echo,
  Frame,
  Heartbeat,
  PeerStatus,
  View,
  ViewChange,
  ViewMember,
} from "../core/frame.ts";
import { ascendingFromGaps, bitsetsToWire, gapsOf, bitsetFromWire } from "./bitset.ts";
import { MAX_POSITIONS, MAX_WORKERS } from "./bounds.ts";
import { choice, count, identifier, invalid, list, type Loose, messages, number, required, timeMs } from "./check.ts";

/** The length of a time window, as used by `baseOf`. It is part of the wire format, so it does not follow `WINDOW_MS`. */
const BASE_MS = 500;
/** A window number above this is invalid: 2^40 half seconds are 17,000 years. */
const MAX_WINDOW = 2 ** 40;
/** The maximum weight in a view, in hundredths of a worker. A larger weight is an attack or a bug. */
const MAX_WEIGHT = 100 * MAX_WORKERS;
/** The maximum factor by which a member may ask the swarm to stretch its timeouts. Agents ask for at most 16. */
const MAX_SLOWDOWN = 64;
/** Maps the wire's `rank` to the core's. No agent sends 1. */
const RANKS = [0, 0, 2] as const;
const KINDS = ["none", "silent", "closed"] as const;

/** Returns the time window in which a frame was sent. The frame's other window numbers are offsets from this base. */
export function baseOf(peerStatus: Frame["peerStatus"]): number {
  return peerStatus === undefined ? 0 : Math.floor(peerStatus.sentAtMs / BASE_MS);
}

export function peerStatusFromWire(wire: Loose): PeerStatus {
  const runs = count(wire, "runs");
  const longLeaseUntil = count(wire, "longLeaseUntil");
  return {
    lineage: identifier(wire, "lineage"),
    bornMs: timeMs(wire, "bornMs"),
    rank: choice(wire, "rank", RANKS),
    view: count(wire, "view"),
    digest: count(wire, "digest"),
    ...(runs === 0 ? {} : { runs }),
    sentAtMs: timeMs(wire, "sentAtMs"),
    idleFrom: count(wire, "idleFrom"),
    ...(longLeaseUntil === 0 ? {} : { longLeaseUntil }),
  };
}

export function heartbeatToWire(heartbeat: Heartbeat, base: number): Loose {
  const { view, window, present, excluded, slowdown, grantsLongLease } = heartbeat;
  return { view, window: distance(window, base), ...bitsetsToWire({ present, excluded }), slowdown, grantsLongLease };
}

export function heartbeatFromWire(wire: Loose, base: number): Heartbeat {
  const slowdown = count(wire, "slowdown", MAX_SLOWDOWN);
  return {
    view: count(wire, "view"),
    window: windowFrom(wire, "window", base),
    excluded: bitsetFromWire(wire, "excluded"),
    present: bitsetFromWire(wire, "present"),
    ...(slowdown > 1 ? { slowdown } : {}),
    ...(wire["grantsLongLease"] === true ? { grantsLongLease: true } : {}),
  };
}

export function adoptionToWire({ view, members, byWindow }: Adoption): Loose {
  return { view, ...bitsetsToWire({ members }), byWindow };
}

export function adoptionFromWire(wire: Loose): Adoption {
  const members = bitsetFromWire(wire, "members");
  return { view: count(wire, "view"), members, byWindow: count(wire, "byWindow") };
}

export function ballotToWire({ view, ballot, change, changeDigest, votes, locks }: Ballot, base: number): Loose {
  return {
    view,
    ballot: distance(ballot, base),
    change: changeToWire(change, base),
    changeDigest,
    ...bitsetsToWire({ votes, locks }),
  };
}

export function ballotFromWire(wire: Loose, base: number): Ballot {
  const changeDigest = count(wire, "changeDigest");
  return {
    view: count(wire, "view"),
    ballot: windowFrom(wire, "ballot", base),
    change: changeFromWire(required(wire, "change"), base),
    ...(changeDigest > 0 && { changeDigest }),
    votes: bitsetFromWire(wire, "votes"),
    locks: bitsetFromWire(wire, "locks"),
  };
}

export function suspicionToWire(suspicion: Suspicion): Loose {
  return { ...suspicion, kind: KINDS.indexOf(suspicion.kind) };
}

export function suspicionFromWire(wire: Loose): Suspicion {
  return {
    view: count(wire, "view"),
    target: count(wire, "target", MAX_POSITIONS - 1),
    observer: count(wire, "observer", MAX_POSITIONS - 1),
    version: count(wire, "version"),
    kind: choice(wire, "kind", KINDS),
  };
}

export function clockFromWire(wire: Loose): ClockReading {
  const offsetMs = number(wire, "offsetMs", -Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
  return { member: identifier(wire, "member"), offsetMs, atMs: timeMs(wire, "atMs") };
}

export function echoFromWire(wire: Loose): Echo {
  return { sentAtMs: timeMs(wire, "sentAtMs"), heldMs: timeMs(wire, "heldMs") };
}

export function commitToWire({ number: made, ballot, change, locks }: Commit, base: number): Loose {
  return {
    number: made,
    ballot: distance(ballot, base),
    change: changeToWire(change, base),
    ...bitsetsToWire({ locks }),
  };
}

export function commitFromWire(wire: Loose, base: number): Commit {
  return {
    number: count(wire, "number"),
    ballot: windowFrom(wire, "ballot", base),
    change: changeFromWire(required(wire, "change"), base),
    locks: bitsetFromWire(wire, "locks"),
  };
}

export function chainToWire(chain: Chain, base: number): Loose {
  const { number: first, fromWindow, members } = chain.base;
  return {
    base: {
      number: first,
      fromWindow: distance(fromWindow, base),
      members: members.map((member) => viewMemberToWire(member, fromWindow)),
    },
    commits: chain.commits.map((commit) => commitToWire(commit, base)),
  };
}

export function chainFromWire(wire: Loose, base: number): Chain {
  return {
    base: viewFromWire(required(wire, "base"), base),
    commits: messages(wire, "commits").map((commit) => commitFromWire(commit, base)),
  };
}

function viewFromWire(wire: Loose, base: number): View {
  const fromWindow = windowFrom(wire, "fromWindow", base);
  return { number: count(wire, "number"), fromWindow, members: viewMembersFromWire(wire, "members", fromWindow) };
}

function changeToWire({ fromWindow, removed, added, reweighed }: ViewChange, base: number): Loose {
  return {
    fromWindow: distance(fromWindow, base),
    removed: gapsOf(removed),
    added: added.map((member) => viewMemberToWire(member, fromWindow)),
    reweighed,
  };
}

function changeFromWire(wire: Loose, base: number): ViewChange {
  const fromWindow = windowFrom(wire, "fromWindow", base);
  let last = -1;
  const reweighed = messages(wire, "reweighed").map((entry) => {
    const position = count(entry, "position", MAX_POSITIONS - 1);
    if (position <= last) throw invalid("reweighed positions do not ascend");
    last = position;
    return { position, weight: weightFrom(entry) };
  });
  return {
    fromWindow,
    removed: ascendingFromGaps(list(wire, "removed") as readonly number[], "removed"),
    added: viewMembersFromWire(wire, "added", fromWindow),
    reweighed,
  };
}

function viewMemberToWire({ id, incarnation, weight, fromWindow }: ViewMember, viewFromWindow: number): Loose {
  return { id, incarnation, weight, fromWindow: distance(fromWindow, viewFromWindow) };
}

function viewMembersFromWire(wire: Loose, field: string, viewFromWindow: number): ViewMember[] {
  let last = "";
  return messages(wire, field).map((entry) => {
    const id = identifier(entry, "id");
    if (id <= last) throw invalid(`${field} of a view do not ascend by id`);
    last = id;
    return {
      id,
      incarnation: count(entry, "incarnation"),
      weight: weightFrom(entry),
      fromWindow: windowFrom(entry, "fromWindow", viewFromWindow),
    };
  });
}

/** Reads the weight of a view member, which must be an integer of at least 1. */
function weightFrom(wire: Loose): number {
  const weight = count(wire, "weight", MAX_WEIGHT);
  if (weight === 0) throw invalid("weight is 0");
  return weight;
}

/** Returns a window's offset from the base, or undefined for 0 so that the field is not sent. */
function distance(window: number, base: number): number | undefined {
  return window - base || undefined;
}

function windowFrom(wire: Loose, field: string, base: number): number {
  const window = base + number(wire, field, -2 * MAX_WINDOW, 2 * MAX_WINDOW);
  if (Math.abs(window) > MAX_WINDOW) throw invalid(`${field} is outside the valid range of windows`);
  return window;
}
