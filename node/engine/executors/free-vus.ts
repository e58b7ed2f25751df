// Shows the load threads of one process which of them has a free VU, so that they use a scenario's `maxVUs` together.

/** Each thread has a cache line of its own for each scenario, because it writes there twice in every iteration. */
const WORDS = 16;
const FREE = 0;
const BUSY = 1;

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
      if (free > most) best = at;
      most = Math.max(most, free);
    }
    return best >= 0 && Atomics.sub(this.#words, best + FREE, 1) > 0 ? best / WORDS : -1;
  }
}
