// The chain holds the most recent views of one swarm, together with the commits that prove that each was agreed.

import { assert } from "../assert.ts";
import type { Chain as ChainData, Commit } from "../frame.ts";
import { CHAIN_KEPT, ONE_LOSS_WINDOWS, startOf } from "../limits.ts";
import type { MemberId } from "../records.ts";
import { fits } from "./bitset.ts";
import { AgreedView } from "./view.ts";

export class Chain {
  readonly #views: AgreedView[];
  /** `#commits[i]` is the commit that created `#views[i + 1]`. */
  readonly #commits: Commit[] = [];

  constructor(base: AgreedView) {
    this.#views = [base];
  }

  /** Rebuilds a chain from received data. Returns null if its first view is empty or any commit is invalid. */
  static of(data: ChainData): Chain | null {
    if (data.base.members.length === 0) return null;
    const chain = new Chain(AgreedView.of(data.base));
    return data.commits.every((commit) => chain.adopt(commit)) ? chain : null;
  }

  get current(): AgreedView {
    return this.#views.at(-1)!;
  }

  get oldest(): AgreedView {
    return this.#views[0]!;
  }

  /** Returns the remembered views, oldest first. */
  all(): readonly AgreedView[] {
    return this.#views;
  }

  at(number: number): AgreedView | undefined {
    return this.#views[number - this.oldest.number];
  }

  /** Returns the newest view that has taken effect by `nowMs`, or the current view if none has. */
  inEffectAt(nowMs: number): AgreedView {
    return this.#views.findLast(({ fromWindow }) => startOf(fromWindow) <= nowMs) ?? this.current;
  }

  /** Returns the commit that created the successor of `view`, or undefined if `view` is the current one. */
  commitAfter(view: AgreedView): Commit | undefined {
    return this.#commits[view.number - this.oldest.number];
  }

  /**
   * Returns a list with the previous view. If one failure shrank the swarm over several views, the list continues,
   * newest first, back to the last view before that failure.
   */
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

  /** Returns the newest remembered view that contains the agent. */
  newestWith(id: MemberId): AgreedView | undefined {
    return this.#views.findLast((view) => view.has(id));
  }

  /** Returns true if the agent is a member of any remembered view. */
  remembers(id: MemberId): boolean {
    return this.newestWith(id) !== undefined;
  }

  /**
   * Appends the next view if the commit is valid and a quorum of the current view has locked it. Returns true on
   * success.
   */
  adopt(commit: Commit): boolean {
    const { current } = this;
    const { number, locks, change } = commit;
    if (number !== current.number + 1 || !current.isApplicable(change)) return false;
    if (!fits(locks, current.size) || !current.isQuorum(locks)) return false;
    current.assertQuorum(locks);
    const next = current.after(change);
    assert(next.number === number && next.fromWindow >= current.fromWindow, "views only go forward");
    this.#views.push(next);
    this.#commits.push(commit);
    if (this.#views.length > CHAIN_KEPT) {
      this.#views.shift();
      this.#commits.shift();
    }
    return true;
  }

  /** Returns the chain as plain data, to be sent to a peer that asks for the complete state. */
  data(): ChainData {
    return { base: this.oldest.plain, commits: this.#commits.slice() };
  }
}
