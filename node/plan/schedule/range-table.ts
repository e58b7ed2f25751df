// Stores an agent's unused numbers of one pool (such as iterations) in shared memory, which survives a thread's crash.
//
// Load threads take numbers while the main thread adds and releases ranges. Each VU's round, the index of its next
// number, changes only atomically, so a number is either taken or released, and never both.

import { type Pool, type Range, type RangeOrders, roundCountOf } from "./pools.ts";
import type { Stripe } from "./stripe.ts";
import { VuPlacement } from "./vu-placement.ts";

/** `take` returns `NONE_LEFT` if no number is left, and `LIMITED` if all remaining numbers are beyond `setLimit`. */
export const NONE_LEFT = -1;
export const LIMITED = -2;

/** A sentinel. In `#next` it means that the VU is not on this agent, and in `#limit` it means no limit. */
const CLOSED = 2n ** 62n;

/** Indexes into `#words`. `VERSION` counts range changes. Word `DEALT + thread` is 1 once that thread called `deal`. */
const VERSION = 0;
const CURSOR = 1;
const IS_LIMITED = 2;
const HANDS_OVER = 3;
const IS_IN_SWARM = 4;
const DEALT = 5;

export function allocateRanges({ vus }: Pool, threads: number): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(8 + 20 * vus + 4 * (DEALT + threads));
  new BigInt64Array(memory, 0, 1)[0] = CLOSED;
  return memory;
}

export class RangeTable {
  readonly pool: Pool;
  readonly #limit: BigInt64Array;
  readonly #next: BigInt64Array;
  readonly #to: BigInt64Array;
  /** For each VU, the index of the thread that runs it plus 1, or 0 if the VU is not on this agent. */
  readonly #holders: Int32Array;
  readonly #words: Int32Array;
  /** `#held` caches the VUs that were on this agent at `#version`. `#open` is the subset that may have numbers left. */
  #held: readonly number[] = [];
  #open: number[] = [];
  #version = 0;
  readonly #onLimited: () => void;

  /** `onLimited` is called when the table's state must be reported at once, for example when numbers have run out. */
  constructor(pool: Pool, memory: SharedArrayBuffer, onLimited = (): void => {}) {
    const { vus } = pool;
    this.pool = pool;
    this.#onLimited = onLimited;
    this.#limit = new BigInt64Array(memory, 0, 1);
    this.#next = new BigInt64Array(memory, 8, vus);
    this.#to = new BigInt64Array(memory, 8 + 8 * vus, vus);
    this.#holders = new Int32Array(memory, 8 + 16 * vus, vus);
    this.#words = new Int32Array(memory, 8 + 20 * vus);
  }

  get version(): number {
    return Atomics.load(this.#words, VERSION);
  }

  get isLimited(): boolean {
    return Atomics.load(this.#words, IS_LIMITED) === 1;
  }

  get handsOver(): boolean {
    return Atomics.load(this.#words, HANDS_OVER) === 1;
  }

  get isInSwarm(): boolean {
    return Atomics.load(this.#words, IS_IN_SWARM) === 1;
  }

  follow({ handsOver, isInSwarm }: RangeOrders): void {
    Atomics.store(this.#words, HANDS_OVER, Number(handsOver && this.pool.isMovable));
    Atomics.store(this.#words, IS_IN_SWARM, Number(isInSwarm));
  }

  /** Limits each VU to its first `round` numbers. A thread that is taking a number right now may still exceed the limit. */
  setLimit(round: number): void {
    const limit = round === Number.POSITIVE_INFINITY ? CLOSED : BigInt(round);
    if (Atomics.exchange(this.#limit, 0, limit) !== limit) Atomics.store(this.#words, IS_LIMITED, 0);
  }

  hasDealt(thread: number): boolean {
    return Atomics.load(this.#words, DEALT + thread) === 1;
  }

  /** At a scenario's start, gives a thread all numbers of the VUs that `stripe` assigns to it. Runs once per thread. */
  deal(thread: number, stripe: Stripe, placement = new VuPlacement(this.pool.firstPlace)): void {
    if (Atomics.exchange(this.#words, DEALT + thread, 1) === 1) return;
    for (const vu of placement.between(stripe, 0, this.pool.vus))
      this.#store(vu, 0, roundCountOf(this.pool, vu), thread);
    Atomics.add(this.#words, VERSION, 1);
    // Report at once, because a crash would lose these iterations until another agent has a backup of the report.
    if (this.pool.kind === "iterations" && this.isInSwarm) this.#onLimited();
  }

  /** Gives a VU a range of numbers. Returns false, and changes nothing, if the VU still has unused numbers here. */
  add({ vu, from, to }: Range, thread: number): boolean {
    if (this.left(vu) > 0) return false;
    this.#store(vu, from, to, thread);
    Atomics.add(this.#words, VERSION, 1);
    Atomics.store(this.#words, IS_LIMITED, 0);
    return true;
  }

  /** Removes a VU's next `count` numbers and returns their range. Returns null if `count` or fewer would remain. */
  lend(vu: number, count: number): Pick<Range, "from" | "to"> | null {
    if (this.left(vu) <= 2 * count) return null;
    const from = Number(Atomics.add(this.#next, vu, BigInt(count)));
    return { from, to: from + count };
  }

  /** Signals that a thread needs more numbers. Further calls do nothing until the limit or the ranges change. */
  askForMore(): void {
    if (Atomics.exchange(this.#words, IS_LIMITED, 1) === 0) this.#onLimited();
  }

  /** Removes a VU from this agent, and returns the range of its unused numbers, or null if there are none. */
  release(vu: number): Pick<Range, "from" | "to"> | null {
    if (Atomics.exchange(this.#holders, vu, 0) === 0) return null;
    const from = Number(Atomics.exchange(this.#next, vu, CLOSED));
    const to = Number(Atomics.load(this.#to, vu));
    Atomics.add(this.#words, VERSION, 1);
    return from < to ? { from, to } : null;
  }

  /**
   * Removes a VU at the end of its scenario, and returns how many unused numbers to count as dropped. If the agent had
   * lost its lease (permission to send), numbers beyond the limit do not count: another agent may have taken them.
   */
  drop(vu: number, hadLease: boolean): number {
    const rounds = this.left(vu) > 0 ? this.release(vu) : null;
    const limit = hadLease ? Number.POSITIVE_INFINITY : Number(Atomics.load(this.#limit, 0));
    return rounds === null ? 0 : Math.max(0, Math.min(rounds.to, limit) - rounds.from);
  }

  /** Returns the VUs on this agent in ascending order, including those that have no numbers left. */
  vus(): readonly number[] {
    const { version } = this;
    if (version === this.#version) return this.#held;
    const held: number[] = [];
    for (let vu = 0; vu < this.#holders.length; vu++) if (this.#holders[vu] !== 0) held.push(vu);
    this.#held = held;
    this.#open = [...held];
    this.#version = version;
    return held;
  }

  /** Returns the thread that runs a VU, or -1. */
  threadOf(vu: number): number {
    return Atomics.load(this.#holders, vu) - 1;
  }

  roundsOf(vu: number): Pick<Range, "from" | "to"> {
    return { from: Number(Atomics.load(this.#next, vu)), to: Number(Atomics.load(this.#to, vu)) };
  }

  left(vu: number): number {
    return Math.max(0, Number(Atomics.load(this.#to, vu) - Atomics.load(this.#next, vu)));
  }

  /** Returns true if any VU has an unused number, even one beyond the limit of `setLimit`. */
  hasAny(): boolean {
    this.vus();
    while (this.#open.length > 0 && this.left(this.#open.at(-1)!) === 0) this.#open.pop();
    return this.#open.length > 0;
  }

  /** Returns the next number of one VU, NONE_LEFT or LIMITED. */
  takeOf(vu: number): number {
    const number = this.#takeOf(vu);
    if (number === LIMITED) this.askForMore();
    return number;
  }

  /** Returns a number, NONE_LEFT or LIMITED. It takes from the VUs in turn, so that the numbers count up. */
  take(): number {
    this.vus();
    const open = this.#open;
    const first = Atomics.add(this.#words, CURSOR, 1) >>> 0;
    for (let limited = 0; limited < open.length;) {
      const at = (first + limited) % open.length;
      const number = this.#takeOf(open[at]!);
      if (number >= 0) return number;
      if (number === LIMITED) limited++;
      else {
        open[at] = open.at(-1)!;
        open.pop();
        limited = 0;
      }
    }
    if (open.length > 0) this.askForMore();
    return open.length > 0 ? LIMITED : NONE_LEFT;
  }

  #takeOf(vu: number): number {
    for (;;) {
      const round = Atomics.load(this.#next, vu);
      if (round >= Atomics.load(this.#to, vu)) return NONE_LEFT;
      if (round >= Atomics.load(this.#limit, 0)) return LIMITED;
      if (Atomics.compareExchange(this.#next, vu, round, round + 1n) === round)
        return vu + this.pool.vus * Number(round);
    }
  }

  /** Sets a VU's range. `#next` is `CLOSED` meanwhile, so that no thread combines the old start with the new end. */
  #store(vu: number, from: number, to: number, thread: number): void {
    Atomics.store(this.#next, vu, CLOSED);
    Atomics.store(this.#to, vu, BigInt(to));
    Atomics.store(this.#next, vu, BigInt(from));
    Atomics.store(this.#holders, vu, thread + 1);
  }
}
