// This file tracks the latest version of each observer's suspicion of each member. Nearly all received suspicions are
// duplicates, and this table rejects them cheaply.

import type { Suspicion } from "../../frame.ts";
import { RINGS } from "../../limits.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";

/** The members are arranged in `RINGS` rings, and in each ring a member is observed by its two neighbours. */
const MAX_OBSERVERS = 2 * RINGS;

export class Versions {
  /** Holds one table per view, indexed by target and observer. A version of 0 means that none has been seen. */
  readonly #newest = new Map<AgreedView, Float64Array>();

  /**
   * Records the suspicion's version and returns the previous latest one. Returns Infinity, so that the caller ignores
   * the suspicion, if its author is not an observer of the target.
   */
  note({ target, observer, version }: Suspicion, view: AgreedView): number {
    // Only observers may suspect a member. Other agents have no link to it, and the restriction keeps the table small.
    const slot = view.neighboursOf(target).indexOf(observer);
    if (slot < 0) return Number.POSITIVE_INFINITY;
    let newest = this.#newest.get(view);
    if (newest === undefined) this.#newest.set(view, (newest = new Float64Array(MAX_OBSERVERS * view.size)));
    const before = newest[MAX_OBSERVERS * target + slot]!;
    if (version > before) newest[MAX_OBSERVERS * target + slot] = version;
    return before;
  }

  /**
   * Records the version in older views too, because a withdrawal also cancels the observer's suspicions in those views.
   */
  noteInOlder(suspicion: Suspicion, view: AgreedView): void {
    for (const older of this.#newest.keys()) {
      if (older.number >= view.number) continue;
      const olderPositions = view.positionsIn(older);
      const [target, observer] = [olderPositions[suspicion.target]!, olderPositions[suspicion.observer]!];
      if (target >= 0 && observer >= 0) this.note({ ...suspicion, target, observer }, older);
    }
  }

  /** Drops the tables of views that the chain no longer remembers. */
  forgetOlder(chain: Chain): void {
    for (const view of this.#newest.keys()) if (chain.at(view.number) !== view) this.#newest.delete(view);
  }
}
