// Results of many members added up as they come in, with whose they are: nobody's may be in them twice. What was passed on as a part
// is not remembered here: `Errands` sees to it that nobody is in two parts.

import { intervalsOf, mergeIntervals, mergeTotals, NO_TOTALS } from "../../metrics/merge.ts";
import type { Interval, Totals } from "../../metrics/results.ts";
import type { Part, Bitset } from "../frame.ts";
import {
  copyOf,
  count,
  emptyBitset,
  fits,
  insert,
  insertAll,
  isDisjoint,
  isEmpty,
  isWithin,
  removeAll,
} from "../view/bitset.ts";
import type { OwnReport } from "./reports.ts";

/** Parts that are kept apart at most. Each holds a series; those beyond are added up at once, and cannot give way to larger ones. */
export const MAX_APART = 128;

export class PartialAggregate implements Part {
  readonly heard: Bitset;
  readonly reported: Bitset;
  readonly done: Bitset;
  readonly failed: Bitset;
  atMs = 0;
  totals: Totals = NO_TOTALS;
  intervals: readonly Interval[] = [];
  isStale = false;
  readonly #size: number;
  /** In the sets already, and not yet in the sums; null while all are added up as they come. */
  #apart: Part[] | null = null;
  /** Whose results have given way, and are in no other part: they are missing, like those that were never heard. */
  readonly #displaced: Bitset;

  /** For a view of this size. */
  constructor(size: number) {
    this.#size = size;
    this.heard = emptyBitset(size);
    this.reported = emptyBitset(size);
    this.done = emptyBitset(size);
    this.failed = emptyBitset(size);
    this.#displaced = emptyBitset(size);
  }

  /**
   * Members are about to be asked twice. A sum cannot be taken apart, so of two with the same member one is of no use: from now on that
   * is the smaller, not the later. Else the second answer of one costs the late first of a hundred. The sums are behind until `settle`.
   */
  keepApart(): void {
    this.#apart ??= [];
  }

  /** Adds up what was kept apart. */
  settle(): void {
    for (const part of this.#apart ?? []) this.#sum(part);
    this.#apart = null;
  }

  /** A member's own, as told by itself; null if it has none. */
  addOwn(position: number, own: OwnReport | null): void {
    insert(this.heard, position);
    if (own === null) return;
    insert(this.reported, position);
    if (own.isDone) insert(this.done, position);
    this.#sum({ ...own, intervals: intervalsOf(own.points) });
  }

  /** What somebody answers for these members. Returns whether it was taken: all of it or nothing. */
  add(part: Part, asked: Bitset): boolean {
    const { heard, reported, done, failed } = part;
    const isSound = isWithin(heard, asked) && isWithin(reported, heard) && isWithin(done, reported);
    if (!isSound || !fits(failed, this.#size)) return false;
    if (!isDisjoint(reported, this.reported) && !this.#makesWayFor(reported)) return false;
    insertAll(this.heard, heard);
    insertAll(this.reported, reported);
    insertAll(this.done, done);
    insertAll(this.failed, failed);
    removeAll(this.#displaced, reported);
    removeAll(this.heard, this.#displaced);
    if (isEmpty(reported)) return true;
    if (this.#apart !== null && this.#apart.length < MAX_APART) this.#apart.push(part);
    else this.#sum(part);
    return true;
  }

  /** Takes out the parts that have some of these members, if all of them are kept apart and together are of fewer. */
  #makesWayFor(members: Bitset): boolean {
    if (this.#apart === null) return false;
    const rivals = emptyBitset(this.#size);
    for (const { reported } of this.#apart) if (!isDisjoint(reported, members)) insertAll(rivals, reported);
    const staying = copyOf(this.reported, this.#size);
    removeAll(staying, rivals);
    if (count(rivals) >= count(members) || !isDisjoint(members, staying)) return false;
    this.#apart = this.#apart.filter(({ reported }) => isDisjoint(reported, members));
    removeAll(this.reported, rivals);
    removeAll(this.done, rivals);
    insertAll(this.#displaced, rivals);
    return true;
  }

  #sum({ totals, intervals, isStale, atMs }: Pick<Part, "totals" | "intervals" | "isStale" | "atMs">): void {
    this.atMs = Math.max(this.atMs, atMs);
    this.totals = mergeTotals(this.totals, totals);
    this.intervals = mergeIntervals(this.intervals, intervals);
    this.isStale ||= isStale;
  }
}
