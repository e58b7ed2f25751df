// Holds the starts of a load thread to its agent's part of the ceilings on the rate and on the VUs
// (plan/schedule/allowance.ts). The threads of an agent share that part, so it does not matter which of them has the busy VUs.
//
// The rate is limited by a sliding window. A token bucket would let twice the rate pass in a run's first second.

import { type Allowed, catchUpSpeed, type Moment, rateAllowance, vuAllowance } from "../../plan/schedule/allowance.ts";

/** This many starts are remembered. Above that rate, the window is shorter than a second. */
const MAX_STARTS = 4096;
/** The allowance is computed anew after this long. A higher value would delay the VUs that a ramp adds. */
const REFRESH_MS = 10;

export type HeldBy = "rate" | "vus";

export interface LimiterOptions {
  readonly memory: SharedArrayBuffer;
  readonly thread: number;
  readonly worker: { readonly starts: number };
  momentAt(nowMs: number): Moment;
  /** Returns the number of the run's iterations that are in flight in this thread. */
  busy(): number;
}

/** The memory has the times of the latest starts, then the number of all starts, and then each thread's busy VUs. */
export function allocateLimiter(threads: number): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(8 * MAX_STARTS + 4 * (1 + threads));
  new Float64Array(memory, 0, MAX_STARTS).fill(Number.NEGATIVE_INFINITY);
  return memory;
}

export class Limiter {
  allowed: Allowed = {};
  /** The ceiling that has refused the latest start. */
  heldBy: HeldBy = "rate";
  /** Arrivals that have waited for a VU may start this many times as fast as they were due. */
  catchUpSpeed = Number.POSITIVE_INFINITY;
  readonly #options: LimiterOptions;
  readonly #startsMs: Float64Array;
  readonly #started: Int32Array;
  readonly #busy: Int32Array;
  #rate = 0;
  #vus = 0;
  #refreshedMs = Number.NEGATIVE_INFINITY;
  /** The thread's count of starts when the rate last admitted one. While it is unchanged, that start is still to be made. */
  #admittedAt = -1;

  constructor(options: LimiterOptions) {
    const { memory } = options;
    this.#options = options;
    this.#startsMs = new Float64Array(memory, 0, MAX_STARTS);
    this.#started = new Int32Array(memory, 8 * MAX_STARTS, 1);
    this.#busy = new Int32Array(memory, 8 * MAX_STARTS + 4);
  }

  /** Returns true if an arrival may start. Its rate is known, and has been checked before the run. */
  admitsArrival(nowMs: number): boolean {
    if (Math.abs(nowMs - this.#refreshedMs) >= REFRESH_MS) this.#refresh(nowMs);
    if (this.#vus === Number.POSITIVE_INFINITY) return true;
    // The VU counts as busy before the others are read, so that two threads cannot both take the last one.
    this.showBusy(1);
    let busy = 0;
    for (let thread = 0; thread < this.#busy.length; thread++) busy += Atomics.load(this.#busy, thread);
    return busy <= this.#vus || this.#refuse("vus");
  }

  /** Returns true if a looping VU may start its next iteration, which then counts against the rate. */
  admitsLoop(nowMs: number): boolean {
    const { starts } = this.#options.worker;
    if (!this.admitsArrival(nowMs)) return false;
    if (this.#rate === Number.POSITIVE_INFINITY || starts === this.#admittedAt) return true;
    if (!this.#takeStart(nowMs)) return this.#refuse("rate");
    this.#admittedAt = starts;
    return true;
  }

  /** Tells the other threads how many VUs are busy here. */
  showBusy(more = 0): void {
    Atomics.store(this.#busy, this.#options.thread, this.#options.busy() + more);
  }

  #refuse(by: HeldBy): false {
    this.heldBy = by;
    this.showBusy();
    return false;
  }

  #takeStart(nowMs: number): boolean {
    if (this.#rate === 0) return false;
    const size = Math.min(MAX_STARTS, Math.ceil(this.#rate));
    const windowMs = (1000 * size) / this.#rate;
    for (;;) {
      const started = Atomics.load(this.#started, 0);
      if (nowMs < this.#startsMs[(started - size) & (MAX_STARTS - 1)]! + windowMs) return false;
      if (Atomics.compareExchange(this.#started, 0, started, started + 1) !== started) continue;
      this.#startsMs[started & (MAX_STARTS - 1)] = nowMs;
      return true;
    }
  }

  #refresh(nowMs: number): void {
    const { rate, vus } = this.allowed;
    const moment = this.#options.momentAt(nowMs);
    this.#refreshedMs = nowMs;
    this.#rate = rate === undefined ? Number.POSITIVE_INFINITY : rateAllowance(rate, moment);
    if (rate !== undefined && vus !== undefined) this.catchUpSpeed = catchUpSpeed(rate, moment);
    this.#vus = vus === undefined ? Number.POSITIVE_INFINITY : vuAllowance(vus, moment);
  }
}
