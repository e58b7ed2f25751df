// Which word of each observer about each member is the newest: nearly all accusations that are heard are known already.

import type { Suspicion } from "../../frame.ts";
import { RINGS } from "../../limits.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";

/** A member has as many observers at most: two in each ring. */
const OBSERVERS = 2 * RINGS;

export class Versions {
  /** By view, and in it by target and observer; 0: none yet. */
  readonly #newest = new Map<AgreedView, Float64Array>();

  /** Takes note of one. Returns the newest before it; Infinity if its accuser does not observe the target, so that it is no news either. */
  note({ target, observer, version }: Suspicion, view: AgreedView): number {
    // Nobody but the observers is heard: the rest has no link to judge by, and the list stays short.
    const slot = view.neighboursOf(target).indexOf(observer);
    if (slot < 0) return Number.POSITIVE_INFINITY;
    let newest = this.#newest.get(view);
    if (newest === undefined) this.#newest.set(view, (newest = new Float64Array(OBSERVERS * view.size)));
    const before = newest[OBSERVERS * target + slot]!;
    if (version > before) newest[OBSERVERS * target + slot] = version;
    return before;
  }

  /** The same word was the last also on what its accuser said in the views before. */
  noteInOlder(suspicion: Suspicion, view: AgreedView): void {
    for (const older of this.#newest.keys()) {
      if (older.number >= view.number) continue;
      const there = view.positionsIn(older);
      const [target, observer] = [there[suspicion.target]!, there[suspicion.observer]!];
      if (target >= 0 && observer >= 0) this.note({ ...suspicion, target, observer }, older);
    }
  }

  /** Views that are not remembered any more are not spoken of. */
  forgetOlder(chain: Chain): void {
    for (const view of this.#newest.keys()) if (chain.at(view.number) !== view) this.#newest.delete(view);
  }
}
