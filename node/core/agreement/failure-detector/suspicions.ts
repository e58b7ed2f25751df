// What observers say of those they watch, and who is excluded because enough of them say so.

import type { Accusation, Positions } from "../../frame.ts";
import { CLOSED_HINT_MS, FRAME_LISTS } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import { emptyPositions, has, insert, insertAll, isEmpty, isSame, NOBODY, remove } from "../../view/bitset.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";
import { type Accused, accuses, type Entry, isSaidClosed, type Told, toldOf, toldUntilMs } from "./suspect.ts";
import { areTooFew, isOutvoted, isUnobserved, note, type Tally, tally } from "./tally.ts";
import { Versions } from "./versions.ts";

export class Accusations {
  readonly #chain: Chain;
  readonly #accused = new Map<MemberId, Accused>();
  readonly #versions = new Versions();
  /** When somebody was last said to be closed. */
  readonly #closedMs = new Map<MemberId, number>();
  /** Members whose latest accusation stands unrefuted; apart from the others, who may be thousands, as every turn looks at them. */
  readonly #unrefuted = new Set<Accused>();
  #news: Accusation[] = [];
  /** What a new neighbour is told of all members. */
  #told: Told | null = null;
  /** Members of the current view that have been heard of lately; null: all count as such. */
  #present: Positions | null = null;
  /** Members of the current view that have not been heard of for very long. */
  #mute: Positions = NOBODY;
  /** Who is missed in a view that has long been in effect was not lost with those of the views before. */
  #isViewOld = false;
  #excluded: Positions | null = null;
  /** Members of the current view that somebody has accused, the last first; null until they are asked for. */
  #inOrder: Accused[] | null = null;

  constructor(chain: Chain) {
    this.#chain = chain;
  }

  /** Takes one in. Returns whether it is news; what names views or members that are not remembered is none. */
  take(accusation: Accusation, nowMs: number): boolean {
    const view = this.#chain.at(accusation.view);
    if (view === undefined) return false;
    const newestVersion = this.#versions.note(accusation, view);
    if (newestVersion === accusation.version || newestVersion === Number.POSITIVE_INFINITY) return false;
    const target = view.members[accusation.target]!;
    const accuser = view.members[accusation.accuser]!;
    const known = this.#accused.get(target.id)?.entries.get(accuser.id);
    if (known !== undefined && known.accusation.version >= accusation.version) {
      this.#versions.note({ ...accusation, version: known.accusation.version }, view);
      // Somebody has missed that it was taken back, and so may others have: that is told once more.
      const isMissed = accusation.kind !== "none" && toldUntilMs(known) <= nowMs;
      if (isMissed) this.#enter(this.#accusedOf(target.id), accuser.id, { ...known, heardMs: nowMs });
      return false;
    }
    if (newestVersion > accusation.version || !this.#hasStayed(accuser.id, view)) return false;
    if (known === undefined && !this.#matters(accusation, target.id)) return false;
    const accused = this.#accusedOf(target.id);
    const entry = { accusation, incarnation: target.incarnation, heardMs: nowMs };
    accused.closed = null;
    this.#enter(accused, accuser.id, entry);
    if (accusation.kind === "closed") this.#closedMs.set(target.id, nowMs);
    if (accusation.kind === "none") this.#versions.noteInOlder(accusation, view);
    else this.#awaitRefutation(accused);
    this.#count(accused, accuser.id, entry);
    return true;
  }

  #enter(accused: Accused, accuser: MemberId, entry: Entry): void {
    accused.entries.set(accuser, entry);
    accused.told = this.#told = null;
    this.#news.push(entry.accusation);
  }

  /** What was said of it before counts again as well. */
  #awaitRefutation(accused: Accused): void {
    if (accused.position < 0 || this.#unrefuted.has(accused)) return;
    this.#unrefuted.add(accused);
    this.#excluded = null;
  }

  /** Whoever is no member, or has come back since, has heard nothing of the others meanwhile: what it said before is void. */
  #hasStayed(accuser: MemberId, since: AgreedView): boolean {
    return this.#chain.all().every((view) => view.number < since.number || view.positionOf(accuser) >= 0);
  }

  /** Of those who are no members any more nothing does but that their links closed: they may hold a lease for less long then. */
  #matters({ kind }: Accusation, target: MemberId): boolean {
    return kind === "closed" || this.#chain.current.positionOf(target) >= 0;
  }

  #accusedOf(id: MemberId): Accused {
    let accused = this.#accused.get(id);
    if (accused !== undefined) return accused;
    const position = this.#chain.current.positionOf(id);
    accused = { position, entries: new Map(), tallies: null, isClear: false, closed: null, told: null };
    this.#accused.set(id, accused);
    this.#inOrder = null;
    return accused;
  }

  /** Takes note of what an accuser says now, and finds out whether that can change who is excluded. */
  #count(accused: Accused, accuser: MemberId, entry: Entry): void {
    const { current } = this.#chain;
    if (accused.position < 0) return;
    const says = accuses(entry, current.members[accused.position]);
    if (accused.tallies === null) accused.tallies = this.#tallies(accused);
    else {
      const observer = current.positionOf(accuser);
      if (observer < 0 || accused.tallies.filter((one) => note(one, observer, says)).length === 0) return;
    }
    if (this.#excluded === null) return;
    const isExcluded = has(this.#excluded, accused.position);
    const isTooFew = accused.tallies.every((one) => areTooFew(one, this.#isAbsent(accused.position)));
    if (says ? (isExcluded && accused.isClear) || isTooFew : !isExcluded) return;
    this.#excluded = null;
  }

  /** What the neighbours have not been told. */
  takeNews(): Accusation[] {
    return this.#news.splice(0, FRAME_LISTS.accusations);
  }

  hasNews(): boolean {
    return this.#news.length > 0;
  }

  all(): readonly Accusation[] {
    return lastOf(
      Array.from(this.#accused.values(), ({ entries }) => Array.from(entries.values(), ({ accusation }) => accusation)),
    );
  }

  /**
   * For a neighbour that may have missed some: of members only, as a view has decided on the others, and what was taken back long ago
   * only if somebody turns out not to know it.
   */
  open(nowMs: number): readonly Accusation[] {
    if (this.#told !== null && nowMs < this.#told.untilMs) return this.#told.list;
    const lists: (readonly Accusation[])[] = [];
    let untilMs = Number.POSITIVE_INFINITY;
    for (const accused of this.#accused.values()) {
      if (accused.position < 0) continue;
      if (accused.told === null || nowMs >= accused.told.untilMs) accused.told = toldOf(accused, nowMs);
      lists.push(accused.told.list);
      untilMs = Math.min(untilMs, accused.told.untilMs);
    }
    this.#told = { list: lastOf(lists), untilMs };
    return this.#told.list;
  }

  /** Members of the current view who are mute, or whom half of their observers accuse unrefuted, those excluded themselves not counted. */
  excluded(): Positions {
    this.#excluded ??= this.#accused.size === 0 && isEmpty(this.#mute) ? NOBODY : this.#fixpoint();
    return this.#excluded;
  }

  /**
   * Who was present in the roll calls of late. Observers that were not do not count: where a network breaks, those on the
   * far side can accuse nobody here, and nobody here hears them. Those who are mute nobody need accuse.
   */
  presence(present: Positions | null, mute: Positions = NOBODY, isViewOld = false): void {
    const isKnown =
      present === this.#present || (present !== null && this.#present !== null && isSame(present, this.#present));
    if (isKnown && isSame(mute, this.#mute) && isViewOld === this.#isViewOld) return;
    this.#present = present;
    this.#mute = mute;
    this.#isViewOld = isViewOld;
    this.#excluded = null;
  }

  /**
   * Who answers roll calls is not silent, whoever says so: its accusers are deaf. Else a majority that hears the others and is not heard by
   * them takes their word, and votes itself out. Not so if even one observer says that its link closed: the last answer of one that crashed is
   * as new as any. Returns whether anybody was refuted.
   */
  refute(answering: () => Positions): boolean {
    const before = this.#unrefuted.size;
    if (before === 0) return false;
    const answers = answering();
    const { members } = this.#chain.current;
    for (const accused of this.#unrefuted) {
      if (has(answers, accused.position) && !isSaidClosed(accused, members[accused.position]!))
        this.#unrefuted.delete(accused);
    }
    if (this.#unrefuted.size === before) return false;
    this.#excluded = null;
    return true;
  }

  /** True if at least one observer accuses it now, and it has not refuted that. */
  isAccused(id: MemberId): boolean {
    const { current } = this.#chain;
    const accused = this.#accused.get(id);
    if (accused === undefined || this.#isRefuted(accused)) return false;
    for (const [accuser, entry] of accused.entries) {
      if (current.positionOf(accuser) >= 0 && accuses(entry, current.memberOf(id))) return true;
    }
    return false;
  }

  /** True if enough observers saw its links close, not long ago: a hint that its process is gone. */
  isClosed(id: MemberId, nowMs: number): boolean {
    const accused = this.#accused.get(id);
    if (accused === undefined) return false;
    if (accused.closed === null || nowMs >= accused.closed.untilMs)
      accused.closed = this.#closedNow(id, accused, nowMs);
    return accused.closed.is;
  }

  /** Those whom somebody has said to be closed, not long ago. */
  closed(nowMs: number): Iterable<MemberId> {
    for (const [id, saidMs] of this.#closedMs) {
      if (nowMs - saidMs < CLOSED_HINT_MS) continue;
      this.#closedMs.delete(id);
      if ((this.#accused.get(id)?.position ?? 0) < 0) this.#forget(id);
    }
    return this.#closedMs.keys();
  }

  /** After a new view: what is said by those who are no members, and what does not matter any more, is not kept. */
  viewChanged(): void {
    this.#excluded = null;
    this.#present = null;
    this.#mute = NOBODY;
    this.#isViewOld = false;
    this.#inOrder = null;
    this.#versions.forgetOlder(this.#chain);
    this.#told = null;
    const { current } = this.#chain;
    for (const [id, accused] of this.#accused) {
      accused.position = current.positionOf(id);
      accused.tallies = null;
      accused.closed = null;
      accused.told = null;
      for (const [accuser, { accusation }] of accused.entries) {
        const isOver = accused.position < 0 && accusation.kind !== "closed";
        if (isOver || current.positionOf(accuser) < 0) accused.entries.delete(accuser);
      }
      if (accused.position < 0 || accused.entries.size === 0) this.#unrefuted.delete(accused);
      if (accused.entries.size > 0 && this.#chain.remembers(id)) continue;
      this.#closedMs.delete(id);
      this.#forget(id);
    }
  }

  #forget(id: MemberId): void {
    this.#accused.delete(id);
    this.#told = null;
  }

  #fixpoint(): Positions {
    const { size } = this.#chain.current;
    const excluded = emptyPositions(size);
    // Those whose word counts.
    const counting = emptyPositions(size);
    if (this.#present === null) counting.fill(-1);
    else insertAll(counting, this.#present);
    // In an order that is the same for all: of two who accuse each other the first in the view stays.
    let open = (this.#inOrder ??= this.#ordered());
    for (let isFirst = true, before = 0; isFirst || open.length < before; isFirst = false) {
      before = open.length;
      open = open.filter((accused) => {
        const { position } = accused;
        accused.tallies ??= this.#tallies(accused);
        const isAbsent = this.#isAbsent(position);
        const isOut = !this.#isRefuted(accused) && accused.tallies.some((one) => isOutvoted(one, counting, isAbsent));
        accused.isClear = isFirst && isOut;
        if (!isOut) return true;
        insert(excluded, position);
        remove(counting, position);
        return false;
      });
    }
    insertAll(excluded, this.#mute);
    this.#excludeUnheard(excluded, counting);
    return excluded;
  }

  /**
   * Whoever was in no roll call of late, and whose observers count no more than it does, is gone with them: nobody who is left
   * could accuse it before a view without the others gives it new observers, to whom its silence is news; and then those of the views
   * just before are asked, while it is new.
   */
  #excludeUnheard(excluded: Uint32Array, counting: Positions): void {
    const { current } = this.#chain;
    const views = this.#isViewOld ? [current] : [current, ...this.#chain.justBefore()];
    for (let position = 0; position < current.size; position++) {
      if (!this.#isAbsent(position) || has(excluded, position)) continue;
      if (views.some((view) => isUnobserved(view, view.positionOf(current.ids[position]!), current, counting)))
        insert(excluded, position);
    }
  }

  /** That lasts until it is absent, and need not be renewed in each window: in a large swarm answers come late once all is quiet. */
  #isRefuted(accused: Accused): boolean {
    return accused.position >= 0 && !this.#unrefuted.has(accused) && !this.#isAbsent(accused.position);
  }

  /** True if it is known to have been in no roll call of late. */
  #isAbsent(position: number): boolean {
    return this.#present !== null && !has(this.#present, position);
  }

  #ordered(): Accused[] {
    return [...this.#accused.values()].filter(({ position }) => position >= 0).sort((a, b) => b.position - a.position);
  }

  #tallies({ entries, position }: Accused): Tally[] {
    const { current } = this.#chain;
    const member = current.members[position]!;
    const says = (accuser: MemberId) => accuses(entries.get(accuser), member);
    const found = [tally(current, position, current, says)];
    for (const view of this.#chain.justBefore()) {
      const before = view.positionOf(member.id);
      // Of two members one alone decides on the other, but not any more once there are others.
      if (before >= 0 && view.size > 2) found.push(tally(view, before, current, says));
    }
    return found;
  }

  #closedNow(id: MemberId, { entries }: Accused, nowMs: number): { is: boolean; untilMs: number } {
    const view = this.#chain.newestWith(id);
    let untilMs = Number.POSITIVE_INFINITY;
    const says = (accuser: MemberId) => {
      const entry = entries.get(accuser);
      if (entry?.accusation.kind !== "closed" || nowMs - entry.heardMs >= CLOSED_HINT_MS) return false;
      untilMs = Math.min(untilMs, entry.heardMs + CLOSED_HINT_MS);
      return true;
    };
    const is = view !== undefined && isOutvoted(tally(view, view.positionOf(id), this.#chain.current, says), null);
    return { is, untilMs };
  }
}

/** As many as fit into a frame. */
function lastOf(lists: readonly (readonly Accusation[])[]): readonly Accusation[] {
  return lists.flat().slice(-FRAME_LISTS.accusations);
}
