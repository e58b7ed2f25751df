// This file tracks which view each member has adopted, and since when. A heartbeat under a view acknowledges that view.

import type { Adoption, Bitset } from "../../frame.ts";
import type { MemberId } from "../../records.ts";
import { emptyBitset, fits, insert, insertAll, listed } from "../../view/bitset.ts";
import type { Chain } from "../../view/chain.ts";
import type { AgreedView } from "../../view/view.ts";
import { boundFrom } from "../consensus/ballots.ts";

interface ViewAcks {
  readonly positions: Uint32Array;
  /** For each member's position, the window of its first heartbeat under the view minus `baseWindow`, or 0 if it sent none. */
  readonly since: Uint16Array;
  readonly baseWindow: number;
  missing: number;
  /** An upper bound of the values in `since`. Once all members have acknowledged the view, later heartbeats are skipped. */
  latest: number;
}

interface ReportedAdoption {
  readonly view: number;
  /** The last window in which the agent may have sent a heartbeat under an older view. */
  readonly untilWindow: number;
}

/** `baseWindow` lies this many windows before the view takes effect. No real acknowledgement comes that early. */
const EARLY_WINDOWS = 64;
/** A cache key is view number * `KEY_WINDOWS` + window. Window numbers stay below this value until the year 10000. */
const KEY_WINDOWS = 2 ** 40;
/** View numbers are reduced modulo this value to keep the cache key an exact integer. It exceeds `CHAIN_KEPT`. */
const KEY_VIEWS = 64;

export class Acks {
  readonly #chain: Chain;
  readonly #byView = new Map<number, ViewAcks>();
  /**
   * Holds the adoptions that agents reported in their member records. Leavers and removed members acknowledge a view in
   * this way, because they cannot send heartbeats under it.
   */
  readonly #reported = new Map<MemberId, ReportedAdoption>();
  /** Maps each member that is known to be dead to the last window in which it may have been alive. */
  readonly #deadAfter = new Map<MemberId, number>();
  /** This counter rises on every change, so that callers can invalidate their caches. */
  changes = 0;
  /** Caches the results of `movedOn` by view and window until the next change. */
  readonly #movedOn = new Map<number, Bitset>();

  constructor(chain: Chain) {
    this.#chain = chain;
  }

  /**
   * Records that the `present` members sent a heartbeat under `view` in `window`. Returns true if that is the earliest
   * known heartbeat of any of them under this view.
   */
  note(view: AgreedView, present: Bitset, window: number): boolean {
    const viewAcks = this.#of(view);
    const since = Math.min(65_535, Math.max(1, window - viewAcks.baseWindow));
    if ((viewAcks.missing === 0 && since >= viewAcks.latest) || !fits(present, view.size)) return false;
    let changed = false;
    for (const position of listed(present)) {
      const before = viewAcks.since[position]!;
      if (before !== 0 && before <= since) continue;
      if (before === 0) {
        insert(viewAcks.positions, position);
        viewAcks.missing--;
        viewAcks.latest = Math.max(viewAcks.latest, since);
      }
      // The heartbeat of an earlier window may arrive after that of a later one.
      viewAcks.since[position] = since;
      changed = true;
    }
    if (changed) this.#changed();
    return changed;
  }

  /** Returns all known adoptions, for a peer that did not see the heartbeats. */
  all(): Adoption[] {
    return [...this.#byView].map(([view, { positions, baseWindow, latest }]) => {
      return { view, members: positions.slice(), byWindow: baseWindow + latest };
    });
  }

  /**
   * Records an agent's own report that it adopted `view`. The agent may have sent heartbeats under older views until
   * the end of `untilWindow`. Returns true if the report was new.
   */
  noteReported(id: MemberId, view: number, untilWindow: number): boolean {
    // Ignore a report that names no view newer than the oldest one in the chain. The agent may still be using any of
    // them.
    const before = this.#reported.get(id)?.view ?? 0;
    if (view === before || (before === 0 && view <= this.#chain.oldest.number)) return false;
    // Keep the most recent report even if its view number is lower, because an earlier report may be from another
    // swarm.
    if (view > this.#chain.oldest.number) this.#reported.set(id, { view, untilWindow });
    else this.#reported.delete(id);
    this.#changed();
    return true;
  }

  /**
   * Records that a member's process has ended by `untilWindow`. A dead member sends no load and renews no lease, so it
   * counts as having acknowledged every view. Returns true if this was not known yet.
   */
  noteDead(id: MemberId, untilWindow: number): boolean {
    if (this.#deadAfter.has(id) || !this.#chain.remembers(id)) return false;
    this.#deadAfter.set(id, untilWindow);
    this.#changed();
    return true;
  }

  /** Returns true if the member at `position` has sent a heartbeat under `view`. */
  hasAcked(view: AgreedView, position: number): boolean {
    return (this.#byView.get(view.number)?.since[position] ?? 0) > 0;
  }

  /** Returns the number of the newest view that the agent is known to have adopted before a window, or 0 if none is known. */
  of(id: MemberId, beforeWindow = Number.POSITIVE_INFINITY): number {
    if ((this.#deadAfter.get(id) ?? Number.POSITIVE_INFINITY) < beforeWindow) return Number.POSITIVE_INFINITY;
    const reported = this.#reported.get(id);
    let newest = reported !== undefined && reported.untilWindow < beforeWindow ? reported.view : 0;
    const views = this.#chain.all();
    for (let i = views.length - 1; i >= 0 && views[i]!.number > newest; i--) {
      const view = views[i]!;
      const viewAcks = this.#byView.get(view.number);
      const since = viewAcks?.since[view.positionOf(id)] ?? 0;
      if (since > 0 && viewAcks!.baseWindow + since < beforeWindow) newest = view.number;
    }
    return newest;
  }

  /**
   * Returns the members of `view` that had stopped sending heartbeats under it before `beforeWindow`, because they had
   * adopted or locked a newer view. These members cannot have renewed any lease under `view` in that window.
   */
  movedOn(view: AgreedView, beforeWindow: number): Bitset {
    const key = (view.number % KEY_VIEWS) * KEY_WINDOWS + beforeWindow;
    return this.#movedOn.getOrInsertComputed(key, () => this.#computeMovedOn(view, beforeWindow));
  }

  #computeMovedOn(view: AgreedView, beforeWindow: number): Bitset {
    const moved = emptyBitset(view.size);
    const next = this.#chain.commitAfter(view);
    if (next !== undefined && beforeWindow >= boundFrom(next.ballot)) insertAll(moved, next.locks);
    for (const newer of this.#chain.all()) {
      const viewAcks = newer.number > view.number ? this.#byView.get(newer.number) : undefined;
      if (viewAcks === undefined) continue;
      const before = newer.positionsIn(view);
      for (let position = 0; position < newer.size; position++) {
        const since = viewAcks.since[position]!;
        if (since === 0 || viewAcks.baseWindow + since >= beforeWindow) continue;
        if (before[position]! >= 0) insert(moved, before[position]!);
      }
    }
    for (const [id, reported] of this.#reported) {
      const position = reported.view > view.number && reported.untilWindow < beforeWindow ? view.positionOf(id) : -1;
      if (position >= 0) insert(moved, position);
    }
    for (const [id, untilWindow] of this.#deadAfter)
      if (untilWindow < beforeWindow && view.has(id)) insert(moved, view.positionOf(id));
    return moved;
  }

  /** Drops the acknowledgements of views and agents that the chain no longer remembers. */
  prune(): void {
    this.#changed();
    for (const number of this.#byView.keys()) if (this.#chain.at(number) === undefined) this.#byView.delete(number);
    for (const id of this.#reported.keys()) if (!this.#chain.remembers(id)) this.#reported.delete(id);
    for (const id of this.#deadAfter.keys()) if (!this.#chain.remembers(id)) this.#deadAfter.delete(id);
  }

  #changed(): void {
    this.changes++;
    this.#movedOn.clear();
  }

  #of(view: AgreedView): ViewAcks {
    return this.#byView.getOrInsertComputed(view.number, () => ({
      positions: emptyBitset(view.size),
      since: new Uint16Array(view.size),
      baseWindow: view.fromWindow - EARLY_WINDOWS,
      missing: view.size,
      latest: 0,
    }));
  }
}
