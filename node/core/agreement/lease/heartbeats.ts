// This file stores heartbeats. In every window each member sets its bit in a gossiped bitmap, and an agent that
// sees the bits of a majority holds a lease.

import { assert } from "../../assert.ts";
import { type Dropped, nothingDropped } from "../../dropped.ts";
import type { Bitset, Heartbeat, HeartbeatTerms } from "../../frame.ts";
import { FRAME_LISTS, MAX_GROUPS_PER_WINDOW, HEARTBEATS_KEPT } from "../../limits.ts";
import {
  count,
  emptyBitset,
  fits,
  has,
  hashOf,
  insert,
  insertAll,
  isSame,
  isWithin,
  listed,
} from "../../view/bitset.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";

/**
 * A group holds the members whose heartbeats are identical: they have the same time window, view, excluded members and
 * `terms` (the slowdown fields).
 */
export interface HeartbeatGroup {
  readonly view: AgreedView;
  readonly window: number;
  readonly excluded: Bitset;
  readonly terms: HeartbeatTerms;
  present: Uint32Array;
  /** The number of members in `present`. */
  count: number;
  /** The total number of heartbeats known for `window` when this group last changed. */
  countedIn: number;
  /**
   * Caches the message last sent or received while it still matches the group. `present` is shared with that message
   * and must be copied before it is changed.
   */
  message: Heartbeat | null;
  /** True if the group has bits that have not been gossiped yet. */
  isUnsent: boolean;
}

interface Window {
  readonly number: number;
  readonly groups: HeartbeatGroup[];
  /** Indexes the window's groups by the hash of their excluded set. */
  readonly byExcludedHash: Map<number, HeartbeatGroup[]>;
  /** The sum of the counts of the window's groups. */
  count: number;
}

const NO_GROUPS: readonly HeartbeatGroup[] = [];
export const NO_TERMS: HeartbeatTerms = {};

export class Heartbeats {
  readonly #dropped: Dropped;
  readonly #windows = new Map<number, Window>();
  /** Caches the last even and the last odd window that were looked up, because nearly all frames refer to those two. */
  readonly #recent: Window[] = [];
  #updates: HeartbeatGroup[] = [];
  #oldestWindow = Number.NEGATIVE_INFINITY;

  constructor(dropped = nothingDropped()) {
    this.#dropped = dropped;
  }

  /**
   * Merges received heartbeats under a known view. Returns their group if any bit was new, and null otherwise.
   * Heartbeats of windows that have been forgotten are ignored.
   */
  merge(heartbeat: Heartbeat, view: AgreedView): HeartbeatGroup | null {
    if (heartbeat.window < this.#oldestWindow) return null;
    const known = this.#known(view, heartbeat.window, heartbeat.excluded, heartbeat);
    // Nearly all received heartbeats are duplicates, so they are validated only if they contain a new bit.
    if (known !== undefined && isWithin(heartbeat.present, known.present)) return null;
    if (!fits(heartbeat.present, view.size) || !fits(heartbeat.excluded, view.size)) return null;
    const group = known ?? this.#add(view, heartbeat.window, heartbeat.excluded, termsOf(heartbeat));
    if (group === null || isWithin(heartbeat.present, group.present)) return null;
    if (heartbeat.present.length === group.present.length && isWithin(group.present, heartbeat.present))
      share(group, heartbeat);
    else insertAll(writablePresent(group), heartbeat.present);
    this.#changed(group);
    return group;
  }

  /** Sets this agent's own heartbeat bit. Returns its group, or null if the bit was already set or there is no room. */
  set(view: AgreedView, window: number, excluded: Bitset, position: number, terms = NO_TERMS): HeartbeatGroup | null {
    const group = this.#known(view, window, excluded, terms) ?? this.#add(view, window, excluded, terms);
    if (group === null || has(group.present, position)) return null;
    insert(writablePresent(group), position);
    this.#changed(group);
    return group;
  }

  in(window: number): readonly HeartbeatGroup[] {
    return this.#window(window)?.groups ?? NO_GROUPS;
  }

  /**
   * Returns the number of known heartbeats in a window. If the number has risen by n, at most n members have been
   * added.
   */
  countIn(window: number): number {
    return this.#window(window)?.count ?? 0;
  }

  /**
   * Returns the members that sent a heartbeat under `view` in `window` and did not exclude the member at `position`. If
   * `isLongLease` is true, returns only the members that granted a long lease.
   */
  presentFor(position: number, view: AgreedView, window: number, isLongLease = false): Bitset {
    let only: HeartbeatGroup | null = null;
    let all: Uint32Array | null = null;
    for (const group of this.in(window)) {
      if (group.view !== view || has(group.excluded, position)) continue;
      if (isLongLease && group.terms.grantsLongLease !== true) continue;
      if (only === null) only = group;
      else {
        all ??= only.present.slice();
        insertAll(all, group.present);
      }
    }
    return all ?? only?.present ?? emptyBitset(view.size);
  }

  /**
   * Returns the members of `view` that sent a heartbeat, under any view, in the windows [fromWindow, beforeWindow). If
   * `isShortOfCpu` is true, returns only the members that asked for longer timeouts.
   */
  presentIn(view: AgreedView, fromWindow: number, beforeWindow: number, isShortOfCpu = false): Uint32Array {
    const present = emptyBitset(view.size);
    const others = new Map<AgreedView, Uint32Array>();
    for (let window = fromWindow; window < beforeWindow; window++) {
      for (const group of this.in(window)) {
        if (isShortOfCpu && group.terms.slowdown === undefined) continue;
        if (group.view === view) insertAll(present, group.present);
        else insertAll(emptySetOf(others, group.view), group.present);
      }
    }
    for (const [other, positions] of others) {
      const positionsInView = other.positionsIn(view);
      for (const position of listed(positions))
        if (positionsInView[position]! >= 0) insert(present, positionsInView[position]!);
    }
    return present;
  }

  /** Returns the heartbeats that have not been gossiped yet. If they exceed one frame, the newest windows go first. */
  takeUpdates(): Heartbeat[] {
    if (this.#updates.length === 0) return [];
    if (this.#updates.length > FRAME_LISTS.heartbeats) this.#updates.sort((a, b) => b.window - a.window);
    const updates = this.#updates.splice(0, FRAME_LISTS.heartbeats);
    for (const group of updates) group.isUnsent = false;
    return updates.map(toMessage);
  }

  hasUpdates(): boolean {
    return this.#updates.length > 0;
  }

  /**
   * Returns the stored heartbeats for a peer that has missed them, newest windows first, up to the limit of one frame.
   */
  all(): Heartbeat[] {
    const windows = [...this.#windows.keys()].sort((a, b) => b - a);
    return windows
      .flatMap((window) => this.in(window))
      .slice(0, FRAME_LISTS.heartbeats)
      .map(toMessage);
  }

  /**
   * Forgets windows that are more than `HEARTBEATS_KEPT` before `window`. Their heartbeats are neither sent nor
   * accepted again, because they would otherwise look new and circulate forever.
   */
  forgetBefore(window: number): void {
    this.#oldestWindow = window - HEARTBEATS_KEPT;
    for (const old of this.#windows.keys()) if (old < this.#oldestWindow) this.#windows.delete(old);
    if (this.#updates.length > 0) this.#updates = this.#updates.filter((group) => group.window >= this.#oldestWindow);
    this.#recent.length = 0;
  }

  /** Creates a group, or returns null if the window already has the maximum number of groups. */
  #add(view: AgreedView, window: number, excluded: Bitset, terms: HeartbeatTerms): HeartbeatGroup | null {
    if (this.in(window).length >= MAX_GROUPS_PER_WINDOW) {
      this.#dropped.roll_calls++;
      return null;
    }
    const initial = { present: emptyBitset(view.size), count: 0, countedIn: 0, message: null, isUnsent: false };
    const group: HeartbeatGroup = { view, window, excluded, terms, ...initial };
    const found: Window = this.#window(window) ?? { number: window, groups: [], byExcludedHash: new Map(), count: 0 };
    if (found.groups.length === 0) this.#windows.set(window, found);
    found.groups.push(group);
    found.byExcludedHash.getOrInsert(hashOf(excluded), []).push(group);
    return group;
  }

  #known(view: AgreedView, window: number, excluded: Bitset, terms: HeartbeatTerms): HeartbeatGroup | undefined {
    const found = this.#window(window);
    const first = found?.groups[0];
    // Without failures all heartbeats of a window are in one group, so check the first group before hashing.
    if (first?.excluded === excluded && first.view === view && isSameTerms(first.terms, terms)) return first;
    return found?.byExcludedHash
      .get(hashOf(excluded))
      ?.find((group) => group.view === view && isSame(group.excluded, excluded) && isSameTerms(group.terms, terms));
  }

  #window(number: number): Window | undefined {
    const recent = this.#recent[number & 1];
    if (recent?.number === number) return recent;
    const window = this.#windows.get(number);
    if (window !== undefined) this.#recent[number & 1] = window;
    return window;
  }

  #changed(group: HeartbeatGroup): void {
    const window = this.#window(group.window);
    assert(window !== undefined, "heartbeats are added only to windows that are kept");
    const known = group.count;
    group.count = count(group.present);
    window.count += group.count - known;
    group.countedIn = window.count;
    if (group.isUnsent) return;
    group.isUnsent = true;
    this.#updates.push(group);
  }
}

function termsOf({ slowdown, grantsLongLease }: HeartbeatTerms): HeartbeatTerms {
  if (slowdown === undefined && grantsLongLease === undefined) return NO_TERMS;
  return { ...(slowdown !== undefined && { slowdown }), ...(grantsLongLease && { grantsLongLease }) };
}

function isSameTerms(a: HeartbeatTerms, b: HeartbeatTerms): boolean {
  return a.slowdown === b.slowdown && a.grantsLongLease === b.grantsLongLease;
}

/** Returns the bitset stored for `view`, and creates an empty one if there is none. */
function emptySetOf(sets: Map<AgreedView, Uint32Array>, view: AgreedView): Uint32Array {
  const known = sets.get(view) ?? emptyBitset(view.size);
  sets.set(view, known);
  return known;
}

/** Returns the group as a message. The message is immutable, because frames share it. */
function toMessage(group: HeartbeatGroup): Heartbeat {
  const { view, window, excluded, present, terms } = group;
  return (group.message ??= { view: view.number, window, excluded, present, ...terms });
}

/**
 * Makes the group reuse a received message that contains all of its bits. When there are many groups, most of them are
 * stored and forwarded unchanged, so this avoids copies.
 */
function share(group: HeartbeatGroup, heartbeat: Heartbeat): void {
  group.message = heartbeat;
  group.present = heartbeat.present;
}

/** Returns the group's `present` bitset for writing, and copies it first if a message shares it. */
function writablePresent(group: HeartbeatGroup): Uint32Array {
  if (group.message !== null) group.present = group.present.slice();
  group.message = null;
  return group.present;
}

/** Returns true if the heartbeats show a quorum of any view of the chain within a single window. */
export function showsMajority(chain: Chain, heartbeats: readonly Heartbeat[]): boolean {
  return heartbeats.some(({ view: number, window }) => {
    const view = chain.at(number);
    if (view === undefined) return false;
    const present = emptyBitset(view.size);
    for (const heartbeat of heartbeats)
      if (heartbeat.view === number && heartbeat.window === window) insertAll(present, heartbeat.present);
    return view.isQuorum(present);
  });
}
