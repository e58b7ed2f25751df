// The clocks of an agent, and the shared memory in which the main thread publishes swarm time and the lease.
//
// Monotonic time is process.hrtime. It is the same in every thread, never jumps and has an arbitrary zero. Durations
// are measured on it.
//
// Local time is monotonic time plus a base, which is fixed at process start to match the wall clock. The core and
// leases use local time, so a later jump of the wall clock has no effect.
//
// Swarm time is local time plus an offset learnt from other agents (the `clock` effect). Plans, shares and results use
// it. The offset is slewed by fractions of a millisecond. A step changes which arrivals are due, but affects no
// duration and no lease.

import { performance } from "node:perf_hooks";
import type { Lease } from "../plan/schedule/lease.ts";

function hrtimeMs(): number {
  const [seconds, nanoseconds] = process.hrtime();
  return seconds * 1e3 + nanoseconds / 1e6;
}

/**
 * The origin of `performance.now` on the `hrtime` clock, estimated from 16 samples. The engine reads `performance.now`,
 * because that call takes a third of the time of `hrtime` and allocates nothing.
 */
const originMs = Math.max(...Array.from({ length: 16 }, () => hrtimeMs() - performance.now()));

/**
 * Returns milliseconds since an arbitrary instant, with nanosecond resolution. The clock is the same in every thread
 * and never jumps.
 */
export function monotonicMs(): number {
  return originMs + performance.now();
}

const OFFSET = 0;
/**
 * The lease (the right to send load) is stored as four numbers in one of two slots. If the lease is renewed after it
 * has expired, the new lease is written to the other slot.
 */
const SLOTS = 1;
const SLOT_FIELDS = 4;
const UNTIL = 0;
const LAPSED_AT = 1;
const RENEWED_AT = 2;
const SHARE_KEPT_SINCE = 3;
const FLOATS = SLOTS + 2 * SLOT_FIELDS;

/**
 * Holds swarm time and the lease (the right to send load) in memory that all load threads share. Only the main thread
 * writes.
 *
 * After the process was suspended, a message would reach a thread too late, whereas the thread reads this memory before
 * each batch. Torn reads are impossible. An aligned Float64 takes one load or store on every 64-bit machine, and each
 * number is meaningful by itself. After an expiry, one atomic store switches to the new lease.
 */
export class SharedClock {
  readonly memory: SharedArrayBuffer;
  /** Reads the monotonic clock, which the simulator replaces. */
  readonly monotonicMs: () => number;
  readonly #baseMs: number;
  readonly #numbers: Float64Array;
  readonly #generation: Int32Array;

  /**
   * `baseMs` is local time minus monotonic time. If `memory` is omitted, the clock starts with no offset and a lapsed
   * lease.
   */
  constructor(baseMs: number, memory?: SharedArrayBuffer, readMonotonicMs = monotonicMs) {
    this.monotonicMs = readMonotonicMs;
    this.memory = memory ?? new SharedArrayBuffer(FLOATS * 8 + 8);
    this.#baseMs = baseMs;
    this.#numbers = new Float64Array(this.memory, 0, FLOATS);
    this.#generation = new Int32Array(this.memory, FLOATS * 8, 1);
    if (memory === undefined) this.#numbers.fill(Number.NEGATIVE_INFINITY, SLOTS);
  }

  localMs(): number {
    return this.monotonicMs() + this.#baseMs;
  }

  /** Returns the current swarm time, the clock that all agents share. */
  nowMs(): number {
    return this.swarmOf(this.monotonicMs());
  }

  /** Converts a monotonic instant to swarm time, using the current offset. */
  swarmOf(monotonic: number): number {
    return monotonic + this.#baseMs + this.#numbers[OFFSET]!;
  }

  /** Converts swarm time to a monotonic instant, using the current offset. */
  monotonicOf(swarmMs: number): number {
    return swarmMs - this.#numbers[OFFSET]! - this.#baseMs;
  }

  /**
   * Returns true if this agent may send load at a monotonic instant. Only the end of the current lease is
   * checked, so an instant in an earlier gap between leases counts as leased.
   */
  isLeased(monotonic = this.monotonicMs()): boolean {
    return monotonic + this.#baseMs <= this.#numbers[this.#slot(Atomics.load(this.#generation, 0)) + UNTIL]!;
  }

  /** Returns `lease().generation`, and makes no object. */
  leaseGeneration(): number {
    return Atomics.load(this.#generation, 0);
  }

  /** Returns the lease, the period in which this agent may send load, with its times converted to swarm time. */
  lease(): Lease {
    const generation = Atomics.load(this.#generation, 0);
    const slot = this.#slot(generation);
    const numbers = this.#numbers;
    const offsetMs = numbers[OFFSET]!;
    return {
      untilMs: numbers[slot + UNTIL]! + offsetMs,
      generation,
      lapsedAtMs: numbers[slot + LAPSED_AT]! + offsetMs,
      renewedAtMs: numbers[slot + RENEWED_AT]! + offsetMs,
      shareKeptSinceMs: numbers[slot + SHARE_KEPT_SINCE]! + offsetMs,
    };
  }

  /** Sets the offset of swarm time from local time. Only the main thread may call this. */
  setOffset(offsetMs: number): void {
    this.#numbers[OFFSET] = offsetMs;
  }

  /** Sets the end of the lease in local time, which may be in the past. Only the main thread may call this. */
  setLease(untilMs: number, shareKeptSinceMs = Number.POSITIVE_INFINITY): void {
    const generation = this.#generation[0]!;
    const slot = this.#slot(generation);
    const beforeMs = this.#numbers[slot + UNTIL]!;
    const nowMs = this.localMs();
    if (nowMs <= beforeMs) {
      // A revoked lease ends now instead of at -Infinity, so that the time without a lease can be measured.
      this.#numbers[slot + UNTIL] = untilMs === Number.NEGATIVE_INFINITY ? nowMs : untilMs;
      return;
    }
    // The lease has expired. The new lease begins now, so it does not cover iterations that were due since the expiry.
    if (untilMs <= nowMs) return;
    const next = this.#slot(generation + 1);
    this.#numbers[next + LAPSED_AT] = beforeMs;
    this.#numbers[next + RENEWED_AT] = nowMs;
    this.#numbers[next + SHARE_KEPT_SINCE] = shareKeptSinceMs;
    this.#numbers[next + UNTIL] = untilMs;
    Atomics.store(this.#generation, 0, generation + 1);
  }

  #slot(generation: number): number {
    return SLOTS + (generation & 1) * SLOT_FIELDS;
  }
}
