// This file evaluates heartbeats. It derives which view each member has adopted, which members are present, and in
// which windows this agent had a majority.

import type { Bitset, Heartbeat } from "../../frame.ts";
import { HEARTBEATS_KEPT, MUTE_WINDOWS, PRESENCE_WINDOWS, RINGS, UNREACHABLE_EXTRA_WINDOWS } from "../../limits.ts";
import { complement, has, insert, EMPTY_BITSET } from "../../view/bitset.ts";
import type { Chain } from "../../view/chain.ts";
import { Slowdown } from "../failure-detector/slowdown.ts";
import type { Acks } from "./acks.ts";
import { type HeartbeatGroup, type Heartbeats, NO_TERMS } from "./heartbeats.ts";
import type { Lease } from "./lease.ts";

/** Each gossip hop reaches this many further agents: all neighbours except the sender. */
const SPREAD = 2 * RINGS - 1;

/**
 * Returns the number of past windows without a heartbeat after which a member counts as absent.
 *
 * In a quiet swarm heartbeats may travel only one hop per window. In simulation, 200 agents know all heartbeats after
 * three windows and 700 after four. Swarms that need more than two hops get one spare window. In smaller ones, the
 * heartbeats of a member and of all its neighbours are never late together.
 */
export function presenceWindows(size: number): number {
  const hops = Math.ceil(Math.log(size) / Math.log(SPREAD));
  return hops <= PRESENCE_WINDOWS ? PRESENCE_WINDOWS : hops + 1;
}

export class Liveness {
  readonly #chain: Chain;
  readonly #heartbeats: Heartbeats;
  readonly #acks: Acks;
  readonly #lease: Lease;
  readonly #slowdown: Slowdown;

  constructor(chain: Chain, heartbeats: Heartbeats, acks: Acks, lease: Lease, slowdown = new Slowdown()) {
    this.#slowdown = slowdown;
    this.#chain = chain;
    this.#heartbeats = heartbeats;
    this.#acks = acks;
    this.#lease = lease;
  }

  /**
   * Merges received heartbeats; `position` is this agent's position in the current view. Returns true if they show an
   * adoption that was unknown or is earlier than known. Majorities are checked once at the end, because one frame can
   * carry hundreds of groups for the same window.
   */
  take(heartbeats: readonly Heartbeat[], nowWindow: number, position: number): boolean {
    const windows: number[] = [];
    let isNewAck = false;
    for (const heartbeat of heartbeats) {
      const view = heartbeat.window > nowWindow + 1 ? undefined : this.#chain.at(heartbeat.view);
      const group = view === undefined ? null : this.#heartbeats.merge(heartbeat, view);
      if (group === null) continue;
      this.#noteTerms(group);
      if (this.#acks.note(group.view, group.present, group.window)) isNewAck = true;
      if (this.#matters(group, position) && !windows.includes(group.window)) windows.push(group.window);
    }
    for (const window of windows) this.#lookForMajority(window, position);
    return isNewAck;
  }

  /** Records this agent's own heartbeat. Returns true if it is the agent's first under the current view. */
  send(window: number, excluded: Bitset, position: number, terms = NO_TERMS): boolean {
    const group = this.#heartbeats.set(this.#chain.current, window, excluded, position, terms);
    if (group === null) return false;
    this.#noteTerms(group);
    if (this.#matters(group, position)) this.#lookForMajority(window, position);
    return this.#acks.note(group.view, group.present, group.window);
  }

  /**
   * Returns the members of the current view that sent a heartbeat recently or have only just joined. Heartbeats under
   * any view count, so that lost members do not look present just because the view is new.
   *
   * Returns null if presence is unknown, because `sinceWindow` is too recent or the present members are no quorum.
   * Without the quorum check, every agent on a slow network would exclude different members and gossip that set.
   */
  recentlyPresent(window: number, sinceWindow: number): Bitset | null {
    const windows = this.#presenceWindows();
    if (window < sinceWindow + 2 * windows) return null;
    const present = this.#present(window, windows);
    return this.#chain.current.isQuorum(present) ? present : null;
  }

  /** Returns the members with a heartbeat in this window or the previous one. Those members cannot count as silent. */
  recentSenders(window: number): Bitset {
    return this.#heartbeats.presentIn(this.#chain.current, window - this.#slowdown.scale(1), window + 1);
  }

  /** Returns the members that have been short of CPU in any of the windows whose heartbeats are kept. */
  shortOfCpu(window: number): Bitset {
    return this.#heartbeats.presentIn(this.#chain.current, window - HEARTBEATS_KEPT, window + 1, true);
  }

  /**
   * Returns the members that have sent no heartbeat for `MUTE_WINDOWS` windows. Returns none if this agent sees no
   * majority, since it may be isolated itself, or if a slowdown has stretched the normal timeout close to
   * `MUTE_WINDOWS`.
   */
  mute(window: number, sinceWindow: number): Bitset {
    const { size } = this.#chain.current;
    const seesMajority = window <= this.#lease.majorityWindow + presenceWindows(size);
    const mayBeLate = this.#presenceWindows() >= MUTE_WINDOWS / 2;
    if (!seesMajority || (this.#slowdown.isActive && mayBeLate) || window < sinceWindow + MUTE_WINDOWS)
      return EMPTY_BITSET;
    return complement(this.#present(window, MUTE_WINDOWS), size);
  }

  /** Returns true if a quorum is overdue, given that heartbeats have been expected in every window since `sinceWindow`. */
  isQuorumOverdue(window: number, sinceWindow: number): boolean {
    return window > Math.max(this.#lease.majorityWindow, sinceWindow) + this.#overdueWindows();
  }

  /** Returns the members whose heartbeats are overdue. Unlike `mute`, this also works without a quorum. */
  overdue(window: number, sinceWindow: number): Bitset {
    const windows = this.#overdueWindows();
    if (window <= sinceWindow + windows) return EMPTY_BITSET;
    return complement(this.#present(window + 1, windows + 1), this.#chain.current.size);
  }

  #overdueWindows(): number {
    return this.#presenceWindows() + UNREACHABLE_EXTRA_WINDOWS;
  }

  #presenceWindows(): number {
    return Math.min(HEARTBEATS_KEPT, this.#slowdown.scale(presenceWindows(this.#chain.current.size)));
  }

  #noteTerms({ terms, window }: HeartbeatGroup): void {
    if (terms.slowdown !== undefined) this.#slowdown.hear(terms.slowdown, window);
    if (terms.grantsLongLease) this.#slowdown.grant(window);
  }

  /** Returns the members that sent a heartbeat in the last `windows` windows, or joined too recently to have sent one. */
  #present(window: number, windows: number): Bitset {
    const { current } = this.#chain;
    const present = this.#heartbeats.presentIn(current, window - windows, window);
    const isNew = (joinWindow: number) => window < joinWindow + windows;
    if (!isNew(current.newestJoinWindow)) return present;
    current.members.forEach(({ fromWindow }, position) => {
      if (isNew(fromWindow)) insert(present, position);
    });
    return present;
  }

  /**
   * Returns true if these heartbeats could extend this agent's lease. That also applies to a leaving agent (position
   * -1), which renews its lease under the view that removes it until that view takes effect.
   */
  #matters({ view, window, excluded, terms }: HeartbeatGroup, position: number): boolean {
    const knownWindow = terms.grantsLongLease ? this.#lease.longLeaseWindow : this.#lease.majorityWindow;
    return view === this.#chain.current && window > knownWindow && !has(excluded, position);
  }

  #lookForMajority(window: number, position: number): void {
    const view = this.#chain.current;
    const mayBeLong = window > this.#lease.longLeaseWindow && window < this.#slowdown.longLeaseUntil;
    if (mayBeLong && view.isQuorum(this.#heartbeats.presentFor(position, view, window, true)))
      this.#lease.sawLongLease(window);
    if (window <= this.#lease.majorityWindow) return;
    const present = this.#heartbeats.presentFor(position, view, window);
    if (!view.isQuorum(present)) return;
    view.assertQuorum(present);
    this.#lease.sawMajority(window);
  }
}
