// Supplies a script's iteration numbers to an agent that runs VUs but owns no range of numbers. That agent requests a
// *block*: a short range that another member cuts from the front of one of its own ranges.
//
// This happens after scaling far up, because only the planned VUs have ranges and an agent may run none of those VUs.

import { keyOf, type Pool, type Range, type RangeReport } from "../../plan/schedule/pools.ts";
import type { Handover } from "../frame.ts";
import { HANDOVER } from "../limits.ts";
import type { MemberId } from "../records.ts";
import type { Owners } from "./owners.ts";

/**
 * Each block is twice as large as the previous one, within these bounds. Small blocks make VUs wait for more round
 * trips, and the unused rest of a large block leaves a gap in the numbers.
 */
const MIN_BLOCK = 32;
const MAX_BLOCK = 2 ** 20;

export class Blocks {
  readonly #pools: readonly Pool[];
  readonly #send: (to: MemberId, message: Omit<Handover, "run">) => void;
  /** The pools in which a VU was waiting for a number at the engine's latest report. */
  #wanted: number[] = [];
  #block = MIN_BLOCK;
  #requests = 0;
  #requestedAtMs = Number.NEGATIVE_INFINITY;
  /** The members that are waiting for a block, keyed by the VU from whose range the engine will cut the block. */
  readonly #asking = new Map<string, MemberId[]>();
  /** The member that gets each block, keyed by the block's VU and end. */
  readonly #requesters = new Map<string, MemberId>();

  constructor(pools: readonly Pool[], send: (to: MemberId, message: Omit<Handover, "run">) => void) {
    this.#pools = pools;
    this.#send = send;
  }

  /** Blocks are recognised by their size, because a VU's own range of iteration numbers is practically endless. */
  isBlock({ pool, from, to }: Range): boolean {
    return this.#pools[pool]!.kind === "numbers" && to - from <= MAX_BLOCK;
  }

  /** Returns the member to which a block goes, or null if this agent has requested it. */
  requesterOf(range: Range): MemberId | null {
    return this.#requesters.get(`${keyOf(range)} ${range.to}`) ?? null;
  }

  report({ isLimited, released }: RangeReport): void {
    this.#wanted = [...isLimited.keys()].filter((pool) => isLimited[pool] && this.#pools[pool]!.kind === "numbers");
    for (const range of released.filter((one) => this.isBlock(one))) {
      const requester = this.#asking.get(keyOf(range))?.shift();
      if (requester !== undefined) this.#requesters.set(`${keyOf(range)} ${range.to}`, requester);
    }
  }

  /** Call this with the ranges of a transfer. If a block has arrived, a larger one may be requested without delay. */
  received(ranges: readonly Range[]): void {
    if (!ranges.some((range) => this.isBlock(range))) return;
    this.#block = Math.min(MAX_BLOCK, 2 * this.#block);
    this.#requestedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Requests a block of each pool in which VUs are waiting. Requests go to the owners of the planned VUs in turn. */
  request(own: readonly Range[], owners: Owners, nowMs: number): void {
    if (!owners.staysHere || nowMs < this.#requestedAtMs + HANDOVER.retryMs) return;
    for (const pool of this.#wanted.filter((wanted) => !own.some((range) => range.pool === wanted))) {
      const sequence = this.#requests++;
      const { recipients } = owners;
      const member =
        owners.destinationOf(sequence % this.#pools[pool]!.vus) ?? recipients[sequence % recipients.length];
      if (member === undefined) continue;
      this.#requestedAtMs = nowMs;
      const ranges = [{ pool, vu: 0, from: 0, to: this.#block }];
      this.#send(member, { kind: "request", sequence, view: 0, untilMs: 0, ranges });
    }
  }

  /** Returns the block that the engine should cut for a request. It comes from the range that is furthest behind. */
  cutFor(requester: MemberId, wanted: readonly Range[], held: readonly Range[]): Range[] {
    return wanted.slice(0, 1).flatMap((block) => {
      const own = held.filter((range) => range.pool === block.pool && !this.isBlock(range));
      if (!this.isBlock(block) || own.length === 0) return [];
      const { vu } = own.reduce((a, b) => (b.from < a.from ? b : a));
      const key = keyOf({ ...block, vu });
      this.#asking.set(key, [...(this.#asking.get(key) ?? []), requester]);
      return [{ ...block, vu }];
    });
  }
}
