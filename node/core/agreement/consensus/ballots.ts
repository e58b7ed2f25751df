// Members agree on the next view with a leaderless variant of Paxos. A ballot is numbered by the window in which it opened.
//
// A vote is Paxos's promise: the member takes no further part in lower ballots. A member that sees a quorum of votes
// locks the proposal, which is Paxos's accept, and a quorum of locks commits it. Votes and locks are gossiped as bitmaps.
// Any two quorums share a member, so a later quorum of votes includes one that has locked, and votes for the same change.

import { assert } from "../../assert.ts";
import { type Dropped, nothingDropped } from "../../dropped.ts";
import type { Ballot, Commit, Bitset, ViewChange } from "../../frame.ts";
import {
  BALLOTS_KEPT,
  LOCKED_WINDOWS,
  MAX_SMALL_CHANGE,
  MAX_TIMEOUT_WINDOWS,
  SLOW_ACTIVATION_WINDOWS,
  TIMEOUT_WINDOWS,
} from "../../limits.ts";
import type { Promises } from "../../stable-state.ts";
import {
  count,
  emptyBitset,
  complement,
  fits,
  has,
  insert,
  insertAll,
  isEmpty,
  EMPTY_BITSET,
} from "../../view/bitset.ts";
import { hash32 } from "../../view/rings.ts";
import { type AgreedView, hasSameMembers, keyOf } from "../../view/view.ts";
import { NO_SLOWDOWN, type TimeoutScale } from "../failure-detector/slowdown.ts";

/**
 * Returns the window from which members that locked a proposal in `ballot` stop sending heartbeats under the old view.
 */
export function boundFrom(ballot: number): number {
  return ballot + LOCKED_WINDOWS;
}

/** Returns a 52-bit hash of a change, enough to distinguish the few proposals of one ballot. The result is never 0. */
function digestOf(key: string): number {
  return 1 + hash32(key, 1) * 2 ** 20 + (hash32(key, 2) >>> 12);
}

const NO_PROMISES: Promises = { floor: Number.NEGATIVE_INFINITY, lock: null };

interface Proposal {
  readonly ballot: number;
  readonly change: ViewChange;
  readonly key: string;
  /** A hash that replaces a large change in repeated messages. It is 0 for a small change, which is always sent in full. */
  readonly digest: number;
  readonly votes: Uint32Array;
  readonly locks: Uint32Array;
  /** True if any member is known to have locked this proposal. */
  isLocked: boolean;
  isUnsent: boolean;
  /** True once this agent has gossiped the full change. A neighbour that connects later gets it on connecting. */
  wasSent: boolean;
}

/**
 * Holds the ballots that decide the next view. Safety rests on three rules: a member votes only in ever higher ballots,
 * plus the two rules that are marked "Safety rule" below.
 */
export class Ballots {
  readonly #view: AgreedView;
  /** The position in the view for which this agent votes, or -1 if it only follows the ballots. */
  #self: number;
  #promises = NO_PROMISES;
  readonly #proposals = new Set<Proposal>();
  /** Proposals are indexed first by the key of their change, which is a long string, and then by ballot number. */
  readonly #byKey = new Map<string, Map<number, Proposal>>();
  #updates: Proposal[] = [];
  #vote: Proposal | null = null;
  /** This agent's last lock. Assertions use it instead of the gossiped `locks` bitmap, which a peer could forge. */
  #lock: Proposal | null = null;
  /** This agent casts no further vote in a ballot with this number or a lower one. */
  #floor = Number.NEGATIVE_INFINITY;
  /** This agent last voted or locked in `#votedWindow`. From `#retryWindow` on, it may vote for the same change again. */
  #votedWindow = 0;
  #retryWindow = 0;
  #timeoutWindows = TIMEOUT_WINDOWS;

  /** The ballot number at which the proposal table overflowed. New unlocked proposals up to this number are dropped. */
  #fullUpTo = Number.NEGATIVE_INFINITY;

  readonly #dropped: Dropped;
  readonly #slowdown: TimeoutScale;

  constructor(view: AgreedView, self: number, dropped = nothingDropped(), slowdown = NO_SLOWDOWN) {
    this.#slowdown = slowdown;
    this.#view = view;
    this.#self = self;
    this.#dropped = dropped;
  }

  /** Returns the Paxos state that must survive a restart. It is the same object until the next vote or lock. */
  get promises(): Promises {
    return this.#promises;
  }

  /** After a restart, continues to vote for the dead member at `position`, bound by that member's `promises`. */
  resume(position: number, promises: Promises = NO_PROMISES): void {
    assert(this.#vote === null, "an agent votes for only one member of a view");
    this.#promises = promises;
    const { floor, lock } = promises;
    if (position < 0) return;
    if (lock !== null) {
      this.#lock = this.#proposal(lock.ballot, lock.change, true);
      if (this.#lock === null) return;
      insert(this.#lock.locks, position);
      this.#lock.isLocked = true;
      this.#markUnsent(this.#lock);
    }
    this.#floor = floor;
    this.#self = position;
  }

  /** Merges the votes and locks of a received ballot. Returns true if any of them were new. */
  merge(ballot: Ballot, window: number): boolean {
    const { change, changeDigest, votes, locks } = ballot;
    if (ballot.ballot > window + 1 || change.fromWindow > ballot.ballot + SLOW_ACTIVATION_WINDOWS) return false;
    if (!fits(votes, this.#view.size) || !fits(locks, this.#view.size)) return false;
    const proposal =
      changeDigest === undefined ? this.#proposal(ballot.ballot, change, !isEmpty(locks)) : this.#withDigest(ballot);
    if (proposal === null) return false;
    const newVotes = insertAll(proposal.votes, votes);
    const newLocks = insertAll(proposal.locks, locks);
    if (!newLocks && !newVotes) return false;
    if (newLocks) proposal.isLocked = true;
    this.#markUnsent(proposal);
    return true;
  }

  /**
   * Casts a vote if one is due: for an acceptable change in an open ballot, or else for `wanted` in a new ballot
   * numbered by the current window. `absent` holds the members that are not expected to vote. If `mayOpen` is false,
   * this agent waits for another member to open the ballot.
   */
  vote(
    wanted: ViewChange | null,
    window: number,
    isAcceptable: (change: ViewChange) => boolean,
    absent: Bitset = EMPTY_BITSET,
    mayOpen = true,
  ): void {
    if (this.#self < 0) return;
    // Safety rule: after this agent learns of a lock, it votes only for the change of the highest known lock.
    const locked = this.#highestLock();
    const own = locked?.change ?? wanted;
    if (own === null || !this.#mayVote(window, own, absent)) return;
    const isEligible = (change: ViewChange) => (locked === null ? isAcceptable(change) : keyOf(change) === locked.key);
    const open = [...this.#proposals]
      .filter(({ ballot, change }) => ballot > this.#floor && this.#isFresh(ballot, window) && isEligible(change))
      .sort((a, b) => count(b.votes) - count(a.votes) || b.ballot - a.ballot || (a.key < b.key ? -1 : 1));
    // Any member may open a ballot for a locked change, because all members propose the same one and cannot split the
    // vote.
    const opens = (mayOpen || locked !== null) && window > this.#floor;
    const choice = open[0] ?? (opens ? this.#proposal(window, own) : null);
    if (choice === null) return;
    assert(choice.ballot > this.#floor, "a member votes once in a ballot, and never in a lower one");
    const isKept = this.#lock === null || (choice.key === locked?.key && locked.ballot >= this.#lock.ballot);
    assert(isKept, "a member that has locked a change votes for another only after a higher lock");
    insert(choice.votes, this.#self);
    const isRetry = this.#vote !== null && hasSameMembers(choice.change, this.#vote.change);
    this.#timeoutWindows = isRetry ? Math.min(MAX_TIMEOUT_WINDOWS, 2 * this.#timeoutWindows) : TIMEOUT_WINDOWS;
    this.#promise(choice, window);
  }

  #promise(proposal: Proposal, window: number): void {
    assert(proposal.ballot >= this.#floor, "a member keeps its promise to take no part in a lower ballot");
    assert(proposal.ballot >= this.#promises.floor, "a restarted agent keeps the promises of its predecessor");
    this.#floor = proposal.ballot;
    this.#promises = {
      floor: this.#floor,
      lock: this.#lock && { ballot: this.#lock.ballot, change: this.#lock.change },
    };
    this.#vote = proposal;
    this.#votedWindow = window;
    this.#retryWindow = window + this.#scaled(this.#timeoutWindows);
    this.#markUnsent(proposal);
  }

  /**
   * Locks every proposal that a quorum has voted for, unless its ballot is too old or this agent has voted in a higher
   * one.
   */
  lock(window: number): void {
    if (this.#self < 0) return;
    for (const proposal of this.#proposals) {
      // Safety rule: a member that has voted in a higher ballot must not lock a lower one.
      if (proposal.ballot < this.#floor || window >= boundFrom(proposal.ballot) || has(proposal.locks, this.#self))
        continue;
      if (!this.#view.isQuorum(proposal.votes)) continue;
      this.#view.assertQuorum(proposal.votes);
      insert(proposal.locks, this.#self);
      proposal.isLocked = true;
      this.#lock = proposal;
      this.#promise(proposal, window);
    }
  }

  /** Returns true if this agent locked (accepted) a proposal so long ago that its heartbeats under the old view must stop. */
  isBound(window: number): boolean {
    for (const { ballot, locks } of this.#proposals)
      if (window >= boundFrom(ballot) && has(locks, this.#self)) return true;
    return false;
  }

  /** Returns the commit of the next view if a quorum has locked one proposal, or null otherwise. */
  committed(): Commit | null {
    for (const { ballot, change, locks, isLocked } of this.#proposals) {
      if (isLocked && this.#view.isQuorum(locks))
        return { number: this.#view.number + 1, ballot, change, locks: locks.slice() };
    }
    return null;
  }

  hasUpdates(): boolean {
    return this.#updates.length > 0;
  }

  takeUpdates(): Ballot[] {
    const updates = this.#updates;
    if (updates.length === 0) return [];
    this.#updates = [];
    return updates.map((proposal) => {
      const { change, digest, wasSent } = proposal;
      proposal.isUnsent = false;
      proposal.wasSent = true;
      const message = this.#toMessage(proposal);
      if (digest === 0 || !wasSent) return message;
      return { ...message, change: { ...change, removed: [], added: [], reweighed: [] }, changeDigest: digest };
    });
  }

  all(): Ballot[] {
    return [...this.#proposals].map((proposal) => this.#toMessage(proposal));
  }

  /**
   * Returns true if this agent may vote now. That is the case if it has not voted yet, if a higher ballot proposes the
   * same members, or if its last vote cannot win or has timed out. The timeout is shorter if it now wants another
   * change.
   */
  #mayVote(window: number, wanted: ViewChange, absent: Bitset): boolean {
    const lastVote = this.#vote;
    if (lastVote === null) return true;
    for (const { ballot, change } of this.#proposals) {
      if (ballot > this.#floor && this.#isFresh(ballot, window) && hasSameMembers(change, lastVote.change)) return true;
    }
    if (window <= this.#floor) return false;
    const isOutdated =
      !hasSameMembers(wanted, lastVote.change) && window >= this.#votedWindow + this.#scaled(TIMEOUT_WINDOWS);
    return isOutdated || window >= this.#retryWindow || !this.#canWin(lastVote, absent);
  }

  /** Returns true if a ballot is so recent that this agent should vote in it instead of opening a new one. */
  #isFresh(ballot: number, window: number): boolean {
    return ballot >= window - this.#scaled(1);
  }

  #scaled(windows: number): number {
    return Math.min(MAX_TIMEOUT_WINDOWS, this.#slowdown.scale(windows));
  }

  #canWin(proposal: Proposal, absent: Bitset): boolean {
    const possible = complement(absent, this.#view.size);
    insertAll(possible, proposal.votes);
    for (const other of this.#proposals) {
      if (other === proposal || other.ballot < proposal.ballot) continue;
      for (let i = 0; i < possible.length; i++) possible[i]! &= ~(other.votes[i]! & ~proposal.votes[i]!);
    }
    return this.#view.isQuorum(possible);
  }

  #highestLock(): Proposal | null {
    let highest: Proposal | null = null;
    for (const proposal of this.#proposals) {
      if (proposal.isLocked && (highest === null || proposal.ballot > highest.ballot)) highest = proposal;
    }
    return highest;
  }

  /** Finds a proposal by its hash. A message with an unknown hash is ignored, and the next ballot repeats the change. */
  #withDigest({ ballot, changeDigest }: Ballot): Proposal | null {
    for (const one of this.#proposals) if (one.ballot === ballot && one.digest === changeDigest) return one;
    return null;
  }

  #proposal(ballot: number, change: ViewChange, isLocked = false): Proposal | null {
    const key = keyOf(change);
    const known = this.#byKey.get(key)?.get(ballot);
    if (known !== undefined) return known;
    // When there are many competing proposals, most received ones are obsolete and are dropped unchecked. A locked
    // proposal is never dropped here: the member that locked it votes for nothing else, so it would be stranded if the
    // other members ignored it.
    if (ballot <= this.#fullUpTo && !isLocked) {
      this.#dropped.ballots++;
      return null;
    }
    if (!this.#view.isApplicable(change)) return null;
    if (this.#proposals.size >= BALLOTS_KEPT) {
      this.#dropped.ballots++;
      const lowest = this.#lowest();
      const canEvict = lowest !== null && (isLocked || lowest.ballot < ballot);
      this.#fullUpTo = canEvict ? lowest.ballot : ballot;
      if (!canEvict) return null;
      this.#forget(lowest);
    }
    const { size } = this.#view;
    const sets = { votes: emptyBitset(size), locks: emptyBitset(size) };
    const digest = change.added.length > MAX_SMALL_CHANGE ? digestOf(key) : 0;
    const proposal = { ballot, change, key, digest, ...sets, isLocked: false, isUnsent: false, wasSent: false };
    this.#proposals.add(proposal);
    this.#byKey.getOrInsertComputed(key, () => new Map()).set(ballot, proposal);
    return proposal;
  }

  /**
   * Returns the proposal to evict when the table is full: the lowest one that is neither locked nor this agent's vote.
   */
  #lowest(): Proposal | null {
    let lowest: Proposal | null = null;
    for (const proposal of this.#proposals) {
      if (
        proposal === this.#vote ||
        proposal.isLocked ||
        proposal.ballot >= (lowest?.ballot ?? Number.POSITIVE_INFINITY)
      )
        continue;
      lowest = proposal;
    }
    return lowest;
  }

  #forget(proposal: Proposal): void {
    this.#proposals.delete(proposal);
    if (proposal.isUnsent) this.#updates = this.#updates.filter((one) => one !== proposal);
    const same = this.#byKey.get(proposal.key);
    assert(same !== undefined, "every proposal is indexed by its change");
    if (same.size === 1) this.#byKey.delete(proposal.key);
    else same.delete(proposal.ballot);
  }

  #markUnsent(proposal: Proposal): void {
    if (proposal.isUnsent) return;
    proposal.isUnsent = true;
    this.#updates.push(proposal);
  }

  #toMessage({ ballot, change, votes, locks }: Proposal): Ballot {
    return { view: this.#view.number, ballot, change, votes: votes.slice(), locks: locks.slice() };
  }
}
