// Supplies a script's iteration numbers, or the numbers of a sequence, to an agent that runs VUs but owns no range of
// them. That agent requests a *block*: a short range that another member cuts from the front of one of its own ranges.
//
// This happens after scaling far up, because only the planned VUs have ranges and an agent may run none of those VUs.
// It also happens if the ranges of its VUs were lost, because an agent crashed together with its backup.
//
// Blocks also keep a script's numbers close together. An agent whose VUs are faster gets ahead of the others, and a script
// that ends at the first number beyond its data would skip their rows. So once a second each agent tells two neighbours
// which round it has reached, and gets blocks from their ranges that are behind.

import { keyOf, placeOfRange, type Pool, type Range, type RangeReport } from "../../plan/schedule/pools.ts";
import type { Handover } from "../frame.ts";
import { HANDOVER } from "../limits.ts";
import type { MemberId } from "../records.ts";
import type { Owners } from "./owners.ts";

/**
 * Each block of iteration numbers is twice as large as the previous one, within these bounds. Smaller blocks would make
 * VUs wait for more round trips, and the unused rest of a large block leaves a gap in the numbers.
 */
const MIN_BLOCK = 32;
const MAX_BLOCK = 2 ** 20;
/** A sequence may number the rows of a file. With larger blocks, the lender could give away all rows that are left. */
const MAX_SEQUENCE_BLOCK = 1024;

/** With a longer interval or fewer partners, the numbers of the agents would drift further apart. */
const CATCH_UP_MS = 1000;
const CATCH_UP_PARTNERS = 2;
/** One answer has blocks of at most this many VUs. An agent with many more is rarely slower than the others. */
const MAX_LENDERS = 256;

export class Blocks {
  readonly #pools: readonly Pool[];
  readonly #send: (to: MemberId, message: Omit<Handover, "run">) => void;
  /** The indexes into `#pools` of the number sequences that had run out for a VU, as of the engine's latest report. */
  #wanted: number[] = [];
  #block = MIN_BLOCK;
  #requests = 0;
  #requestedAtMs = Number.NEGATIVE_INFINITY;
  #catchUpAtMs = Number.NEGATIVE_INFINITY;
  /** The members that wait for a block of iteration numbers. The key names the VU whose range the block will be cut from. */
  readonly #asking = new Map<string, MemberId[]>();
  /** Maps each block of iteration numbers to the member that requested it. The key is the block's VU and its `to`. */
  readonly #requesters = new Map<string, MemberId>();

  constructor(pools: readonly Pool[], send: (to: MemberId, message: Omit<Handover, "run">) => void) {
    this.#pools = pools;
    this.#send = send;
  }

  /** Returns true for a block, a short range of iteration numbers that an agent requested. A VU's own range is far longer. */
  isBlock({ pool, from, to }: Range): boolean {
    return this.#hasBlocks(pool) && to - from <= MAX_BLOCK;
  }

  #hasBlocks(pool: number): boolean {
    const { kind } = this.#pools[pool]!;
    return kind === "numbers" || kind === "sequence";
  }

  /** Returns the member that requested this block of numbers, or null if this agent did. */
  requesterOf(range: Range): MemberId | null {
    return this.#requesters.get(`${keyOf(range)} ${range.to}`) ?? null;
  }

  /** Call this when a range has gone into a transfer. */
  sent(range: Range): void {
    this.#requesters.delete(`${keyOf(range)} ${range.to}`);
  }

  report({ isLimited, released }: RangeReport): void {
    this.#wanted = [...isLimited.keys()].filter((pool) => isLimited[pool] && this.#hasBlocks(pool));
    for (const range of released.filter((one) => this.isBlock(one))) {
      const requester = this.#asking.get(keyOf(range))?.shift();
      if (requester !== undefined) this.#requesters.set(`${keyOf(range)} ${range.to}`, requester);
    }
  }

  /** Call this with ranges received from a peer. Once a requested block has arrived, a larger one may be requested at once. */
  received(ranges: readonly Range[]): void {
    const hasRunOut = Number.isFinite(this.#requestedAtMs);
    if (!hasRunOut || !ranges.some((range) => this.isBlock(range))) return;
    this.#block = Math.min(MAX_BLOCK, 2 * this.#block);
    this.#requestedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Requests more iteration numbers if VUs are waiting for some. The members that run the planned VUs are asked in turn. */
  request(own: readonly Range[], owners: Owners, nowMs: number): void {
    if (!owners.staysHere || nowMs < this.#requestedAtMs + HANDOVER.retryMs) return;
    for (const pool of this.#wanted.filter((wanted) => !own.some((range) => range.pool === wanted))) {
      const sequence = this.#requests++;
      const { recipients } = owners;
      const place = placeOfRange(this.#pools, { pool, vu: sequence % this.#pools[pool]!.vus });
      const member = owners.destinationOf(place) ?? recipients[sequence % recipients.length];
      if (member === undefined) continue;
      this.#requestedAtMs = nowMs;
      const ranges = [{ pool, vu: 0, from: 0, to: this.#block }];
      this.#send(member, { kind: "request", sequence, view: 0, untilMs: 0, ranges });
    }
  }

  /** Asks some of `partners` for the numbers that are behind this agent's. `own` returns its ranges as they are now. */
  requestBehind(own: () => readonly Range[], partners: readonly MemberId[], nowMs: number): void {
    if (nowMs < this.#catchUpAtMs) return;
    this.#catchUpAtMs = nowMs + CATCH_UP_MS;
    for (const [pool, ranges] of Map.groupBy(own(), (range) => range.pool)) {
      const from = Math.floor(ranges.reduce((sum, range) => sum + range.from, 0) / ranges.length);
      if (from === 0) continue;
      for (let i = 0; i < Math.min(CATCH_UP_PARTNERS, partners.length); i++) {
        const sequence = this.#requests++;
        const request = { sequence, view: 0, untilMs: 0, ranges: [{ pool, vu: 0, from, to: from + 1 }] };
        this.#send(partners[sequence % partners.length]!, { kind: "request", ...request });
      }
    }
  }

  /** Returns half of what each of `own` is behind `front`, because another partner may ask too. One round is normal. */
  cutBehind(requester: MemberId, front: Range, own: readonly Range[]): Range[] {
    const behind = own.filter(({ pool, from }) => pool === front.pool && from < front.from - 1);
    const lenders = behind.sort((a, b) => a.from - b.from).slice(0, MAX_LENDERS);
    for (const lender of lenders) this.#asking.set(keyOf(lender), [requester]);
    const roundsOf = (from: number): number => Math.min(MAX_BLOCK, Math.ceil((front.from - from) / 2));
    return lenders.map(({ pool, vu, from }) => ({ pool, vu, from: 0, to: roundsOf(from) }));
  }

  /**
   * Returns the numbers that the engine should give to `requester`. A script's come from the VU that is furthest behind.
   * Those of a sequence come from many VUs, because the numbers of one VU are far apart and would soon pass a file's end.
   */
  cutFor(requester: MemberId, wanted: readonly Range[], held: readonly Range[]): Range[] {
    return wanted.slice(0, 1).flatMap((block) => {
      const own = held.filter((range) => range.pool === block.pool && !this.isBlock(range));
      if (!this.isBlock(block) || own.length === 0) return [];
      const isSequence = this.#pools[block.pool]!.kind === "sequence";
      const size = Math.min(block.to - block.from, isSequence ? MAX_SEQUENCE_BLOCK : MAX_BLOCK);
      const lenders = own.sort((a, b) => a.from - b.from).slice(0, isSequence ? size : 1);
      for (const lender of lenders) this.#asking.getOrInsert(keyOf(lender), []).push(requester);
      return lenders.map(({ pool, vu }) => ({ pool, vu, from: 0, to: Math.ceil(size / lenders.length) }));
    });
  }
}
