// Views, changes and chains of single-letter members for the tests of the agreement.

import { Suspicions } from "../../../node/core/agreement/failure-detector/suspicions.ts";
import type { Suspicion, Commit, Bitset, View, ViewChange, ViewMember } from "../../../node/core/frame.ts";
import { ACTIVATION_WINDOWS, WEIGHT_UNITS } from "../../../node/core/limits.ts";
import { listed, positionsOf } from "../../../node/core/view/bitset.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { AgreedView } from "../../../node/core/view/view.ts";
import { NOW } from "../support.ts";

/** `letters(4)` is `abcd`. */
export function letters(count: number): string {
  return Array.from({ length: count }, (_, i) => String.fromCharCode(97 + i)).join("");
}

export function viewMember(id: string, more: Partial<ViewMember> = {}): ViewMember {
  return { id, incarnation: 1, weight: WEIGHT_UNITS, fromWindow: 0, ...more };
}

/** The members of `ids`, as agents of weight 1 are; view number 1 in force from window 0 on, unless told otherwise. */
export function viewOf(ids: string, more: Partial<View> = {}): AgreedView {
  return AgreedView.of({ number: 1, fromWindow: 0, members: [...ids].map((id) => viewMember(id)), ...more });
}

/** Positions of these members. */
export function set(view: AgreedView, ids: string): Bitset {
  return positionsOf(
    [...ids].map((id) => view.positionOf(id)),
    view.size,
  );
}

/** The members at these positions. */
export function idsOf(view: AgreedView, positions: Iterable<number>): string {
  return [...positions].map((position) => view.members[position]!.id).join("");
}

/** Without and with these members. */
export function change(view: AgreedView, removed: string, added = "", more: Partial<ViewChange> = {}): ViewChange {
  return {
    fromWindow: 0,
    removed: [...removed].map((id) => view.positionOf(id)),
    added: [...added].map((id) => viewMember(id, { fromWindow: more.fromWindow ?? 0 })),
    reweighed: [],
    ...more,
  };
}

/** A commit that everybody in the view has locked, in the first ballot in which anybody could. */
export function commitOf(view: AgreedView, of: ViewChange, more: Partial<Commit> = {}): Commit {
  const ballot = of.fromWindow - ACTIVATION_WINDOWS;
  return { number: view.number + 1, ballot, change: of, locks: positionsOf(view.members.keys(), view.size), ...more };
}

/** A chain that begins with `first` and goes from view to view by `[without, with, fromWindow]`. */
export function chainOf(first: AgreedView, ...steps: readonly (readonly [string, string, number])[]): Chain {
  const chain = new Chain(first);
  for (const [removed, added, fromWindow] of steps) {
    const { current } = chain;
    if (!chain.adopt(commitOf(current, change(current, removed, added, { fromWindow }))))
      throw new Error("no such step");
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

/** Each of these has accused the target. */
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
