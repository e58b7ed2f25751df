// Tracks the agents whose records request a view change: a join, a leave or a new weight.

import type { ViewRequests } from "../agreement/consensus/candidate.ts";
import type { ViewMember } from "../frame.ts";
import { WEIGHT_UNITS } from "../limits.ts";
import type { MemberId, MemberRecord } from "../records.ts";
import type { Chain } from "../view/chain.ts";
import type { AgreedView } from "../view/view.ts";
import { type Ids, type Members, PLAIN_TABLES } from "./members.ts";

export class PendingChanges implements ViewRequests {
  readonly #members: Members;
  readonly #pending: Ids;
  #chain: Chain | null = null;
  /** The joiners are cached until a record or the view changes, because ballots read them repeatedly. */
  #joiners: { readonly view: AgreedView; readonly found: readonly ViewMember[] } | null = null;

  constructor(members: Members, pending = PLAIN_TABLES.ids()) {
    this.#members = members;
    this.#pending = pending;
  }

  /** Sets the chain of views against which records are compared from now on. */
  follow(chain: Chain): void {
    this.#chain = chain;
    this.reviewAll();
  }

  /** Checks whether an agent's updated record requests a view change. */
  review(record: MemberRecord): void {
    if (this.#chain === null) return;
    this.#joiners = null;
    const member = this.#chain.current.memberOf(record.id);
    const isLeaving = record.state === "left" || this.#members.isReplaced(record.id);
    const isAlive = record.state === "alive" && !isLeaving;
    const wantsIn = member === undefined && isAlive && record.untilMs === Number.POSITIVE_INFINITY;
    const wantsChange = member !== undefined && (isLeaving || weightOf(record) !== member.weight);
    if (wantsIn || wantsChange) this.#pending.add(record.id);
    else this.#pending.delete(record.id);
  }

  /** Checks all records again after the view has changed. */
  reviewAll(): void {
    this.#pending.clear();
    this.#joiners = null;
    for (const record of this.#members.all()) this.review(record);
  }

  areNone(): boolean {
    return this.#pending.size === 0;
  }

  joiners(view: AgreedView): readonly ViewMember[] {
    if (this.#joiners?.view === view) return this.#joiners.found;
    const found: ViewMember[] = [];
    for (const id of this.#pending.values()) {
      const record = this.#members.get(id);
      if (record === undefined || view.has(id) || !this.#mayJoin(record)) continue;
      found.push(joinerOf(record));
    }
    this.#joiners = { view, found: found.sort((a, b) => (a.id < b.id ? -1 : 1)) };
    return found;
  }

  wantsIn({ id, incarnation }: ViewMember): boolean {
    const record = this.#members.get(id);
    return record !== undefined && record.incarnation === incarnation && this.#pending.has(id) && this.#mayJoin(record);
  }

  isLeaving(id: MemberId): boolean {
    return this.#members.get(id)?.state === "left" || this.#members.isReplaced(id);
  }

  hasReplaced(view: AgreedView): boolean {
    for (const id of this.#members.replaced()) if (view.has(id)) return true;
    return false;
  }

  weightOf(member: ViewMember): number {
    const record = this.#members.get(member.id);
    return record === undefined ? member.weight : weightOf(record);
  }

  /**
   * Returns whether a join request is still valid. A removed member must have seen its removal before it can rejoin.
   * `state` is checked because a leaving agent stays in `#pending` until the view that removes it has been applied.
   */
  #mayJoin({ id, view, state }: MemberRecord): boolean {
    const last = this.#chain?.newestWith(id);
    return state === "alive" && (last === undefined || view > last.number);
  }
}

/** Returns the view entry for a joining agent. The same record always yields the same object. */
function joinerOf(record: MemberRecord): ViewMember {
  const { id, incarnation } = record;
  return joiners.getOrInsertComputed(record, () => ({ id, incarnation, weight: weightOf(record), fromWindow: 0 }));
}

const joiners = new WeakMap<MemberRecord, ViewMember>();

/** Returns a record's weight in whole units, at least 1, because views compare weights exactly. */
export function weightOf(record: MemberRecord): number {
  return Math.max(1, Math.round(record.weight * WEIGHT_UNITS));
}
