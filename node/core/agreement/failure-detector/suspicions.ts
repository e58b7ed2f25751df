// What observers say of those they watch, and who is excluded because enough of them say so.

import type { Suspicion, Bitset } from "../../frame.ts";
import { CLOSED_HINT_MS, FRAME_LISTS } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import { emptyBitset, has, insert, insertAll, isEmpty, isSame, EMPTY_BITSET, remove } from "../../view/bitset.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";
import { type Suspect, suspects, type Entry, isSaidClosed, type Told, toldOf, toldUntilMs } from "./suspect.ts";
import { areTooFew, isOutvoted, isUnobserved, note, type Tally, tally } from "./tally.ts";
import { Versions } from "./versions.ts";

export class Suspicions {
  readonly #chain: Chain;
  readonly #suspected = new Map<MemberId, Suspect>();
  readonly #versions = new Versions();
  /** When somebody was last said to be closed. */
  readonly #closedMs = new Map<MemberId, number>();
  /** Members whose latest accusation stands unrefuted; apart from the others, who may be thousands, as every turn looks at them. */
  readonly #unrefuted = new Set<Suspect>();
  #news: Suspicion[] = [];
  /** What a new neighbour is told of all members. */
  #told: Told | null = null;
  /** Members of the current view that have been heard of lately; null: all count as such. */
  #present: Bitset | null = null;
  /** Members of the current view that have not been heard of for very long. */
  #mute: Bitset = EMPTY_BITSET;
  /** Who is missed in a view that has long been in effect was not lost with those of the views before. */
  #isViewOld = false;
  #excluded: Bitset | null = null;
  /** Members of the current view that somebody has accused, the last first; null until they are asked for. */
  #inOrder: Suspect[] | null = null;

  constructor(chain: Chain) {
    this.#chain = chain;
  }

  /** Takes one in. Returns whether it is news; what names views or members that are not remembered is none. */
  take(suspicion: Suspicion, nowMs: number): boolean {
    const view = this.#chain.at(suspicion.view);
    if (view === undefined) return false;
    const newestVersion = this.#versions.note(suspicion, view);
    if (newestVersion === suspicion.version || newestVersion === Number.POSITIVE_INFINITY) return false;
    const target = view.members[suspicion.target]!;
    const observer = view.members[suspicion.observer]!;
    const known = this.#suspected.get(target.id)?.entries.get(observer.id);
    if (known !== undefined && known.suspicion.version >= suspicion.version) {
      this.#versions.note({ ...suspicion, version: known.suspicion.version }, view);
      // Somebody has missed that it was taken back, and so may others have: that is told once more.
      const isMissed = suspicion.kind !== "none" && toldUntilMs(known) <= nowMs;
      if (isMissed) this.#enter(this.#suspectOf(target.id), observer.id, { ...known, heardMs: nowMs });
      return false;
    }
    if (newestVersion > suspicion.version || !this.#hasStayed(observer.id, view)) return false;
    if (known === undefined && !this.#matters(suspicion, target.id)) return false;
    const suspected = this.#suspectOf(target.id);
    const entry = { suspicion, incarnation: target.incarnation, heardMs: nowMs };
    suspected.closed = null;
    this.#enter(suspected, observer.id, entry);
    if (suspicion.kind === "closed") this.#closedMs.set(target.id, nowMs);
    if (suspicion.kind === "none") this.#versions.noteInOlder(suspicion, view);
    else this.#awaitRefutation(suspected);
    this.#count(suspected, observer.id, entry);
    return true;
  }

  #enter(suspected: Suspect, observer: MemberId, entry: Entry): void {
    suspected.entries.set(observer, entry);
    suspected.told = this.#told = null;
    this.#news.push(entry.suspicion);
  }

  /** What was said of it before counts again as well. */
  #awaitRefutation(suspected: Suspect): void {
    if (suspected.position < 0 || this.#unrefuted.has(suspected)) return;
    this.#unrefuted.add(suspected);
    this.#excluded = null;
  }

  /** Whoever is no member, or has come back since, has heard nothing of the others meanwhile: what it said before is void. */
  #hasStayed(observer: MemberId, since: AgreedView): boolean {
    return this.#chain.all().every((view) => view.number < since.number || view.positionOf(observer) >= 0);
  }

  /** Of those who are no members any more nothing does but that their links closed: they may hold a lease for less long then. */
  #matters({ kind }: Suspicion, target: MemberId): boolean {
    return kind === "closed" || this.#chain.current.positionOf(target) >= 0;
  }

  #suspectOf(id: MemberId): Suspect {
    let suspected = this.#suspected.get(id);
    if (suspected !== undefined) return suspected;
    const position = this.#chain.current.positionOf(id);
    suspected = { position, entries: new Map(), tallies: null, isClear: false, closed: null, told: null };
    this.#suspected.set(id, suspected);
    this.#inOrder = null;
    return suspected;
  }

  /** Takes note of what an accuser says now, and finds out whether that can change who is excluded. */
  #count(suspected: Suspect, observer: MemberId, entry: Entry): void {
    const { current } = this.#chain;
    if (suspected.position < 0) return;
    const says = suspects(entry, current.members[suspected.position]);
    if (suspected.tallies === null) suspected.tallies = this.#tallies(suspected);
    else {
      const position = current.positionOf(observer);
      if (position < 0 || suspected.tallies.filter((one) => note(one, position, says)).length === 0) return;
    }
    if (this.#excluded === null) return;
    const isExcluded = has(this.#excluded, suspected.position);
    const isTooFew = suspected.tallies.every((one) => areTooFew(one, this.#isAbsent(suspected.position)));
    if (says ? (isExcluded && suspected.isClear) || isTooFew : !isExcluded) return;
    this.#excluded = null;
  }

  /** What the neighbours have not been told. */
  takeNews(): Suspicion[] {
    return this.#news.splice(0, FRAME_LISTS.suspicions);
  }

  hasNews(): boolean {
    return this.#news.length > 0;
  }

  all(): readonly Suspicion[] {
    return lastOf(
      Array.from(this.#suspected.values(), ({ entries }) => Array.from(entries.values(), ({ suspicion }) => suspicion)),
    );
  }

  /**
   * For a neighbour that may have missed some: of members only, as a view has decided on the others, and what was taken back long ago
   * only if somebody turns out not to know it.
   */
  open(nowMs: number): readonly Suspicion[] {
    if (this.#told !== null && nowMs < this.#told.untilMs) return this.#told.list;
    const lists: (readonly Suspicion[])[] = [];
    let untilMs = Number.POSITIVE_INFINITY;
    for (const suspected of this.#suspected.values()) {
      if (suspected.position < 0) continue;
      if (suspected.told === null || nowMs >= suspected.told.untilMs) suspected.told = toldOf(suspected, nowMs);
      lists.push(suspected.told.list);
      untilMs = Math.min(untilMs, suspected.told.untilMs);
    }
    this.#told = { list: lastOf(lists), untilMs };
    return this.#told.list;
  }

  /** Members of the current view who are mute, or whom half of their observers accuse unrefuted, those excluded themselves not counted. */
  excluded(): Bitset {
    this.#excluded ??= this.#suspected.size === 0 && isEmpty(this.#mute) ? EMPTY_BITSET : this.#fixpoint();
    return this.#excluded;
  }

  /**
   * Who was present in the roll calls of late. Observers that were not do not count: where a network breaks, those on the
   * far side can accuse nobody here, and nobody here hears them. Those who are mute nobody need accuse.
   */
  presence(present: Bitset | null, mute: Bitset = EMPTY_BITSET, isViewOld = false): void {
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
  refute(answering: () => Bitset): boolean {
    const before = this.#unrefuted.size;
    if (before === 0) return false;
    const answers = answering();
    const { members } = this.#chain.current;
    for (const suspected of this.#unrefuted) {
      if (has(answers, suspected.position) && !isSaidClosed(suspected, members[suspected.position]!))
        this.#unrefuted.delete(suspected);
    }
    if (this.#unrefuted.size === before) return false;
    this.#excluded = null;
    return true;
  }

  /** True if at least one observer accuses it now, and it has not refuted that. */
  isSuspected(id: MemberId): boolean {
    const { current } = this.#chain;
    const suspected = this.#suspected.get(id);
    if (suspected === undefined || this.#isRefuted(suspected)) return false;
    for (const [observer, entry] of suspected.entries) {
      if (current.positionOf(observer) >= 0 && suspects(entry, current.memberOf(id))) return true;
    }
    return false;
  }

  /** True if enough observers saw its links close, not long ago: a hint that its process is gone. */
  isClosed(id: MemberId, nowMs: number): boolean {
    const suspected = this.#suspected.get(id);
    if (suspected === undefined) return false;
    if (suspected.closed === null || nowMs >= suspected.closed.untilMs)
      suspected.closed = this.#closedNow(id, suspected, nowMs);
    return suspected.closed.is;
  }

  /** Those whom somebody has said to be closed, not long ago. */
  closed(nowMs: number): Iterable<MemberId> {
    for (const [id, saidMs] of this.#closedMs) {
      if (nowMs - saidMs < CLOSED_HINT_MS) continue;
      this.#closedMs.delete(id);
      if ((this.#suspected.get(id)?.position ?? 0) < 0) this.#forget(id);
    }
    return this.#closedMs.keys();
  }

  /** After a new view: what is said by those who are no members, and what does not matter any more, is not kept. */
  viewChanged(): void {
    this.#excluded = null;
    this.#present = null;
    this.#mute = EMPTY_BITSET;
    this.#isViewOld = false;
    this.#inOrder = null;
    this.#versions.forgetOlder(this.#chain);
    this.#told = null;
    const { current } = this.#chain;
    for (const [id, suspected] of this.#suspected) {
      suspected.position = current.positionOf(id);
      suspected.tallies = null;
      suspected.closed = null;
      suspected.told = null;
      for (const [observer, { suspicion }] of suspected.entries) {
        const isOver = suspected.position < 0 && suspicion.kind !== "closed";
        if (isOver || current.positionOf(observer) < 0) suspected.entries.delete(observer);
      }
      if (suspected.position < 0 || suspected.entries.size === 0) this.#unrefuted.delete(suspected);
      if (suspected.entries.size > 0 && this.#chain.remembers(id)) continue;
      this.#closedMs.delete(id);
      this.#forget(id);
    }
  }

  #forget(id: MemberId): void {
    this.#suspected.delete(id);
    this.#told = null;
  }

  #fixpoint(): Bitset {
    const { size } = this.#chain.current;
    const excluded = emptyBitset(size);
    // Those whose word counts.
    const counting = emptyBitset(size);
    if (this.#present === null) counting.fill(-1);
    else insertAll(counting, this.#present);
    // In an order that is the same for all: of two who accuse each other the first in the view stays.
    let open = (this.#inOrder ??= this.#ordered());
    for (let isFirst = true, before = 0; isFirst || open.length < before; isFirst = false) {
      before = open.length;
      open = open.filter((suspected) => {
        const { position } = suspected;
        suspected.tallies ??= this.#tallies(suspected);
        const isAbsent = this.#isAbsent(position);
        const isOut =
          !this.#isRefuted(suspected) && suspected.tallies.some((one) => isOutvoted(one, counting, isAbsent));
        suspected.isClear = isFirst && isOut;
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
  #excludeUnheard(excluded: Uint32Array, counting: Bitset): void {
    const { current } = this.#chain;
    const views = this.#isViewOld ? [current] : [current, ...this.#chain.justBefore()];
    for (let position = 0; position < current.size; position++) {
      if (!this.#isAbsent(position) || has(excluded, position)) continue;
      if (views.some((view) => isUnobserved(view, view.positionOf(current.ids[position]!), current, counting)))
        insert(excluded, position);
    }
  }

  /** That lasts until it is absent, and need not be renewed in each window: in a large swarm answers come late once all is quiet. */
  #isRefuted(suspected: Suspect): boolean {
    return suspected.position >= 0 && !this.#unrefuted.has(suspected) && !this.#isAbsent(suspected.position);
  }

  /** True if it is known to have been in no roll call of late. */
  #isAbsent(position: number): boolean {
    return this.#present !== null && !has(this.#present, position);
  }

  #ordered(): Suspect[] {
    return [...this.#suspected.values()]
      .filter(({ position }) => position >= 0)
      .sort((a, b) => b.position - a.position);
  }

  #tallies({ entries, position }: Suspect): Tally[] {
    const { current } = this.#chain;
    const member = current.members[position]!;
    const says = (observer: MemberId) => suspects(entries.get(observer), member);
    const found = [tally(current, position, current, says)];
    for (const view of this.#chain.justBefore()) {
      const before = view.positionOf(member.id);
      // Of two members one alone decides on the other, but not any more once there are others.
      if (before >= 0 && view.size > 2) found.push(tally(view, before, current, says));
    }
    return found;
  }

  #closedNow(id: MemberId, { entries }: Suspect, nowMs: number): { is: boolean; untilMs: number } {
    const view = this.#chain.newestWith(id);
    let untilMs = Number.POSITIVE_INFINITY;
    const says = (observer: MemberId) => {
      const entry = entries.get(observer);
      if (entry?.suspicion.kind !== "closed" || nowMs - entry.heardMs >= CLOSED_HINT_MS) return false;
      untilMs = Math.min(untilMs, entry.heardMs + CLOSED_HINT_MS);
      return true;
    };
    const is = view !== undefined && isOutvoted(tally(view, view.positionOf(id), this.#chain.current, says), null);
    return { is, untilMs };
  }
}

/** As many as fit into a frame. */
function lastOf(lists: readonly (readonly Suspicion[])[]): readonly Suspicion[] {
  return lists.flat().slice(-FRAME_LISTS.suspicions);
}
