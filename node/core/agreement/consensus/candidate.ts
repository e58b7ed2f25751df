// This file computes the view change that this agent wants, checks changes that other members propose, and delays the
// vote until the desired change is stable.

import type { Bitset, ViewChange, ViewMember } from "../../frame.ts";
import { ACTIVATION_WINDOWS, LOSS_ACTIVATION_WINDOWS, STABLE_MS, UNSTABLE_MS } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import { has, isEmpty, listed } from "../../view/bitset.ts";
import { type AgreedView, hasSameMembers } from "../../view/view.ts";
import type { Suspicions } from "../failure-detector/suspicions.ts";

/** Gives access to the pending requests of agents to join, to leave or to change their weight. */
export interface ViewRequests {
  /** Returns true if no request is pending. */
  areNone(): boolean;
  /** Returns the agents that ask to join, sorted by id. Their `fromWindow` is ignored. */
  joiners(view: AgreedView): readonly ViewMember[];
  wantsIn(joiner: ViewMember): boolean;
  /** Returns true if the agent has asked to leave, or if a restarted agent has taken its place. */
  isLeaving(id: MemberId): boolean;
  /** Returns true if a restarted agent has taken the place of any member of the view. */
  hasReplaced(view: AgreedView): boolean;
  /** Returns the weight that the member asks for. */
  weightOf(member: ViewMember): number;
}

/** With this empty set of requests, a candidate change only removes the excluded members. */
export const NO_REQUESTS: ViewRequests = {
  areNone: () => true,
  joiners: () => [],
  wantsIn: () => false,
  isLeaving: () => false,
  hasReplaced: () => false,
  weightOf: ({ weight }) => weight,
};

/**
 * Returns the view change that this agent wants, or null if none is needed. Joins, leaves and weight changes wait until
 * the current view has taken effect; the removal of excluded members does not.
 */
export function candidateOf(
  view: AgreedView,
  excluded: Bitset,
  window: number,
  requests: ViewRequests,
  leadWindows = ACTIVATION_WINDOWS,
): ViewChange | null {
  if (requests.areNone() || window < view.fromWindow) {
    if (isEmpty(excluded)) return null;
    return { fromWindow: window + LOSS_ACTIVATION_WINDOWS, removed: listed(excluded), added: [], reweighed: [] };
  }
  const removed: number[] = [];
  const reweighed: { position: number; weight: number }[] = [];
  view.members.forEach((member, position) => {
    if (has(excluded, position) || requests.isLeaving(member.id)) removed.push(position);
    else if (requests.weightOf(member) !== member.weight)
      reweighed.push({ position, weight: requests.weightOf(member) });
  });
  const someSharesShrink = reweighed.length > 0 || removed.some((position) => !has(excluded, position));
  const joiners = requests.joiners(view);
  const fromWindow = window + (someSharesShrink || joiners.length > 0 ? leadWindows : LOSS_ACTIVATION_WINDOWS);
  const added = joiners.map((member) => entryFor(member, fromWindow));
  if (removed.length + reweighed.length + added.length === 0) return null;
  return { fromWindow, removed, added, reweighed };
}

/**
 * Returns the joiner's view entry for `fromWindow`. The entry is cached, so that the agents of one simulation, which
 * all want the same change, share one object.
 */
function entryFor(joiner: ViewMember, fromWindow: number): ViewMember {
  const known = joinerEntries.get(joiner);
  if (known?.fromWindow === fromWindow) return known;
  const entry = { ...joiner, fromWindow };
  joinerEntries.set(joiner, entry);
  return entry;
}

const joinerEntries = new WeakMap<ViewMember, ViewMember>();

/**
 * Returns true if this agent may vote for `change`. The change must remove every member that this agent excludes,
 * remove only members that are excluded, suspected or leaving, and add only agents that have asked to join.
 */
export function isAcceptable(
  change: ViewChange,
  view: AgreedView,
  suspicions: Suspicions,
  requests: ViewRequests,
): boolean {
  const excluded = suspicions.excluded();
  const gone = new Set(change.removed);
  if (listed(excluded).some((position) => !gone.has(position))) return false;
  const hasReason = (position: number) => {
    const { id } = view.memberAt(position);
    return has(excluded, position) || requests.isLeaving(id) || suspicions.isSuspected(id);
  };
  return change.removed.every(hasReason) && change.added.every((joiner) => requests.wantsIn(joiner));
}

/** Delays the vote on a desired change until it has stopped changing, so that simultaneous events produce one view. */
export class CandidateDebounce {
  #candidate: ViewChange | null = null;
  #sinceMs = 0;
  #firstMs = 0;

  /** Returns `candidate` once it has been stable for `STABLE_MS` or pending for `UNSTABLE_MS`, and null before that. */
  ready(candidate: ViewChange | null, nowMs: number): ViewChange | null {
    if (candidate === null) {
      this.#candidate = null;
      return null;
    }
    if (this.#candidate === null) this.#firstMs = nowMs;
    if (this.#candidate === null || !hasSameMembers(this.#candidate, candidate)) this.#sinceMs = nowMs;
    this.#candidate = candidate;
    return nowMs >= this.#readyMs() ? candidate : null;
  }

  /**
   * Returns true if the candidate has been stable for `STABLE_MS`. By then the other members probably want the same
   * change.
   */
  isSettled(nowMs: number): boolean {
    return nowMs >= this.#settledMs();
  }

  /** Returns the time since which some change has been pending, even if its content has changed since. */
  get firstMs(): number {
    return this.#firstMs;
  }

  /**
   * Returns the next time at which the candidate becomes ready or settled if it stays the same. Returns Infinity if
   * there is no candidate or it is already both.
   */
  nextMs(nowMs: number): number {
    const times = this.#candidate === null ? [] : [this.#readyMs(), this.#settledMs()];
    return times.find((ms) => ms > nowMs) ?? Number.POSITIVE_INFINITY;
  }

  #settledMs(): number {
    return this.#sinceMs + STABLE_MS;
  }

  #readyMs(): number {
    return Math.min(this.#settledMs(), this.#firstMs + UNSTABLE_MS);
  }
}
