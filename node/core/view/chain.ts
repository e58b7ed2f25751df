// The succession of views of one lineage, as far as it is remembered, with the evidence that each was agreed.

import type { Chain as ChainData, Commit } from "../frame.ts";
import { CHAIN_KEPT, ONE_LOSS_WINDOWS } from "../limits.ts";
import type { MemberId } from "../records.ts";
import { fits } from "./bitset.ts";
import { AgreedView } from "./view.ts";

export class Chain {
  readonly #views: AgreedView[];
  /** `#commits[i]` made `#views[i + 1]`. */
  readonly #commits: Commit[] = [];

  constructor(base: AgreedView) {
    this.#views = [base];
  }

  /** Null if the evidence does not hold together. */
  static of(data: ChainData): Chain | null {
    const chain = new Chain(AgreedView.of(data.base));
    return data.commits.every((commit) => chain.adopt(commit)) ? chain : null;
  }

  get current(): AgreedView {
    return this.#views.at(-1)!;
  }

  get oldest(): AgreedView {
    return this.#views[0]!;
  }

  /** Oldest first. */
  all(): readonly AgreedView[] {
    return this.#views;
  }

  at(number: number): AgreedView | undefined {
    return this.#views[number - this.oldest.number];
  }

  /** What followed a view that is remembered; undefined if it is the newest. */
  commitAfter(view: AgreedView): Commit | undefined {
    return this.#commits[view.number - this.oldest.number];
  }

  /** The view before the current one, and where one loss has taken several views, those back to before it; the newest first. */
  justBefore(): AgreedView[] {
    const { current } = this;
    const found: AgreedView[] = [];
    for (let view = this.at(current.number - 1); view !== undefined; view = this.at(view.number - 1)) {
      const next = found.at(-1);
      if (next !== undefined && (next.size >= view.size || next.fromWindow < current.fromWindow - ONE_LOSS_WINDOWS))
        break;
      found.push(view);
    }
    return found;
  }

  /** The newest of the views remembered that holds it. */
  newestWith(id: MemberId): AgreedView | undefined {
    return this.#views.findLast((view) => view.positionOf(id) >= 0);
  }

  /** Whether it is in the view, or was in one of those before it that are remembered. */
  remembers(id: MemberId): boolean {
    return this.newestWith(id) !== undefined;
  }

  /** Takes the next view if a quorum of the current one has locked it. Returns whether it did. */
  adopt(commit: Commit): boolean {
    const { current } = this;
    const { number, locks, change } = commit;
    if (number !== current.number + 1 || !current.isApplicable(change)) return false;
    if (!fits(locks, current.size) || !current.isQuorum(locks)) return false;
    this.#views.push(current.after(change));
    this.#commits.push(commit);
    if (this.#views.length > CHAIN_KEPT) {
      this.#views.shift();
      this.#commits.shift();
    }
    return true;
  }

  /** As it travels to those who know nothing. */
  data(): ChainData {
    return { base: this.oldest.plain, commits: this.#commits.slice() };
  }
}
