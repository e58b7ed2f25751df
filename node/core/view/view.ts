// Wraps an agreed view (member list) and derives each member's share of the load, its observers, and the quorums.

import { CIRCLE, cut, EMPTY_STRIPE, type Stripe } from "../../plan/schedule/stripe.ts";
import { assert } from "../assert.ts";
import type { Bitset, View, ViewChange, ViewMember } from "../frame.ts";
import { RINGS } from "../limits.ts";
import type { MemberId } from "../records.ts";
import { complement, count, has, listed, positionsOf } from "./bitset.ts";
import { hash32 } from "./rings.ts";

/** Pairs a newly adopted view with its predecessor. */
export interface Adopted {
  readonly view: AgreedView;
  readonly before: AgreedView;
}

/**
 * A view is immutable and computes its derived data lazily, so thousands of simulated agents can share one instance.
 */
export class AgreedView {
  readonly number: number;
  readonly fromWindow: number;
  /** The members are sorted by id. A member's index in this list is its position. */
  readonly members: readonly ViewMember[];
  /** The view as plain data, for a frame. */
  readonly plain: View;
  #ids: readonly MemberId[] | null = null;
  #positions: Map<MemberId, number> | null = null;
  #stripes: readonly Stripe[] | null = null;
  #newestJoinWindow: number | null = null;
  #neighbours: (readonly number[])[] | null = null;
  /** Caches the last result of `after`, so that all simulated agents that apply an equal change share one successor. */
  #successor: { readonly key: string; readonly view: AgreedView } | null = null;
  readonly #positionsIn = new WeakMap<AgreedView, Int32Array>();

  private constructor(view: View) {
    this.plain = view;
    this.number = view.number;
    this.fromWindow = view.fromWindow;
    this.members = view.members;
  }

  static of(view: View): AgreedView {
    return interned.getOrInsertComputed(view, () => new AgreedView(view));
  }

  get size(): number {
    return this.members.length;
  }

  /** Returns the ids of the members in ascending order. */
  get ids(): readonly MemberId[] {
    this.#ids ??= this.members.map((member) => member.id);
    return this.#ids;
  }

  /** Returns the time window in which the most recent join took effect. */
  get newestJoinWindow(): number {
    this.#newestJoinWindow ??= this.members.reduce(
      (newest, { fromWindow }) => Math.max(newest, fromWindow),
      Number.NEGATIVE_INFINITY,
    );
    return this.#newestJoinWindow;
  }

  /** Returns the agent's position in the view, or -1 if it is not a member. */
  positionOf(id: MemberId): number {
    this.#positions ??= new Map(this.members.map((member, position) => [member.id, position]));
    return this.#positions.get(id) ?? -1;
  }

  has(id: MemberId): boolean {
    return this.positionOf(id) >= 0;
  }

  idsOf(set: Bitset): MemberId[] {
    return listed(set).map((position) => this.memberAt(position).id);
  }

  /** Returns the positions of the members that satisfy `isIncluded`. */
  setWhere(isIncluded: (id: MemberId, position: number) => boolean): Bitset {
    const positions = this.ids.keys().filter((position) => isIncluded(this.ids[position]!, position));
    return positionsOf(positions, this.size);
  }

  /** Maps each position in this view to the same member's position in `other`, or to -1 if it is not a member there. */
  positionsIn(other: AgreedView): Int32Array {
    const compute = (): Int32Array => Int32Array.from(this.members, ({ id }) => other.positionOf(id));
    return this.#positionsIn.getOrInsertComputed(other, compute);
  }

  memberOf(id: MemberId): ViewMember | undefined {
    return this.members[this.positionOf(id)];
  }

  /** Asserts that `position` is valid, so validate a position from a peer before calling this. */
  memberAt(position: number): ViewMember {
    const member = this.members[position];
    assert(member !== undefined, "a position belongs to a member of its view");
    return member;
  }

  /** Returns the part of the load that the member sends. A non-member gets an empty stripe. */
  stripeOf(id: MemberId): Stripe {
    this.#stripes ??= stripesOf(this.members);
    return this.#stripes[this.positionOf(id)] ?? EMPTY_STRIPE;
  }

  /**
   * Returns true if the set holds more than half of the members, or exactly half including the first member. Members
   * are counted instead of weights, so any two quorums overlap regardless of the capacity that members report.
   */
  isQuorum(set: Bitset): boolean {
    const doubled = 2 * count(set);
    return doubled > this.size || (doubled === this.size && has(set, 0));
  }

  /** Asserts that `set` is a quorum and that the remaining members are not, so that they cannot decide the opposite. */
  assertQuorum(set: Bitset): void {
    assert(this.isQuorum(set), "a decision has a quorum");
    assert(!this.isQuorum(complement(set, this.size)), "any two quorums share a member");
  }

  /**
   * Returns the positions of the member's neighbours in the five hashed rings, in ascending order. Neighbours observe
   * each other (Rapid, arXiv 1803.03620, section 4.1).
   */
  neighboursOf(position: number): readonly number[] {
    this.#neighbours ??= neighboursInRings(this.ids);
    return this.#neighbours[position] ?? [];
  }

  /** Returns the agent's neighbours, or none if it is not a member. */
  neighbourIdsOf(id: MemberId): MemberId[] {
    return this.has(id) ? this.neighboursOf(this.positionOf(id)).map((position) => this.memberAt(position).id) : [];
  }

  /** Returns true if both agents are members and `observer` is a ring neighbour of `target`. */
  watches(observer: MemberId, target: MemberId): boolean {
    return this.neighbourIdsOf(target).includes(observer);
  }

  /** Returns the view that results from `change`, which must have passed `isApplicable`. */
  after(change: ViewChange): AgreedView {
    const key = keyOf(change);
    if (this.#successor?.key === key) return this.#successor.view;
    const removed = new Set(change.removed);
    const weights = new Map(change.reweighed.map(({ position, weight }) => [position, weight]));
    const kept = this.members
      .map((member, position) => ({ ...member, weight: weights.get(position) ?? member.weight }))
      .filter((_, position) => !removed.has(position));
    const members = [...kept, ...change.added].sort((a, b) => (a.id < b.id ? -1 : 1));
    // A view must not take effect before the previous view, because members give up the load that the previous view
    // takes from them only then.
    const fromWindow = Math.max(change.fromWindow, this.fromWindow);
    const next = AgreedView.of({ number: this.number + 1, fromWindow, members });
    this.#successor = { key, view: next };
    return next;
  }

  /**
   * Returns true if the change removes and reweighs only members, adds only non-members, has sorted lists without
   * duplicates, and leaves at least one member.
   */
  isApplicable(change: ViewChange): boolean {
    const { removed, added, reweighed } = change;
    const rises = (positions: readonly number[]) =>
      positions.every((position, i) => position >= 0 && position < this.size && position > (positions[i - 1] ?? -1));
    return (
      rises(removed) &&
      rises(reweighed.map(({ position }) => position)) &&
      added.every(({ id }, i) => !this.has(id) && (i === 0 || id > added[i - 1]!.id)) &&
      this.size - removed.length + added.length > 0
    );
  }
}

const interned = new WeakMap<View, AgreedView>();

function stripesOf(members: readonly ViewMember[]): Stripe[] {
  const stripes = cut(members.map(({ weight }) => weight));
  const end = stripes.reduce((at, { low, width }) => (low === at && width >= 0 ? at + width : Number.NaN), 0);
  assert(end === CIRCLE, "the stripes of a view tile the circle");
  return stripes;
}

function neighboursInRings(ids: readonly MemberId[]): number[][] {
  const found = ids.map(() => new Set<number>());
  for (let ring = 0; ring < RINGS && ids.length > 1; ring++) {
    const hashes = Uint32Array.from(ids, (id) => hash32(id, ring));
    const order = ids.map((_, position) => position).sort((a, b) => hashes[a]! - hashes[b]! || a - b);
    order.forEach((position, i) => {
      const next = order[(i + 1) % order.length]!;
      found[position]!.add(next);
      found[next]!.add(position);
    });
  }
  return found.map((set) => [...set].sort((a, b) => a - b));
}

/** Returns a string that is equal for two changes exactly if they are the same proposal. */
export function keyOf(change: ViewChange): string {
  return keys.getOrInsertComputed(change, () => {
    const added = change.added.map(({ id, incarnation, weight }) => `${id}:${incarnation}:${weight}`);
    const reweighed = change.reweighed.map(({ position, weight }) => `${position}:${weight}`);
    return `${change.fromWindow}|${change.removed.join()}|${added.join()}|${reweighed.join()}`;
  });
}

const keys = new WeakMap<ViewChange, string>();

/** Returns true if two changes are equal apart from the window in which they take effect. */
export function hasSameMembers(a: ViewChange, b: ViewChange): boolean {
  if (a === b) return true;
  return (
    isSameList(a.removed, b.removed, (one, other) => one === other) &&
    isSameList(
      a.reweighed,
      b.reweighed,
      (one, other) => one.position === other.position && one.weight === other.weight,
    ) &&
    isSameList(a.added, b.added, isSameJoiner)
  );
}

function isSameList<T>(a: readonly T[], b: readonly T[], isSame: (one: T, other: T) => boolean): boolean {
  return a.length === b.length && a.every((one, i) => isSame(one, b[i]!));
}

function isSameJoiner(a: ViewMember, b: ViewMember): boolean {
  return a.id === b.id && a.incarnation === b.incarnation && a.weight === b.weight;
}
