// Whether a member's lease can have been renewed: only by a majority of those who held the same view, and did not exclude it.

import type { Bitset } from "../../frame.ts";
import { count, emptyBitset, complement, has, insertAll, isEmpty, removeAll } from "../../view/bitset.ts";
import type { AgreedView } from "../../view/view.ts";
import type { Acks } from "./acks.ts";
import type { Heartbeats } from "./heartbeats.ts";

/**
 * What was found out of one member under one view. It stays true: of those who have moved on or exclude it, more may become known,
 * never fewer.
 */
interface Found {
  /** In windows from this one and before that one nothing can have renewed its lease. */
  fromWindow: number;
  beforeWindow: number;
  /** Those who exclude it in one other window, by so many answers. */
  window: number;
  count: number;
  excluders: Uint32Array | null;
}

const ANYBODY = -1;

/** Whether so many answers of a window, and what was known of who moved on, leave it open that anybody has lost its lease there. */
interface Open {
  readonly window: number;
  readonly count: number;
  readonly changes: number;
  readonly is: boolean;
}

export class Renewals {
  readonly #acks: Acks;
  readonly #heartbeats: Heartbeats;
  /** Of the last window asked for. */
  readonly #open = new WeakMap<AgreedView, Open>();
  /** By position. */
  readonly #found = new WeakMap<AgreedView, Map<number, Found>>();
  #scratch: Uint32Array = new Uint32Array(0);

  constructor(acks: Acks, heartbeats: Heartbeats) {
    this.#acks = acks;
    this.#heartbeats = heartbeats;
  }

  /** True if nothing can have renewed the lease of the member at this position of a view in these windows. */
  areRuledOut(view: AgreedView, position: number, fromWindow: number, beforeWindow: number): boolean {
    const found = this.#of(view, position);
    let window = fromWindow;
    while (window < beforeWindow) {
      const isKnown = window >= found.fromWindow && window < found.beforeWindow;
      if (!isKnown) {
        if (this.#isPossible(view, position, window, found)) return false;
        if (window !== found.beforeWindow) found.fromWindow = window;
        found.beforeWindow = window + 1;
      }
      window = found.beforeWindow;
    }
    return true;
  }

  /** Whether there is anybody whose lease under a view cannot have been renewed in a window: while few have doubts, there is nobody. */
  mayRuleOut(view: AgreedView, window: number): boolean {
    const count = this.#heartbeats.countIn(window);
    const { changes } = this.#acks;
    const known = this.#open.get(view);
    if (known?.window === window && known.count === count && known.changes === changes) return known.is;
    const is = !this.#isPossible(view, ANYBODY, window, this.#of(view, ANYBODY));
    this.#open.set(view, { window, count, changes, is });
    return is;
  }

  /** Whether those may be a quorum of the view who have neither moved on nor are known to exclude the member. */
  #isPossible(view: AgreedView, position: number, window: number, found: Found): boolean {
    const known = found.window === window ? found.excluders : null;
    const stayed = this.#stayed(view, window, known);
    if (!view.isQuorum(stayed)) return false;
    // This is asked of many members many times while there may be hundreds of opinions: not before they can make a difference.
    const unseen = this.#heartbeats.countIn(window) - (known === null ? 0 : found.count);
    if (2 * (count(stayed) - unseen) > view.size) return true;
    removeAll(stayed, this.#excluders(view, position, window, found));
    return view.isQuorum(stayed);
  }

  #stayed(view: AgreedView, window: number, excluders: Bitset | null): Uint32Array {
    const moved = this.#acks.movedOn(view, window);
    if (this.#scratch.length !== moved.length) this.#scratch = emptyBitset(view.size);
    const stayed = complement(moved, view.size, this.#scratch);
    if (excluders !== null) removeAll(stayed, excluders);
    return stayed;
  }

  #excluders(view: AgreedView, position: number, window: number, found: Found): Bitset {
    // Asked of hundreds at a time in each of three windows: one set does for all of them.
    const excluders = (found.excluders ??= emptyBitset(view.size));
    if (found.window !== window) {
      excluders.fill(0);
      found.window = window;
      found.count = 0;
    }
    for (const label of this.#heartbeats.in(window)) {
      if (label.countedIn <= found.count || label.view !== view) continue;
      if (position === ANYBODY ? isEmpty(label.excluded) : !has(label.excluded, position)) continue;
      insertAll(excluders, label.present);
    }
    found.count = this.#heartbeats.countIn(window);
    return excluders;
  }

  #of(view: AgreedView, position: number): Found {
    let positions = this.#found.get(view);
    if (positions === undefined) this.#found.set(view, (positions = new Map()));
    let found = positions.get(position);
    if (found === undefined) {
      found = { fromWindow: 0, beforeWindow: 0, window: 0, count: 0, excluders: null };
      positions.set(position, found);
    }
    return found;
  }
}
