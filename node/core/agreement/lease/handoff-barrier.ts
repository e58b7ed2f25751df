// Decides when load can be taken over. A member may use a stripe (a part of the load) only after each previous owner
// has acknowledged a newer view or has certainly lost its lease. Silence proves neither. The lease has certainly ended
// once, for a whole lease period, so many members have excluded the owner or left its view that the rest are no quorum.

import { LEASE_WINDOWS, PAIR_EXTRA_WINDOWS, SHORT_LEASE_WINDOWS } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";
import type { Suspicions } from "../failure-detector/suspicions.ts";
import type { Acks } from "./acks.ts";
import type { Heartbeats } from "./heartbeats.ts";
import { Renewals } from "./renewals.ts";
import type { Holder } from "./share.ts";

/** Finds the members that may still offer load under an older view. */
export class HandoffBarrier {
  readonly #self: MemberId;
  readonly #chain: Chain;
  readonly #acks: Acks;
  readonly #renewals: Renewals;
  readonly #suspicions: Suspicions;
  /** For each member whose links closed, the window by which its short lease had certainly ended. */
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
   * Records the members whose short lease certainly ends before `window`. The result is stored because a report of a
   * closed link expires after a few seconds, whereas an ended lease stays ended until a majority renews it. Closed
   * links prove nothing up to the window `longLeaseUntil`, because any member may hold a long lease until then.
   */
  observe(window: number, nowMs: number, longLeaseUntil = 0): void {
    for (const id of this.#suspicions.closed(nowMs)) {
      if (window <= longLeaseUntil) break;
      if (this.#ended.has(id) || this.#mayHaveBeenRenewed(id, window - 1) || !this.#suspicions.isClosed(id, nowMs))
        continue;
      const held = this.#held(id);
      const isPair = held.some((view) => view.size === 2);
      const since = window - SHORT_LEASE_WINDOWS - (isPair ? PAIR_EXTRA_WINDOWS : 0);
      if (this.#areRuledOut(id, held, since, window)) this.#ended.set(id, window);
    }
    if (this.#acks.changes === this.#seenAcks) return;
    this.#seenAcks = this.#acks.changes;
    for (const id of this.#ended.keys()) if (this.#held(id).length === 0) this.#ended.delete(id);
  }

  /**
   * A cheap test that lets `observe` skip the full check. Returns true if, under the member's newest view, a quorum may
   * have renewed every member's lease in `window`.
   */
  #mayHaveBeenRenewed(id: MemberId, window: number): boolean {
    const view = this.#chain.newestWith(id);
    return view !== undefined && this.#acks.of(id) <= view.number && !this.#renewals.mayRuleOut(view, window);
  }

  /** Returns the other members that may still send load in `window` under a view older than `view`, with that older view. */
  holders(view: AgreedView, window: number): Holder[] {
    const older = this.#chain.all().filter((one) => one.number < view.number);
    const holders: Holder[] = [];
    for (const id of membersOf(view, older)) {
      // Count only acknowledgements from before `window`, because a member may send its old load until it acknowledges.
      const acknowledged = id === this.#self ? view.number : this.#acks.of(id, window);
      if (acknowledged >= view.number) continue;
      const held = older.filter((one) => one.number >= acknowledged && one.has(id));
      if (!this.#isLapsed(id, held, window)) holders.push(...held.map((one) => ({ id, view: one })));
    }
    return holders;
  }

  /** Returns true if the member's lease has certainly ended before `window`. */
  #isLapsed(id: MemberId, held: readonly AgreedView[], window: number): boolean {
    const ended = this.#ended.get(id);
    const since = window - LEASE_WINDOWS;
    const from = ended === undefined || ended > window ? since : Math.max(since, ended - SHORT_LEASE_WINDOWS);
    return this.#areRuledOut(id, held, from, window);
  }

  /** Returns the views under which the member may still be sending load. */
  #held(id: MemberId): AgreedView[] {
    const acknowledged = this.#acks.of(id);
    return this.#chain.all().filter((one) => one.number >= acknowledged && one.has(id));
  }

  /** Returns true if the member's lease cannot have been renewed in the given windows under any of the `held` views. */
  #areRuledOut(id: MemberId, held: readonly AgreedView[], fromWindow: number, beforeWindow: number): boolean {
    return held.every((view) => this.#renewals.areRuledOut(view, view.positionOf(id), fromWindow, beforeWindow));
  }
}

/**
 * Caches the members of the views before each view, together with the number of those views. The older views themselves
 * are not stored, because each view would then keep all its predecessors in memory.
 */
const earlierMembers = new WeakMap<AgreedView, { readonly count: number; readonly ids: readonly MemberId[] }>();

function membersOf(view: AgreedView, older: readonly AgreedView[]): readonly MemberId[] {
  const known = earlierMembers.get(view);
  if (known?.count === older.length) return known.ids;
  const ids = [...new Set(older.flatMap((one) => one.ids))];
  earlierMembers.set(view, { count: older.length, ids });
  return ids;
}
