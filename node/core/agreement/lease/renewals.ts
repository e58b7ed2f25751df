// This file decides whether another member's lease can have been renewed. A renewal needs a quorum of members that held
// the same view and did not exclude that member.

import type { Bitset } from "../../frame.ts";
import { count, emptyBitset, complement, has, insertAll, isEmpty, removeAll } from "../../view/bitset.ts";
import type { AgreedView } from "../../view/view.ts";
import type { Acks } from "./acks.ts";
import type { Heartbeats } from "./heartbeats.ts";

/**
 * Cached results for one member under one view. They stay valid, because the set of members known to have left the view
 * or excluded this member can only grow.
 */
interface MemberCache {
  /** The member's lease cannot have been renewed in the windows [fromWindow, beforeWindow). */
  fromWindow: number;
  beforeWindow: number;
  /** `excluders` holds the members that excluded this member in `window`. It was computed from `count` heartbeats. */
  window: number;
  count: number;
  excluders: Uint32Array | null;
}

const ANY_MEMBER = -1;

/**
 * Caches a result of `mayRuleOut`, which is valid while the window's heartbeat count and `Acks.changes` stay the same.
 */
interface WindowCache {
  readonly window: number;
  readonly count: number;
  readonly changes: number;
  readonly mayRuleOut: boolean;
}

export class Renewals {
  readonly #acks: Acks;
  readonly #heartbeats: Heartbeats;
  /** Holds, for each view, the `mayRuleOut` result of the window that was checked last. */
  readonly #byView = new WeakMap<AgreedView, WindowCache>();
  /** Holds the cached results by view and by the member's position in it. */
  readonly #byMember = new WeakMap<AgreedView, Map<number, MemberCache>>();
  #scratch: Uint32Array = new Uint32Array(0);

  constructor(acks: Acks, heartbeats: Heartbeats) {
    this.#acks = acks;
    this.#heartbeats = heartbeats;
  }

  /**
   * Returns true if the lease of the member at `position` cannot have been renewed under `view` in the windows
   * [fromWindow, beforeWindow).
   */
  areRuledOut(view: AgreedView, position: number, fromWindow: number, beforeWindow: number): boolean {
    const cache = this.#of(view, position);
    let window = fromWindow;
    while (window < beforeWindow) {
      const isKnown = window >= cache.fromWindow && window < cache.beforeWindow;
      if (!isKnown) {
        if (this.#isPossible(view, position, window, cache)) return false;
        if (window !== cache.beforeWindow) cache.fromWindow = window;
        cache.beforeWindow = window + 1;
      }
      window = cache.beforeWindow;
    }
    return true;
  }

  /**
   * Returns false if every member's lease may have been renewed in `window`, because a quorum of `view` has neither
   * left the view nor excluded anyone.
   */
  mayRuleOut(view: AgreedView, window: number): boolean {
    const count = this.#heartbeats.countIn(window);
    const { changes } = this.#acks;
    const known = this.#byView.get(view);
    if (known?.window === window && known.count === count && known.changes === changes) return known.mayRuleOut;
    const mayRuleOut = !this.#isPossible(view, ANY_MEMBER, window, this.#of(view, ANY_MEMBER));
    this.#byView.set(view, { window, count, changes, mayRuleOut });
    return mayRuleOut;
  }

  /** Returns true if the members that are still in the view and have not excluded `position` could form a quorum. */
  #isPossible(view: AgreedView, position: number, window: number, cache: MemberCache): boolean {
    const known = cache.window === window ? cache.excluders : null;
    const stayed = this.#stayed(view, window, known);
    if (!view.isQuorum(stayed)) return false;
    // This check runs often, and a window can have hundreds of heartbeat groups. Scan the groups only if the heartbeats
    // that were not examined yet could change the result.
    const unseen = this.#heartbeats.countIn(window) - (known === null ? 0 : cache.count);
    if (2 * (count(stayed) - unseen) > view.size) return true;
    removeAll(stayed, this.#excluders(view, position, window, cache));
    return view.isQuorum(stayed);
  }

  #stayed(view: AgreedView, window: number, excluders: Bitset | null): Uint32Array {
    const moved = this.#acks.movedOn(view, window);
    if (this.#scratch.length !== moved.length) this.#scratch = emptyBitset(view.size);
    const stayed = complement(moved, view.size, this.#scratch);
    if (excluders !== null) removeAll(stayed, excluders);
    return stayed;
  }

  #excluders(view: AgreedView, position: number, window: number, cache: MemberCache): Bitset {
    // Hundreds of members may be checked in three windows each, so each member's bitset is reused for all windows.
    const excluders = (cache.excluders ??= emptyBitset(view.size));
    if (cache.window !== window) {
      excluders.fill(0);
      cache.window = window;
      cache.count = 0;
    }
    for (const group of this.#heartbeats.in(window)) {
      if (group.countedIn <= cache.count || group.view !== view) continue;
      if (position === ANY_MEMBER ? isEmpty(group.excluded) : !has(group.excluded, position)) continue;
      insertAll(excluders, group.present);
    }
    cache.count = this.#heartbeats.countIn(window);
    return excluders;
  }

  #of(view: AgreedView, position: number): MemberCache {
    const empty = (): MemberCache => ({ fromWindow: 0, beforeWindow: 0, window: 0, count: 0, excluders: null });
    return this.#byMember.getOrInsertComputed(view, () => new Map()).getOrInsertComputed(position, empty);
  }
}
