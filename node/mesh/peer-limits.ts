// Limits how much of this agent's time and memory one peer may use, and blocks peers that send invalid data.
//
// The swarm key keeps outsiders out. These limits only contain bugs and floods from peers that have the key. A holder
// of the key can still:
// - publish, stop and move runs like any agent, and so direct load at anything that --allow-target admits;
// - create any number of peer ids, each with its own limits (admission.ts bounds how many are linked);
// - found its own lineage, which idle agents follow if it claims to be busy, and mislead joiners that meet it first;
// - join as a member, take a share, and generate any part of that load or none;
// - as a member, forge what other members do not sign: heartbeats, votes, locks, suspicions and views built on them;
// - as a member, vouch for members that do not exist, send reports in another's name, and report a false swarm time.
//
// It cannot forge what a member signs about itself: its weight, its addresses, and that it joins or leaves.

import { TokenBucket } from "./token-bucket.ts";

const MIB = 1024 * 1024;

/** The frame rate per peer. Agents send two to ten frames a second. Excess frames are delayed, not dropped. */
const FRAMES = { perSecond: 200, burst: 1000 };
/**
 * The byte rate per peer. Decoding takes up to 0.1 s per MiB, and the burst lets a few complete states through at once.
 */
const FRAME_BYTES = { perSecond: 2 * MIB, burst: 16 * MIB };
/** One peer may use this many ms of the main thread. Normal frames take very little, and a 1 MB plan takes 500 ms. */
const WORK = { perSecond: 100, burst: 1500 };
/** All non-members together may use this many ms of the main thread. Then they must wait, so that the load goes on. */
const NON_MEMBER_WORK = { perSecond: 200, burst: 2000 };
/**
 * The gossip message rate per peer. Run updates are rare, and excess ones are dropped because links also carry them.
 */
const MESSAGES = { perSecond: 20, burst: 200 };
/** A non-member's message counts this many times, because every member decodes and forwards it. */
const NON_MEMBER_MESSAGE_COST = 10;
const MESSAGE_BYTES = { perSecond: MIB, burst: 8 * MIB };
/**
 * The rate of all gossipsub traffic per peer, including control messages and duplicates. Gossipsub has no backpressure,
 * so a peer that exceeds it is blocked.
 */
const GOSSIP = { perSecond: 500, burst: 2000 };
/** The tolerated rate of malformed frames. Agents send none, but frames from a newer version may look malformed. */
const MALFORMED = { perSecond: 10 / 60, burst: 10 };
const REFUSED_MS = 60_000;
/** The maximum number of peers whose usage is tracked. */
const MAX_PEERS = 4096;

interface Peer {
  readonly frames: TokenBucket;
  readonly frameBytes: TokenBucket;
  readonly work: TokenBucket;
  readonly messages: TokenBucket;
  readonly messageBytes: TokenBucket;
  readonly gossip: TokenBucket;
  readonly malformed: TokenBucket;
  refusedUntilMs: number;
}

/** Tracks each peer's usage against the limits. All times are milliseconds on one monotonic clock. */
export class PeerLimits {
  readonly #refuse: (peer: string) => void;
  readonly #peers = new Map<string, Peer>();
  /** The number of times that a peer has been blocked. */
  refusals = 0;

  readonly #nonMemberWork = new TokenBucket(NON_MEMBER_WORK.perSecond, NON_MEMBER_WORK.burst, 0);

  /**
   * `refuse` must close every connection to a peer. The caller must not accept new ones while `isRefused` returns true.
   */
  constructor(refuse: (peer: string) => void) {
    this.#refuse = refuse;
  }

  /**
   * Records a frame that was read from a link. Returns how many milliseconds to wait before reading the peer's next
   * frame.
   */
  frame(peer: string, sizeBytes: number, nowMs: number): number {
    const { frames, frameBytes, work } = this.#of(peer, nowMs);
    return Math.max(frames.take(1, nowMs), frameBytes.take(sizeBytes, nowMs), work.take(0, nowMs));
  }

  /**
   * Runs `work` and charges its CPU time to the peer. Wall time would also charge the peer for time in which this process
   * was paused or waiting for a CPU. The peer's heartbeats and stops would then be held back ten times as long.
   */
  charge<T>(peer: string, isMember: boolean, work: () => T): T {
    const sinceMs = cpuMs();
    try {
      return work();
    } finally {
      this.worked(peer, cpuMs() - sinceMs, isMember, performance.now());
    }
  }

  /** Records that processing a peer's data used `workMs` of main-thread time. */
  worked(peer: string, workMs: number, isMember: boolean, nowMs: number): void {
    this.#of(peer, nowMs).work.take(workMs, nowMs);
    if (!isMember) this.#nonMemberWork.take(workMs, nowMs);
  }

  /** Returns how many milliseconds to wait before processing any more data from non-members. */
  nonMemberWaitMs(nowMs: number): number {
    return this.#nonMemberWork.take(0, nowMs);
  }

  /** Returns true if a non-member is blocked, or if its next frame would have to wait. */
  isOverLimit(peer: string, nowMs: number): boolean {
    const { frames, frameBytes, work, refusedUntilMs } = this.#of(peer, nowMs);
    const buckets = [frames, frameBytes, work, this.#nonMemberWork];
    return nowMs < refusedUntilMs || buckets.some((bucket) => bucket.take(0, nowMs) > 0);
  }

  /** Records a new gossip message from a peer. Returns true if it is within the peer's limits. */
  message(peer: string, sizeBytes: number, isMember: boolean, nowMs: number): boolean {
    const { messages, messageBytes } = this.#of(peer, nowMs);
    const cost = isMember ? 1 : NON_MEMBER_MESSAGE_COST;
    return messages.takeIfAny(cost, nowMs) && messageBytes.takeIfAny(sizeBytes, nowMs);
  }

  /** Records gossipsub items (RPCs and their messages) from a peer. Returns true if they may be processed. */
  gossip(peer: string, items: number, nowMs: number): boolean {
    const known = this.#of(peer, nowMs);
    if (nowMs < known.refusedUntilMs) return false;
    if (known.gossip.take(items, nowMs) === 0) return true;
    this.#refuseNow(peer, known, nowMs);
    return false;
  }

  /** Records that a peer sent data that no correct agent sends, and blocks the peer if that happens too often. */
  malformed(peer: string, nowMs: number): void {
    const known = this.#of(peer, nowMs);
    if (nowMs < known.refusedUntilMs || known.malformed.take(1, nowMs) === 0) return;
    this.#refuseNow(peer, known, nowMs);
  }

  isRefused(peer: string, nowMs: number): boolean {
    return nowMs < (this.#peers.get(peer)?.refusedUntilMs ?? 0);
  }

  #refuseNow(peer: string, known: Peer, nowMs: number): void {
    known.refusedUntilMs = nowMs + REFUSED_MS;
    this.refusals++;
    this.#refuse(peer);
  }

  #of(peer: string, nowMs: number): Peer {
    const known = this.#peers.get(peer);
    if (known !== undefined) return known;
    if (this.#peers.size >= MAX_PEERS) this.#forgetSome(nowMs);
    const bucket = ({ perSecond, burst }: typeof FRAMES) => new TokenBucket(perSecond, burst, nowMs);
    const fresh = {
      frames: bucket(FRAMES),
      frameBytes: bucket(FRAME_BYTES),
      work: bucket(WORK),
      messages: bucket(MESSAGES),
      messageBytes: bucket(MESSAGE_BYTES),
      gossip: bucket(GOSSIP),
      malformed: bucket(MALFORMED),
      refusedUntilMs: 0,
    };
    this.#peers.set(peer, fresh);
    return fresh;
  }

  /**
   * Forgets the unblocked peers whose buckets are all full, which loses nothing. If there are none, forgets the oldest
   * peer.
   */
  #forgetSome(nowMs: number): void {
    for (const [peer, { refusedUntilMs, ...known }] of this.#peers) {
      const buckets = Object.values(known);
      if (nowMs >= refusedUntilMs && buckets.every((bucket) => bucket.isFull(nowMs))) this.#peers.delete(peer);
    }
    if (this.#peers.size >= MAX_PEERS) this.#peers.delete(this.#peers.keys().next().value!);
  }
}

/** Returns this thread's CPU time. The call takes 1 us. Linux counts in steps of up to 4 ms, so only sums are accurate. */
function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
