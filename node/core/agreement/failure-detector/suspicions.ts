// This file collects the suspicions of all observers and derives from them which members are excluded.

import type { Suspicion, Bitset } from "../../frame.ts";
import { CLOSED_HINT_MS, FRAME_LISTS } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import { emptyBitset, has, insert, insertAll, isEmpty, isSame, EMPTY_BITSET, remove } from "../../view/bitset.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";
import {
  type Suspect,
  suspects,
  type Entry,
  isSuspectedClosed,
  type Backlog,
  backlogOf,
  backlogUntilMs,
} from "./suspect.ts";
import { areTooFew, isOutvoted, isUnobserved, note, type Tally, tally } from "./tally.ts";
import { Versions } from "./versions.ts";

export class Suspicions {
  readonly #chain: Chain;
  readonly #suspected = new Map<MemberId, Suspect>();
  readonly #versions = new Versions();
  /** Maps each member to the last time at which an observer suspected it as "closed". */
  readonly #closedMs = new Map<MemberId, number>();
  /**
   * The suspects that have not yet disproved their latest suspicion by a heartbeat. They are kept in a separate set
   * because `refute` scans them constantly, and there may be thousands of other suspects.
   */
  readonly #unrefuted = new Set<Suspect>();
  #updates: Suspicion[] = [];
  /** Caches the complete list of suspicions and withdrawals that is sent to a new neighbour. */
  #backlog: Backlog | null = null;
  /**
   * These members of the current view have sent a heartbeat recently. Null means unknown, and all members count as
   * present.
   */
  #present: Bitset | null = null;
  /** These members of the current view have sent no heartbeat for `MUTE_WINDOWS` windows. */
  #mute: Bitset = EMPTY_BITSET;
  /**
   * False while the view is new. During that time, a member without recent heartbeats may have been lost in the same
   * failure as the members that were just removed.
   */
  #isViewOld = false;
  #excluded: Bitset | null = null;
  /** Caches the suspects that are in the current view, by descending position. Null until first needed. */
  #inOrder: Suspect[] | null = null;

  constructor(chain: Chain) {
    this.#chain = chain;
  }

  /**
   * Merges a suspicion or a withdrawal and returns true if it was new. One that names an unknown view or member is
   * ignored.
   */
  take(suspicion: Suspicion, nowMs: number): boolean {
    const view = this.#chain.at(suspicion.view);
    if (view === undefined) return false;
    const newestVersion = this.#versions.note(suspicion, view);
    if (newestVersion === suspicion.version || newestVersion === Number.POSITIVE_INFINITY) return false;
    const target = view.memberAt(suspicion.target);
    const observer = view.memberAt(suspicion.observer);
    const known = this.#suspected.get(target.id)?.entries.get(observer.id);
    if (known !== undefined && known.suspicion.version >= suspicion.version) {
      this.#versions.note({ ...suspicion, version: known.suspicion.version }, view);
      // The sender missed that this suspicion was withdrawn. Others may have too, so gossip the withdrawal again.
      const isMissed = suspicion.kind !== "none" && backlogUntilMs(known) <= nowMs;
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
    suspected.backlog = this.#backlog = null;
    this.#updates.push(entry.suspicion);
  }

  /** Marks the suspect as not having disproved the suspicion. Earlier suspicions of that member then count again too. */
  #awaitRefutation(suspected: Suspect): void {
    if (suspected.position < 0 || this.#unrefuted.has(suspected)) return;
    this.#unrefuted.add(suspected);
    this.#excluded = null;
  }

  /**
   * Returns true if the observer has been a member of every view from `since` on. An observer that was removed could
   * not hear the other members, so its earlier suspicions are void even after it rejoins.
   */
  #hasStayed(observer: MemberId, since: AgreedView): boolean {
    return this.#chain.all().every((view) => view.number < since.number || view.has(observer));
  }

  /** For a removed member only "closed" suspicions matter, because they shorten the wait for its lease to end. */
  #matters({ kind }: Suspicion, target: MemberId): boolean {
    return kind === "closed" || this.#chain.current.has(target);
  }

  #suspectOf(id: MemberId): Suspect {
    let suspected = this.#suspected.get(id);
    if (suspected !== undefined) return suspected;
    const position = this.#chain.current.positionOf(id);
    suspected = {
      position,
      entries: new Map(),
      tallies: null,
      isExcludedInFirstPass: false,
      closed: null,
      backlog: null,
    };
    this.#suspected.set(id, suspected);
    this.#inOrder = null;
    return suspected;
  }

  /**
   * Updates the suspect's tallies with an observer's latest message, and clears the cached excluded set if that set may
   * have changed.
   */
  #count(suspected: Suspect, observer: MemberId, entry: Entry): void {
    const { current } = this.#chain;
    if (suspected.position < 0) return;
    const isSuspecting = suspects(entry, current.members[suspected.position]);
    if (suspected.tallies === null) suspected.tallies = this.#tallies(suspected);
    else {
      const position = current.positionOf(observer);
      if (position < 0 || suspected.tallies.filter((one) => note(one, position, isSuspecting)).length === 0) return;
    }
    if (this.#excluded === null) return;
    const isExcluded = has(this.#excluded, suspected.position);
    const isTooFew = suspected.tallies.every((one) => areTooFew(one, this.#isAbsent(suspected.position)));
    if (isSuspecting ? (isExcluded && suspected.isExcludedInFirstPass) || isTooFew : !isExcluded) return;
    this.#excluded = null;
  }

  /** Returns the suspicions and withdrawals that have not been gossiped yet, up to the limit of one frame. */
  takeUpdates(): Suspicion[] {
    return this.#updates.splice(0, FRAME_LISTS.suspicions);
  }

  hasUpdates(): boolean {
    return this.#updates.length > 0;
  }

  all(): readonly Suspicion[] {
    return lastOf(
      Array.from(this.#suspected.values(), ({ entries }) => Array.from(entries.values(), ({ suspicion }) => suspicion)),
    );
  }

  /**
   * Returns the suspicions for a new neighbour that may have missed some. The list leaves out removed members, on whom
   * a view has already decided, and old withdrawals, which `take` sends again if a peer turns out to lack them.
   */
  open(nowMs: number): readonly Suspicion[] {
    if (this.#backlog !== null && nowMs < this.#backlog.untilMs) return this.#backlog.list;
    const lists: (readonly Suspicion[])[] = [];
    let untilMs = Number.POSITIVE_INFINITY;
    for (const suspected of this.#suspected.values()) {
      if (suspected.position < 0) continue;
      if (suspected.backlog === null || nowMs >= suspected.backlog.untilMs)
        suspected.backlog = backlogOf(suspected, nowMs);
      lists.push(suspected.backlog.list);
      untilMs = Math.min(untilMs, suspected.backlog.untilMs);
    }
    this.#backlog = { list: lastOf(lists), untilMs };
    return this.#backlog.list;
  }

  /**
   * Returns the members that are considered lost: those with no heartbeat for `MUTE_WINDOWS`, those suspected by enough
   * observers that are not lost themselves, and those with no recent heartbeat and no observer left.
   */
  excluded(): Bitset {
    this.#excluded ??= this.#suspected.size === 0 && isEmpty(this.#mute) ? EMPTY_BITSET : this.#fixpoint();
    return this.#excluded;
  }

  /**
   * Sets which members have sent heartbeats recently. Absent observers are not counted, because suspicions from the far
   * side of a partition cannot arrive. Members in `mute` have long sent none, and are excluded without a suspicion.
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
   * Dismisses "silent" suspicions of members whose recent heartbeats have arrived, and returns true if there were any.
   * Otherwise, in a one-way partition, the majority would believe the minority's suspicions and vote itself out.
   * Nothing is dismissed if any observer reports "closed", because a crashed member's last heartbeat is still recent.
   */
  refute(recentSenders: () => Bitset): boolean {
    const before = this.#unrefuted.size;
    if (before === 0) return false;
    const senders = recentSenders();
    const { current } = this.#chain;
    for (const suspected of this.#unrefuted) {
      if (has(senders, suspected.position) && !isSuspectedClosed(suspected, current.memberAt(suspected.position)))
        this.#unrefuted.delete(suspected);
    }
    if (this.#unrefuted.size === before) return false;
    this.#excluded = null;
    return true;
  }

  /** Returns true if at least one observer currently suspects the member and the member has not refuted that. */
  isSuspected(id: MemberId): boolean {
    const { current } = this.#chain;
    const suspected = this.#suspected.get(id);
    if (suspected === undefined || this.#isRefuted(suspected)) return false;
    for (const [observer, entry] of suspected.entries) {
      if (current.has(observer) && suspects(entry, current.memberOf(id))) return true;
    }
    return false;
  }

  /**
   * Returns true if enough observers recently saw the member's links close, which is a hint that its process has ended.
   */
  isClosed(id: MemberId, nowMs: number): boolean {
    const suspected = this.#suspected.get(id);
    if (suspected === undefined) return false;
    if (suspected.closed === null || nowMs >= suspected.closed.untilMs)
      suspected.closed = this.#closedNow(id, suspected, nowMs);
    return suspected.closed.isClosed;
  }

  /** Returns the members that any observer has suspected as "closed" within the last `CLOSED_HINT_MS`. */
  closed(nowMs: number): Iterable<MemberId> {
    for (const [id, reportedMs] of this.#closedMs) {
      if (nowMs - reportedMs < CLOSED_HINT_MS) continue;
      this.#closedMs.delete(id);
      if ((this.#suspected.get(id)?.position ?? 0) < 0) this.#forget(id);
    }
    return this.#closedMs.keys();
  }

  /**
   * Updates the state for a new view. Suspicions by removed observers are dropped, and so are suspicions of removed
   * members unless they are of kind "closed".
   */
  viewChanged(): void {
    this.#excluded = null;
    this.#present = null;
    this.#mute = EMPTY_BITSET;
    this.#isViewOld = false;
    this.#inOrder = null;
    this.#versions.forgetOlder(this.#chain);
    this.#backlog = null;
    const { current } = this.#chain;
    for (const [id, suspected] of this.#suspected) {
      suspected.position = current.positionOf(id);
      suspected.tallies = null;
      suspected.closed = null;
      suspected.backlog = null;
      for (const [observer, { suspicion }] of suspected.entries) {
        const isObsolete = suspected.position < 0 && suspicion.kind !== "closed";
        if (isObsolete || !current.has(observer)) suspected.entries.delete(observer);
      }
      if (suspected.position < 0 || suspected.entries.size === 0) this.#unrefuted.delete(suspected);
      if (suspected.entries.size > 0 && this.#chain.remembers(id)) continue;
      this.#closedMs.delete(id);
      this.#forget(id);
    }
  }

  #forget(id: MemberId): void {
    this.#suspected.delete(id);
    this.#backlog = null;
  }

  #fixpoint(): Bitset {
    const { size } = this.#chain.current;
    const excluded = emptyBitset(size);
    // This set holds the observers whose suspicions count.
    const counting = emptyBitset(size);
    if (this.#present === null) counting.fill(-1);
    else insertAll(counting, this.#present);
    // All agents process suspects in the same order. If two members suspect each other, the one with the lower position
    // stays.
    let open = (this.#inOrder ??= this.#ordered());
    for (let isFirst = true, before = 0; isFirst || open.length < before; isFirst = false) {
      before = open.length;
      open = open.filter((suspected) => {
        const { position } = suspected;
        suspected.tallies ??= this.#tallies(suspected);
        const isAbsent = this.#isAbsent(position);
        const isOut =
          !this.#isRefuted(suspected) && suspected.tallies.some((one) => isOutvoted(one, counting, isAbsent));
        suspected.isExcludedInFirstPass = isFirst && isOut;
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
   * Excludes each absent member (one without recent heartbeats) whose observers are all absent or excluded too. Nobody
   * could suspect that member until a later view assigned new observers, which would then have to wait a full timeout.
   * While the view is new, the member's observers in the preceding views are checked in the same way.
   */
  #excludeUnheard(excluded: Uint32Array, counting: Bitset): void {
    const { current } = this.#chain;
    const views = this.#isViewOld ? [current] : [current, ...this.#chain.justBefore()];
    for (let position = 0; position < current.size; position++) {
      if (!this.#isAbsent(position) || has(excluded, position)) continue;
      if (views.some((view) => isUnobserved(view, view.positionOf(current.memberAt(position).id), current, counting)))
        insert(excluded, position);
    }
  }

  /**
   * A member that disproved a suspicion stays cleared until its heartbeats have been missing for several windows. One
   * missing heartbeat is not enough, because heartbeats arrive late in a large, quiet swarm.
   */
  #isRefuted(suspected: Suspect): boolean {
    return suspected.position >= 0 && !this.#unrefuted.has(suspected) && !this.#isAbsent(suspected.position);
  }

  /** Returns true if the member is known to have sent no heartbeat recently. */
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
    const member = current.memberAt(position);
    const isSuspecting = (observer: MemberId) => suspects(entries.get(observer), member);
    const found = [tally(current, position, current, isSuspecting)];
    for (const view of this.#chain.justBefore()) {
      const before = view.positionOf(member.id);
      // Skip earlier views of two members, in which a single observer's suspicion is enough to exclude a member.
      if (before >= 0 && view.size > 2) found.push(tally(view, before, current, isSuspecting));
    }
    return found;
  }

  #closedNow(id: MemberId, { entries }: Suspect, nowMs: number): { isClosed: boolean; untilMs: number } {
    const view = this.#chain.newestWith(id);
    let untilMs = Number.POSITIVE_INFINITY;
    const isSuspecting = (observer: MemberId) => {
      const entry = entries.get(observer);
      if (entry?.suspicion.kind !== "closed" || nowMs - entry.heardMs >= CLOSED_HINT_MS) return false;
      untilMs = Math.min(untilMs, entry.heardMs + CLOSED_HINT_MS);
      return true;
    };
    const isClosed =
      view !== undefined && isOutvoted(tally(view, view.positionOf(id), this.#chain.current, isSuspecting), null);
    return { isClosed, untilMs };
  }
}

/** Returns the last suspicions of the lists, as many as fit into one frame. */
function lastOf(lists: readonly (readonly Suspicion[])[]): readonly Suspicion[] {
  return lists.flat().slice(-FRAME_LISTS.suspicions);
}
