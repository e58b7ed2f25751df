// Stores the member records: what each agent declares about itself, and from when until when it had a share of the
// load.

import { type Dropped, nothingDropped } from "../dropped.ts";
import type { ViewMember } from "../frame.ts";
import { MEMBERS_KEPT, NEVER, startOf } from "../limits.ts";
import type { MemberId, MemberRecord } from "../records.ts";
import { hash32 } from "../view/rings.ts";
import type { AgreedView } from "../view/view.ts";

/**
 * Merges two records of one agent. What the agent says about itself, such as its addresses, is taken from the record
 * with the higher incarnation, because only the agent raises that number. `fromMs` and `untilMs`, the start and the end
 * of its membership, are decided by agreed views instead.
 *
 * Swapping `a` and `b`, or merging a record twice, gives the same result. The order of three records can matter: a newer
 * record that lacks one of the two times takes it from the older record. Agents may therefore hold different times until
 * they receive a record that has them.
 */
export function merged(a: MemberRecord, b: MemberRecord): MemberRecord {
  if (a.incarnation === b.incarnation) {
    const fromMs = Math.min(a.fromMs, b.fromMs);
    const untilMs = Math.min(a.untilMs, b.untilMs);
    return revised(a, statePrecedence(b) > statePrecedence(a) ? b.state : a.state, fromMs, untilMs);
  }
  const [older, newer] = a.incarnation < b.incarnation ? [a, b] : [b, a];
  if (lacksDeparture(newer, older))
    return revised(newer, newer.state, Math.min(newer.fromMs, older.fromMs), older.untilMs);
  // If the agent was never removed, the newer record inherits `fromMs`. A removal resets both times.
  const continues = newer.fromMs === NEVER && older.untilMs === NEVER;
  return continues ? revised(newer, newer.state, older.fromMs, newer.untilMs) : newer;
}

/**
 * Returns true if the newer record of an agent that left lacks a `fromMs` or `untilMs` that the older record has. That
 * happens if the agent left while cut off and missed its removal, or if a peer was in another swarm and forgot
 * `fromMs`.
 */
function lacksDeparture(newer: MemberRecord, older: MemberRecord): boolean {
  if (newer.state !== "left" || older.untilMs === NEVER) return false;
  if (newer.untilMs === NEVER) return newer.fromMs <= older.fromMs;
  return newer.untilMs === older.untilMs && newer.fromMs === newer.untilMs && older.fromMs < newer.fromMs;
}

/**
 * Returns a copy of a record with another state and other times. The copy is cached, because every agent that learns of
 * a view derives the same record, and thousands of simulated agents fit into memory only if they share it.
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

/** Caches the most recent result of `revised` for each record. */
const revisions = new WeakMap<MemberRecord, MemberRecord>();

/** Orders the states within one incarnation: "lost" overrides "left", which overrides "alive". */
function statePrecedence(record: MemberRecord): number {
  return record.state === "alive" ? 0 : record.state === "left" ? 1 : 2;
}

/** The subset of `Map` that is needed to store member records. */
export interface Records {
  readonly size: number;
  get(id: MemberId): MemberRecord | undefined;
  set(id: MemberId, record: MemberRecord): unknown;
  delete(id: MemberId): unknown;
  values(): Iterable<MemberRecord>;
}

/** The subset of `Set` that is needed to store member ids. */
export interface Ids {
  readonly size: number;
  has(id: MemberId): boolean;
  add(id: MemberId): unknown;
  delete(id: MemberId): unknown;
  clear(): void;
  values(): Iterable<MemberId>;
}

/**
 * These factories create the containers for per-member data. The simulator holds thousands of agents and supplies more
 * compact ones.
 */
export interface Tables {
  records(): Records;
  ids(): Ids;
}

export const PLAIN_TABLES: Tables = { records: () => new Map(), ids: () => new Set() };

export class Members {
  /** True once any record has named a zone. */
  hasZones = false;
  readonly #records: Records;
  /** The digest covers all known records and does not depend on the order in which they arrived. */
  #digest = 0;
  /** The record with the latest departure time among those that were evicted for lack of space. */
  #lastEvicted: MemberRecord | null = null;
  /** Maps the id of each dead agent to the id of the latest restarted agent that has replaced it. */
  readonly #replacedBy = new Map<MemberId, MemberId>();
  /** The names of the members of swarms that this agent has left, which the summaries of their runs still need. */
  readonly #formerNames = new Map<MemberId, string>();
  #namesFrom: Members = this;
  readonly #dropped: Dropped;
  readonly #self: MemberId | null;

  /** The record of the agent `self` is never evicted. */
  constructor(dropped = nothingDropped(), records = PLAIN_TABLES.records(), self: MemberId | null = null) {
    this.#self = self;
    this.#records = records;
    this.#dropped = dropped;
  }

  get digest(): number {
    return this.#digest >>> 0;
  }

  /** Returns the digest without this record, for comparison with a peer that does not have the record. */
  digestWithout(record: MemberRecord): number {
    return (this.#digest ^ digestOf(record)) >>> 0;
  }

  get(id: MemberId): MemberRecord | undefined {
    return this.#records.get(id);
  }

  /** Returns an agent's name, or its id if the name is unknown. */
  nameOf(id: MemberId): string {
    return this.#namesFrom.get(id)?.name || this.#namesFrom.#formerNames.get(id) || id;
  }

  /** Returns a table without records that knows the same names. */
  withoutRecords(): Members {
    const empty = new Members();
    empty.#namesFrom = this;
    return empty;
  }

  all(): MemberRecord[] {
    return [...this.#records.values()];
  }

  /** Returns true if the agent is dead and a restarted one has taken its place. */
  isReplaced(id: MemberId): boolean {
    return this.#replacedBy.has(id);
  }

  replaced(): Iterable<MemberId> {
    return this.#replacedBy.keys();
  }

  /** Merges a record if there is space for it. Returns the stored record if it changed, and null otherwise. */
  merge(record: MemberRecord): MemberRecord | null {
    const known = this.#records.get(record.id);
    if (known === undefined) return this.#hasRoomFor(record) ? this.#put(record) : null;
    if (isRedundant(known, record)) return null;
    const now = merged(known, record);
    return isSame(known, now) ? null : this.#put(now, known);
  }

  /** Replaces an agent's stored record without merging. */
  replace(record: MemberRecord): void {
    this.#put(record, this.#records.get(record.id));
  }

  /** Removes an agent's record, for example because it belongs to another swarm. */
  forget(id: MemberId): void {
    const known = this.#records.get(id);
    if (known === undefined) return;
    this.#digest ^= digestOf(known);
    this.#records.delete(id);
    for (const dead of known.predecessors ?? [])
      if (this.#replacedBy.get(dead.id) === id) this.#replacedBy.delete(dead.id);
  }

  /**
   * Returns whether an agent that `view` removes at `atMs` already knows of its removal and has requested to rejoin. If
   * so, its `fromMs` and `untilMs` are cleared, and a later view sets the new `fromMs`.
   */
  resetIfRejoining(record: MemberRecord, view: number, atMs: number): boolean {
    if (record.state !== "alive" || record.view < view) return false;
    if (record.fromMs <= atMs) this.replace(revised(record, "alive", NEVER, NEVER));
    return true;
  }

  /** Updates `fromMs` and `untilMs` of all records from several views that were learned at once, given oldest first. */
  catchUp(views: readonly AgreedView[]): void {
    for (const record of this.all()) {
      const last = views.findLastIndex((view) => view.has(record.id));
      if (last < 0 || record.id === this.#self) continue;
      const next = views[last + 1];
      if (next === undefined) this.replace(asAgreed(record, views[last]!.memberOf(record.id)));
      else if (record.untilMs === NEVER && !this.resetIfRejoining(record, next.number, startOf(next.fromWindow))) {
        this.replace(
          revised(record, record.state === "left" ? "left" : "lost", record.fromMs, startOf(next.fromWindow)),
        );
      }
    }
  }

  /**
   * Prepares for a switch to another swarm. Current members are forgotten. Departed members are kept with `fromMs`
   * equal to `untilMs`, because they took no part in the other swarm's runs.
   */
  leaveLineage(self: MemberId): void {
    for (const record of this.all()) {
      if (record.id === self) continue;
      if (record.name !== "") this.#formerNames.set(record.id, record.name);
      if (this.#formerNames.size > MEMBERS_KEPT) this.#formerNames.delete(this.#formerNames.keys().next().value!);
      if (record.untilMs === NEVER) this.forget(record.id);
      else this.replace(revised(record, record.state, record.untilMs, record.untilMs));
    }
  }

  /** Returns the members that a view has admitted and none has removed, in id order. They may not be sending load yet. */
  present(nowMs: number): MemberRecord[] {
    return this.during(nowMs, NEVER);
  }

  /** Returns the members that had a share of the load at some time in [fromMs, untilMs), in id order. */
  during(fromMs: number, untilMs: number): MemberRecord[] {
    return this.all()
      .filter((member) => member.fromMs < member.untilMs && member.fromMs < untilMs && member.untilMs > fromMs)
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  #put(record: MemberRecord, instead?: MemberRecord): MemberRecord {
    if (instead !== undefined) this.#digest ^= digestOf(instead);
    this.#digest ^= digestOf(record);
    this.hasZones ||= record.zone !== "";
    this.#records.set(record.id, record);
    // Accept an agent's predecessors only once, so that a peer cannot fill `#replacedBy` by changing its record.
    if (record.predecessors !== undefined && instead?.predecessors === undefined)
      for (const { id } of record.predecessors) this.#replacedBy.set(id, record.id);
    return record;
  }

  /**
   * Returns whether a record can be stored, and evicts the member that departed first if necessary. Current members are
   * never evicted, and all agents evict in the same order. A member that departed before the last evicted one is
   * refused, because peers may still gossip its record.
   */
  #hasRoomFor(record: MemberRecord): boolean {
    if (this.#lastEvicted !== null && !departedBefore(this.#lastEvicted, record)) return false;
    if (this.#records.size < MEMBERS_KEPT) return true;
    this.#dropped.members++;
    let first = record;
    for (const one of this.#records.values()) if (departedBefore(one, first) && one.id !== this.#self) first = one;
    if (goneMs(first) === NEVER) return false;
    this.#lastEvicted = first;
    this.forget(first.id);
    return first !== record;
  }
}

/**
 * Returns when a member departed, or Infinity if it is still present. An agent that left before any view admitted it
 * sorts first.
 */
function goneMs({ state, fromMs, untilMs }: MemberRecord): number {
  return state === "left" && fromMs === NEVER ? Number.NEGATIVE_INFINITY : untilMs;
}

function departedBefore(one: MemberRecord, other: MemberRecord): boolean {
  const [ms, otherMs] = [goneMs(one), goneMs(other)];
  return ms !== otherMs ? ms < otherMs : ms !== NEVER && one.id < other.id;
}

/**
 * Corrects a received record against the view. The times and the "lost" state in a record are trusted only for departed
 * agents, because the view determines them for current members.
 */
export function asAgreed(received: MemberRecord, member: ViewMember | undefined): MemberRecord {
  if (member === undefined) return received.state === "alive" ? revised(received, "alive", NEVER, NEVER) : received;
  const state = received.state === "lost" ? "alive" : received.state;
  return revised(received, state, startOf(member.fromWindow), NEVER);
}

/**
 * Returns true if a record marks a current member as lost under a view number that we have not reached. It probably
 * comes from another swarm and would look like a permanent request to rejoin, so it is ignored. If this agent is merely
 * behind, it will receive the record again.
 */
export function wasLostElsewhere(received: MemberRecord, view: number): boolean {
  return received.state === "lost" && received.view > view;
}

/**
 * Returns a placeholder for a member whose own record has not arrived yet. Any real record overrides it. As in
 * `revised`, all agents that learn of the member from the same view share one object.
 */
export function placeholder(member: ViewMember): MemberRecord {
  const nothing = { name: "", zone: "", addresses: [], api: "" };
  return placeholders.getOrInsert(member, {
    id: member.id,
    incarnation: 0,
    state: "alive",
    ...nothing,
    weight: 1,
    view: 0,
    fromMs: NEVER,
    untilMs: NEVER,
  });
}

const placeholders = new WeakMap<ViewMember, MemberRecord>();

/**
 * Detects a redundant record without allocating. This is the common case, because gossip delivers every record over
 * every link.
 */
function isRedundant(known: MemberRecord, record: MemberRecord): boolean {
  if (record === known) return true;
  if (record.incarnation > known.incarnation) return false;
  if (record.incarnation < known.incarnation)
    return (known.fromMs !== NEVER || record.fromMs === NEVER) && !lacksDeparture(known, record);
  return (
    statePrecedence(record) <= statePrecedence(known) &&
    record.fromMs >= known.fromMs &&
    record.untilMs >= known.untilMs
  );
}

function isSame(a: MemberRecord, b: MemberRecord): boolean {
  return a.incarnation === b.incarnation && a.state === b.state && a.fromMs === b.fromMs && a.untilMs === b.untilMs;
}

/** Hashes a record's id, incarnation and state. The times are left out because they follow from the views. */
function digestOf({ id, incarnation, state }: MemberRecord): number {
  return hash32(id, incarnation * 4 + ["alive", "left", "lost"].indexOf(state));
}
