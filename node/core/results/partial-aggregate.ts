// Adds up the results of many members as they arrive, and tracks which members are included so that none is counted
// twice. A `Part` is the sum of some members' results. Parts that were already forwarded are not remembered here,
// because `PendingQueries` ensures that no member is in two of them.

import { intervalsOf, mergeIntervals, mergeTotals, NO_TOTALS } from "../../metrics/merge.ts";
import type { Interval, Totals } from "../../metrics/results.ts";
import { assert } from "../assert.ts";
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
  positionsOf,
  removeAll,
} from "../view/bitset.ts";
import type { OwnReport } from "./reports.ts";

/**
 * The maximum number of partial results that are stored separately, since each holds a time series. Further ones are
 * added to the sums at once, and can then no longer be replaced by a result that covers more members.
 */
export const MAX_APART = 128;

export class PartialAggregate implements Part {
  readonly heard: Bitset;
  readonly reported: Bitset;
  readonly done: Bitset;
  readonly failed: Bitset;
  ready?: Bitset;
  atMs = 0;
  totals: Totals = NO_TOTALS;
  intervals: readonly Interval[] = [];
  isStale = false;
  readonly #size: number;
  /** Partial results that are counted in the member sets but not yet summed. Null while they are summed on arrival. */
  #apart: Part[] | null = null;
  /** Members whose results had arrived, but were discarded for a larger, overlapping response that does not include them. */
  readonly #displaced: Bitset;
  /** The members whose results are in the sums. */
  readonly #summed: Bitset;

  /** `size` is the number of members in the view. */
  constructor(size: number) {
    this.#size = size;
    this.heard = emptyBitset(size);
    this.reported = emptyBitset(size);
    this.done = emptyBitset(size);
    this.failed = emptyBitset(size);
    this.#displaced = emptyBitset(size);
    this.#summed = emptyBitset(size);
  }

  /**
   * Stops summing partial results (parts) on arrival, because some members are about to be queried again. If two parts
   * contain the same member, one must be discarded, as a sum cannot be split. Keeping them separate lets us discard the
   * smaller part rather than the later one. Otherwise one member's second response could displace a late part with a
   * hundred members. The sums are incomplete until `settle` is called.
   */
  keepApart(): void {
    this.#apart ??= [];
  }

  /** Adds the partial results that `keepApart` has held back to the sums. */
  settle(): void {
    for (const part of this.#apart ?? []) this.#sum(part);
    this.#apart = null;
  }

  /** Adds this agent's own report, at its position in the view. `own` is null if the agent has no report. */
  addOwn(position: number, own: OwnReport | null): void {
    insert(this.heard, position);
    if (own === null) return;
    insert(this.reported, position);
    if (own.isDone) insert(this.done, position);
    this.#sum({ ...own, intervals: intervalsOf(own.points), reported: positionsOf([position], this.#size) });
  }

  addReady(members: Bitset): void {
    insertAll((this.ready ??= emptyBitset(this.#size)), members);
  }

  /** Adds a peer's response for the members in `asked`. It is accepted whole or not at all. Returns true if accepted. */
  add(part: Part, asked: Bitset): boolean {
    const { heard, reported, done, failed } = part;
    const isSound = isWithin(heard, asked) && isWithin(reported, heard) && isWithin(done, reported);
    if (!isSound || !fits(failed, this.#size)) return false;
    if (part.ready !== undefined && isWithin(part.ready, heard)) this.addReady(part.ready);
    if (!isDisjoint(reported, this.reported) && !this.#displaceFor(reported)) return false;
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

  /**
   * Removes the stored partial results that overlap `members`, provided that none is summed yet and that together they
   * cover fewer members than `members` does. Returns true if they were removed.
   */
  #displaceFor(members: Bitset): boolean {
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

  #sum({ totals, intervals, isStale, atMs, reported }: Omit<Part, "heard" | "done" | "failed">): void {
    assert(isDisjoint(reported, this.#summed), "no member's results are added twice");
    insertAll(this.#summed, reported);
    this.atMs = Math.max(this.atMs, atMs);
    this.totals = mergeTotals(this.totals, totals);
    this.intervals = mergeIntervals(this.intervals, intervals);
    this.isStale ||= isStale;
  }
}
