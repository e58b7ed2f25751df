// Shows the load threads of one process which of them has a free VU, so that they use a scenario's `maxVUs` together.

/** Each thread has a cache line of its own for each scenario, because it writes there twice in every iteration. */
const WORDS = 16;
const FREE = 0;
const ENDED = 1;
const BUSY = 2;

export function allocateFreeVus(scenarios: number, threads: number): SharedArrayBuffer[] {
  return Array.from({ length: scenarios }, () => new SharedArrayBuffer(4 * WORDS * threads));
}

/** The counts are only hints. A thread that is sent an arrival checks for itself whether it has a VU. */
export class FreeVus {
  readonly #words: Int32Array;
  readonly #own: number;

  constructor(memory: SharedArrayBuffer, thread: number) {
    this.#words = new Int32Array(memory);
    this.#own = WORDS * thread;
  }

  set(free: number, busy = 0): void {
    this.#words[this.#own + FREE] = free;
    this.#words[this.#own + BUSY] = busy;
  }

  /** Returns the number of iterations that all threads have in flight. */
  busy(): number {
    let busy = 0;
    for (let at = BUSY; at < this.#words.length; at += WORDS) busy += Atomics.load(this.#words, at);
    return busy;
  }

  /** Returns the other thread that has the most free VUs, and counts one of them as taken. Returns -1 if none has any. */
  claim(): number {
    let best = -1;
    for (let at = 0, most = 0; at < this.#words.length; at += WORDS) {
      const free = at === this.#own ? 0 : Atomics.load(this.#words, at + FREE);
      if (free <= most) continue;
      most = free;
      best = at;
    }
    return best >= 0 && Atomics.sub(this.#words, best + FREE, 1) > 0 ? best / WORDS : -1;
  }

  /** Notes that an iteration has ended which began `beganMs` after the scenario's start. */
  noteEnd(beganMs: number): void {
    this.#words[this.#own + ENDED] = Math.max(this.#words[this.#own + ENDED]!, Math.min(2 ** 31 - 1, beganMs));
  }

  /** Returns the latest `beganMs` that any thread has passed to `noteEnd`. */
  latestEndedMs(): number {
    let latestMs = 0;
    for (let at = ENDED; at < this.#words.length; at += WORDS) latestMs = Math.max(latestMs, this.#words[at]!);
    return latestMs;
  }
}
