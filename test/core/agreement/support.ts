// These test helpers build views, changes and chains whose members have single-letter ids.

import { Suspicions } from "../../../node/core/agreement/failure-detector/suspicions.ts";
import type { Suspicion, Commit, Bitset, View, ViewChange, ViewMember } from "../../../node/core/frame.ts";
import { ACTIVATION_WINDOWS, WEIGHT_UNITS } from "../../../node/core/limits.ts";
import { listed, positionsOf } from "../../../node/core/view/bitset.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { AgreedView } from "../../../node/core/view/view.ts";
import { NOW } from "../support.ts";

/** Returns the first `count` letters, so `letters(4)` is `abcd`. */
export function letters(count: number): string {
  return Array.from({ length: count }, (_, i) => String.fromCharCode(97 + i)).join("");
}

export function viewMember(id: string, more: Partial<ViewMember> = {}): ViewMember {
  return { id, incarnation: 1, weight: WEIGHT_UNITS, fromWindow: 0, ...more };
}

/** Returns a view with one member of weight 1 for each letter. By default it is view 1 and starts in window 0. */
export function viewOf(ids: string, more: Partial<View> = {}): AgreedView {
  return AgreedView.of({ number: 1, fromWindow: 0, members: [...ids].map((id) => viewMember(id)), ...more });
}

/** Returns the positions of the given members as a bitset. */
export function set(view: AgreedView, ids: string): Bitset {
  return positionsOf(
    [...ids].map((id) => view.positionOf(id)),
    view.size,
  );
}

/** Returns the concatenated ids of the members at the given positions. */
export function idsOf(view: AgreedView, positions: Iterable<number>): string {
  return [...positions].map((position) => view.members[position]!.id).join("");
}

/** Returns a change that removes and adds the given members. */
export function change(view: AgreedView, removed: string, added = "", more: Partial<ViewChange> = {}): ViewChange {
  return {
    fromWindow: 0,
    removed: [...removed].map((id) => view.positionOf(id)),
    added: [...added].map((id) => viewMember(id, { fromWindow: more.fromWindow ?? 0 })),
    reweighed: [],
    ...more,
  };
}

/** Returns a commit that all members have locked, in the earliest ballot that could propose the change. */
export function commitOf(view: AgreedView, of: ViewChange, more: Partial<Commit> = {}): Commit {
  const ballot = of.fromWindow - ACTIVATION_WINDOWS;
  return { number: view.number + 1, ballot, change: of, locks: positionsOf(view.members.keys(), view.size), ...more };
}

/** Returns a chain that starts with `first` and applies one change for each `[removed, added, fromWindow]` step. */
export function chainOf(first: AgreedView, ...steps: readonly (readonly [string, string, number])[]): Chain {
  const chain = new Chain(first);
  for (const [removed, added, fromWindow] of steps) {
    const { current } = chain;
    if (!chain.adopt(commitOf(current, change(current, removed, added, { fromWindow }))))
      throw new Error("the change does not apply to the view");
  }
  return chain;
}

export type Kind = Suspicion["kind"];

export function suspicion(
  view: AgreedView,
  target: string,
  observer: string,
  kind: Kind = "silent",
  version = 1,
): Suspicion {
  return { view: view.number, target: view.positionOf(target), observer: view.positionOf(observer), version, kind };
}

/** Returns a `Suspicions` in which each of the observers suspects the target. */
export function suspecting(
  chain: Chain,
  target: string,
  observers: string,
  kind: Kind = "silent",
  version = 1,
): Suspicions {
  const suspicions = new Suspicions(chain);
  for (const observer of observers) suspicions.take(suspicion(chain.current, target, observer, kind, version), NOW);
  return suspicions;
}

export function excludedIn(chain: Chain, suspicions: Suspicions): string {
  return idsOf(chain.current, listed(suspicions.excluded()));
}
