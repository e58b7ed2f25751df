// Who is known: what each agent says of itself, and from when to when the agreed views gave it a share.

import { type Dropped, nothingDropped } from "../dropped.ts";
import type { ViewMember } from "../frame.ts";
import { MEMBERS_KEPT, startOf } from "../limits.ts";
import type { MemberId, MemberRecord } from "../records.ts";
import { hash32 } from "../view/rings.ts";
import type { AgreedView } from "../view/view.ts";

const NEVER = Number.POSITIVE_INFINITY;

/**
 * The two records of one agent made one: its own words by incarnation, which only it raises; its times by what views
 * have agreed, which is the same for all. Commutative and idempotent. A time that is not said again is taken over from what
 * was known, so that what was heard in between can make a difference until the times themselves are told.
 */
export function merged(a: MemberRecord, b: MemberRecord): MemberRecord {
  if (a.incarnation === b.incarnation) {
    const fromMs = Math.min(a.fromMs, b.fromMs);
    const untilMs = Math.min(a.untilMs, b.untilMs);
    return revised(a, rank(b) > rank(a) ? b.state : a.state, fromMs, untilMs);
  }
  const [older, newer] = a.incarnation < b.incarnation ? [a, b] : [b, a];
  // Said while its share goes on: the time at which that began stays. Once gone, it begins anew.
  const goesOn = newer.fromMs === NEVER && older.untilMs === NEVER;
  return goesOn ? revised(newer, newer.state, older.fromMs, newer.untilMs) : newer;
}

/**
 * The same words with another state and other times. Everybody who hears of a view makes the same of the same record, and in
 * the simulator thousands do: they get the same object, or none would fit into memory.
 */
export function revised(
  record: MemberRecord,
  state: MemberRecord["state"],
  fromMs: number,
  untilMs: number,
): MemberRecord {
  if (record.state === state && record.fromMs === fromMs && record.untilMs === untilMs) return record;
  const known = revisions.get(record);
  if (known !== undefined && known.state === state && known.fromMs === fromMs && known.untilMs === untilMs)
    return known;
  const made = { ...record, state, fromMs, untilMs };
  revisions.set(record, made);
  return made;
}

/** The last revision of each. */
const revisions = new WeakMap<MemberRecord, MemberRecord>();

/** At one incarnation: somebody else's word that it is lost is final, its own that it leaves comes before that. */
function rank(record: MemberRecord): number {
  return record.state === "alive" ? 0 : record.state === "left" ? 1 : 2;
}

/** A Map will do. */
export interface Records {
  readonly size: number;
  get(id: MemberId): MemberRecord | undefined;
  set(id: MemberId, record: MemberRecord): unknown;
  delete(id: MemberId): unknown;
  values(): Iterable<MemberRecord>;
}

/** A Set will do. */
export interface Ids {
  readonly size: number;
  has(id: MemberId): boolean;
  add(id: MemberId): unknown;
  delete(id: MemberId): unknown;
  clear(): void;
  values(): Iterable<MemberId>;
}

/** How what is known of all members is kept. The simulator, which holds thousands of agents, brings something smaller. */
export interface Tables {
  records(): Records;
  ids(): Ids;
}

export const PLAIN_TABLES: Tables = { records: () => new Map(), ids: () => new Set() };

export class Members {
  readonly #records: Records;
  /** Of everything known, whatever the order in which it was heard: equal knowledge, equal digest. */
  #digest = 0;
  /** The last of those who were forgotten for want of room, by the order in which they went. */
  #forgotten: MemberRecord | null = null;
  readonly #dropped: Dropped;
  readonly #self: MemberId | null;

  /** `self` is never forgotten. */
  constructor(dropped = nothingDropped(), records = PLAIN_TABLES.records(), self: MemberId | null = null) {
    this.#self = self;
    this.#records = records;
    this.#dropped = dropped;
  }

  get digest(): number {
    return this.#digest >>> 0;
  }

  get(id: MemberId): MemberRecord | undefined {
    return this.#records.get(id);
  }

  all(): MemberRecord[] {
    return [...this.#records.values()];
  }

  /** Takes what is new in the record, if there is room for it. Returns what is known now if that has changed, else null. */
  merge(record: MemberRecord): MemberRecord | null {
    const known = this.#records.get(record.id);
    if (known === undefined) return this.#hasRoomFor(record) ? this.#put(record) : null;
    if (saysNothingNew(known, record)) return null;
    const now = merged(known, record);
    return isSame(known, now) ? null : this.#put(now, known);
  }

  /** What an agent says of itself takes the place of what it said. */
  replace(record: MemberRecord): void {
    this.#put(record, this.#records.get(record.id));
  }

  /** Forgets an agent: it was known in another lineage. */
  forget(id: MemberId): void {
    const known = this.#records.get(id);
    if (known === undefined) return;
    this.#digest ^= digestOf(known);
    this.#records.delete(id);
  }

  /**
   * Whether somebody whom this view removes at that time knows it already, and has asked to be let in again: what it had before is over, and
   * its next share begins when a view says so.
   */
  beginsAnew(record: MemberRecord, view: number, atMs: number): boolean {
    if (record.state !== "alive" || record.view < view) return false;
    if (record.fromMs <= atMs) this.replace(revised(record, "alive", NEVER, NEVER));
    return true;
  }

  /** Several views were learnt at once, the newest last: who has a share since when, and who has none any more. */
  catchUp(views: readonly AgreedView[]): void {
    for (const record of this.all()) {
      const last = views.findLastIndex((view) => view.positionOf(record.id) >= 0);
      if (last < 0 || record.id === this.#self) continue;
      const next = views[last + 1];
      if (next === undefined) this.replace(asAgreed(record, views[last]!.memberOf(record.id)));
      else if (record.untilMs === NEVER && !this.beginsAnew(record, next.number, startOf(next.fromWindow))) {
        this.replace(
          revised(record, record.state === "left" ? "left" : "lost", record.fromMs, startOf(next.fromWindow)),
        );
      }
    }
  }

  /** Another lineage is followed: those who are there in this one are forgotten; those who are gone had no part in runs of the other. */
  leaveLineage(self: MemberId): void {
    for (const record of this.all()) {
      if (record.id === self) continue;
      if (record.untilMs === NEVER) this.forget(record.id);
      else this.replace(revised(record, record.state, record.untilMs, record.untilMs));
    }
  }

  /** Members that a view has taken in and none has let go, whether or not their share has begun. In id order. */
  present(nowMs: number): MemberRecord[] {
    return this.during(nowMs, NEVER);
  }

  /** Members whose time with a share overlaps [fromMs, untilMs). In id order. */
  during(fromMs: number, untilMs: number): MemberRecord[] {
    return this.all()
      .filter((member) => member.fromMs < member.untilMs && member.fromMs < untilMs && member.untilMs > fromMs)
      .sort(byId);
  }

  #put(record: MemberRecord, instead?: MemberRecord): MemberRecord {
    if (instead !== undefined) this.#digest ^= digestOf(instead);
    this.#digest ^= digestOf(record);
    this.#records.set(record.id, record);
    return record;
  }

  /**
   * Makes room if need be: the longest gone goes, and those that are there are never forgotten. The same order everywhere, and nobody comes back who went before the last that was forgotten: what one forgets others still tell.
   */
  #hasRoomFor(record: MemberRecord): boolean {
    if (this.#forgotten !== null && !wentBefore(this.#forgotten, record)) return false;
    if (this.#records.size < MEMBERS_KEPT) return true;
    this.#dropped.members++;
    let first = record;
    for (const one of this.#records.values()) if (wentBefore(one, first) && one.id !== this.#self) first = one;
    if (goneMs(first) === NEVER) return false;
    this.#forgotten = first;
    this.forget(first.id);
    return first !== record;
  }
}

/** Infinity while it is there. Who left before any view took it in was never there. */
function goneMs({ state, fromMs, untilMs }: MemberRecord): number {
  return state === "left" && fromMs === NEVER ? Number.NEGATIVE_INFINITY : untilMs;
}

function wentBefore(one: MemberRecord, other: MemberRecord): boolean {
  const [ms, otherMs] = [goneMs(one), goneMs(other)];
  return ms !== otherMs ? ms < otherMs : ms !== NEVER && one.id < other.id;
}

/** What others say of anybody's times and losses counts only for those who are gone: of members the view tells it. */
export function asAgreed(told: MemberRecord, seat: ViewMember | undefined): MemberRecord {
  if (seat === undefined) return told.state === "alive" ? revised(told, "alive", NEVER, NEVER) : told;
  const state = told.state === "lost" ? "alive" : told.state;
  return revised(told, state, startOf(seat.fromWindow), NEVER);
}

/**
 * Said of a member of this view: it had gone to another lineage, whose views have other numbers, and was lost there. Taken for its word of
 * here it would ask to be let in for ever. (If it is only that I lag, I shall hear of it again.)
 */
export function wasLostElsewhere(told: MemberRecord, view: number): boolean {
  return told.state === "lost" && told.view > view;
}

/**
 * A member whose own words have not come yet: whatever they are, they count for more. The same object for all who are told of it
 * by the same view, as in `revised`.
 */
export function unknown(member: ViewMember): MemberRecord {
  const known = nobodies.get(member);
  if (known !== undefined) return known;
  const nothing = { name: "", zone: "", addresses: [], api: "" };
  const made = {
    id: member.id,
    incarnation: 0,
    state: "alive",
    ...nothing,
    weight: 1,
    view: 0,
    fromMs: NEVER,
    untilMs: NEVER,
  } as const;
  nobodies.set(member, made);
  return made;
}

const nobodies = new WeakMap<ViewMember, MemberRecord>();

/** The common case, told without making anything: in a flood every record comes over every link. */
function saysNothingNew(known: MemberRecord, record: MemberRecord): boolean {
  if (record === known) return true;
  if (record.incarnation > known.incarnation) return false;
  if (record.incarnation < known.incarnation) return known.fromMs !== NEVER || record.fromMs === NEVER;
  return rank(record) <= rank(known) && record.fromMs >= known.fromMs && record.untilMs >= known.untilMs;
}

function isSame(a: MemberRecord, b: MemberRecord): boolean {
  return a.incarnation === b.incarnation && a.state === b.state && a.fromMs === b.fromMs && a.untilMs === b.untilMs;
}

/** Its own words and whether it is gone; times follow from the views. */
function digestOf({ id, incarnation, state }: MemberRecord): number {
  return hash32(id, incarnation * 4 + ["alive", "left", "lost"].indexOf(state));
}

function byId(a: MemberRecord, b: MemberRecord): number {
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}
