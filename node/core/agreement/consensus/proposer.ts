// The proposer decides which view change this agent wants and when it may open a ballot for it.

import type { Bitset, ViewChange } from "../../frame.ts";
import {
  ACTIVATION_WINDOWS,
  MAX_SMALL_CHANGE,
  OPENING_CYCLE_WINDOWS,
  SLOW_ACTIVATION_WINDOWS,
  windowOf,
} from "../../limits.ts";
import { isEmpty } from "../../view/bitset.ts";
import { hash32 } from "../../view/rings.ts";
import type { AgreedView } from "../../view/view.ts";
import { NO_SLOWDOWN } from "../failure-detector/slowdown.ts";
import { candidateOf, NO_REQUESTS, CandidateDebounce, type ViewRequests } from "./candidate.ts";

export interface Proposal {
  /** The change to vote for, or null if no change is needed or the candidate is not ready yet. */
  readonly wanted: ViewChange | null;
  /** If this is false, the agent only votes in ballots that other members have opened. */
  readonly mayOpen: boolean;
}

const NO_PROPOSAL: Proposal = { wanted: null, mayOpen: false };

export class Proposer {
  readonly #requests: ViewRequests;
  readonly #debounce = new CandidateDebounce();
  #candidate: ViewChange | null = null;
  #isStale = true;

  constructor(requests: ViewRequests) {
    this.#requests = requests;
  }

  /** Marks the candidate change as stale, so that the next `propose` call recomputes it. */
  review(): void {
    this.#isStale = true;
  }

  wantsNoChange(): boolean {
    return this.#candidate === null;
  }

  /**
   * Returns the change to vote for and whether this agent may open a ballot for it.
   *
   * While agents keep joining or leaving, each member knows a different set of requests. If each voted for its own
   * proposal, none would reach a quorum. So until the candidate settles, only a few members, chosen by a hash of the
   * window, may open a ballot. Any member may open one that only removes lost members, because their share of the load
   * is missing and suspicions spread quickly.
   */
  propose(
    view: AgreedView,
    self: number,
    excluded: Bitset,
    nowMs: number,
    slowdown = NO_SLOWDOWN,
    hasRun = false,
  ): Proposal {
    const window = windowOf(nowMs);
    // A non-member has no vote.
    if (self < 0) this.#candidate = null;
    else if (this.#isStale) {
      // Let the view take effect later only if no member is excluded, because its load would wait.
      const isSlow = hasRun && slowdown.isActive && isEmpty(excluded);
      const leadWindows = isSlow ? SLOW_ACTIVATION_WINDOWS : ACTIVATION_WINDOWS;
      this.#candidate = candidateOf(view, excluded, window, this.#requests, leadWindows);
    }
    this.#isStale = false;
    const wanted = this.#debounce.ready(this.#candidate, nowMs);
    if (wanted === null) return NO_PROPOSAL;
    // In a CPU shortage, only one joiner counts as cheap. News spreads slowly then, so members would propose different
    // joiners.
    const isCheap = wanted.added.length <= (slowdown.isActive ? 1 : MAX_SMALL_CHANGE);
    if (isCheap && this.#debounce.isSettled(nowMs)) return { wanted, mayOpen: true };
    // Remove lost members first, unless one has restarted: the new process votes only for a change that also admits it.
    if (!isEmpty(excluded) && !this.#requests.hasReplaced(view))
      return { wanted: candidateOf(view, excluded, window, NO_REQUESTS), mayOpen: true };
    const turnOf = (ms: number): number => Math.floor(windowOf(ms) / slowdown.scale(1, "capped"));
    const step = (turnOf(nowMs) - turnOf(this.#debounce.firstMs)) % OPENING_CYCLE_WINDOWS;
    return { wanted, mayOpen: openers(view, turnOf(nowMs), 2 ** step).includes(self) };
  }

  /** Returns the time at which `propose` must be called again even if no input arrives. */
  nextMs(nowMs: number): number {
    return this.#debounce.nextMs(nowMs);
  }
}

/**
 * Returns the positions of the members that may open a ballot in the period numbered `turn`, possibly with duplicates.
 * All members compute the same list.
 */
function openers(view: AgreedView, turn: number, count: number): number[] {
  return Array.from({ length: count }, (_, draw) => hash32(`${view.number}.${turn}`, draw) % view.size);
}
