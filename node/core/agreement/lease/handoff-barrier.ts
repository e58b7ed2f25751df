// This file enforces release before growth. A member's share may grow only after every member whose share shrinks has
// acknowledged the new view or has certainly lost its lease.

import { CIRCLE } from "../../../plan/schedule/stripe.ts";
import { EXCESS, LEASE_WINDOWS, PAIR_EXTRA_WINDOWS, SHORT_LEASE_WINDOWS } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";
import type { Suspicions } from "../failure-detector/suspicions.ts";
import type { Acks } from "./acks.ts";
import type { Heartbeats } from "./heartbeats.ts";
import { Renewals } from "./renewals.ts";

/** Bounds the load that other members may still be offering beyond their shares in a view. */
export class HandoffBarrier {
  readonly #self: MemberId;
  readonly #chain: Chain;
  readonly #acks: Acks;
  readonly #renewals: Renewals;
  readonly #suspicions: Suspicions;
  /** Maps each member whose links closed to the window before which its short lease had certainly ended. */
  readonly #ended = new Map<MemberId, number>();
  #seenAcks = -1;

  constructor(self: MemberId, chain: Chain, acks: Acks, heartbeats: Heartbeats, suspicions: Suspicions) {
    this.#self = self;
    this.#chain = chain;
    this.#acks = acks;
    this.#renewals = new Renewals(acks, heartbeats);
    this.#suspicions = suspicions;
  }

  /**
   * Records the members whose short lease certainly ends before `window`. A closed link counts as a hint for only a few
   * seconds, but a lease that has ended stays ended until a majority renews it.
   */
  observe(window: number, nowMs: number): void {
    for (const id of this.#suspicions.closed(nowMs)) {
      if (this.#ended.has(id) || this.#mayHaveBeenRenewed(id, window - 1) || !this.#suspicions.isClosed(id, nowMs))
        continue;
      const held = this.#held(id, this.#chain.all());
      const isPair = held.some((view) => view.size === 2);
      const since = window - SHORT_LEASE_WINDOWS - (isPair ? PAIR_EXTRA_WINDOWS : 0);
      if (this.#areRuledOut(id, held, since, window)) this.#ended.set(id, window);
    }
    if (this.#acks.changes === this.#seenAcks) return;
    this.#seenAcks = this.#acks.changes;
    for (const id of this.#ended.keys()) if (this.#held(id, this.#chain.all()).length === 0) this.#ended.delete(id);
  }

  /**
   * This cheap test returns true if no member's renewal can be ruled out in `window` under the newest view that the
   * member may hold, so that the full check can be skipped.
   */
  #mayHaveBeenRenewed(id: MemberId, window: number): boolean {
    const view = this.#chain.newestWith(id);
    return view !== undefined && this.#acks.of(id) <= view.number && !this.#renewals.mayRuleOut(view, window);
  }

  /**
   * Returns true if shares may grow to those of `view` at the start of `window`. The result never changes back to
   * false.
   */
  isAllowed(view: AgreedView, window: number): boolean {
    const older = this.#chain.all().filter((one) => one.number < view.number);
    let excess = 0;
    for (const { id, position } of donorsOf(view, older)) {
      if (id === this.#self || this.#acks.hasAcked(view, position) || this.#acks.of(id) >= view.number) continue;
      const held = this.#held(id, older);
      const surplus = widest(held, id) - view.stripeOf(id).width;
      if (surplus <= 0 || this.#isLapsed(id, held, window)) continue;
      excess += surplus;
      if (excess > EXCESS * CIRCLE) return false;
    }
    return true;
  }

  /** Returns true if the member's lease has certainly ended before `window`. */
  #isLapsed(id: MemberId, held: readonly AgreedView[], window: number): boolean {
    const ended = this.#ended.get(id);
    const since = window - LEASE_WINDOWS;
    const from = ended === undefined || ended > window ? since : Math.max(since, ended - SHORT_LEASE_WINDOWS);
    return this.#areRuledOut(id, held, from, window);
  }

  /** Returns those of `views` that the member may still be following. */
  #held(id: MemberId, views: readonly AgreedView[]): AgreedView[] {
    const acknowledged = this.#acks.of(id);
    return views.filter((one) => one.number >= acknowledged && one.positionOf(id) >= 0);
  }

  /** Returns true if the member's lease cannot have been renewed in the given windows under any of the `held` views. */
  #areRuledOut(id: MemberId, held: readonly AgreedView[], fromWindow: number, beforeWindow: number): boolean {
    return held.every((view) => this.#renewals.areRuledOut(view, view.positionOf(id), fromWindow, beforeWindow));
  }
}

/** A member that had a larger share in some older view than it has in the view being checked. */
interface Donor {
  readonly id: MemberId;
  /** The member's position in the view being checked, or -1 if it has been removed. */
  readonly position: number;
}

/**
 * Caches each view's donors together with the number of older views that were compared. The older views themselves are
 * not stored, because each view would then keep all its predecessors in memory.
 */
const donors = new WeakMap<AgreedView, { readonly count: number; readonly found: readonly Donor[] }>();

function donorsOf(view: AgreedView, older: readonly AgreedView[]): readonly Donor[] {
  const known = donors.get(view);
  if (known?.count === older.length) return known.found;
  const found: Donor[] = [];
  for (const id of new Set(older.flatMap((one) => one.ids))) {
    if (widest(older, id) > view.stripeOf(id).width) found.push({ id, position: view.positionOf(id) });
  }
  donors.set(view, { count: older.length, found });
  return found;
}

function widest(views: readonly AgreedView[], id: MemberId): number {
  let maxWidth = 0;
  for (const view of views) maxWidth = Math.max(maxWidth, view.stripeOf(id).width);
  return maxWidth;
}
