// Counts the open connections and in-flight requests of a load thread, in memory that the main thread reads.

const MADE = 0;
const CLOSED = 1;
const SENT = 2;
const SETTLED = 3;

/** Connection and request counts, summed over all load threads of an agent. */
export interface OpenCounts {
  readonly open: number;
  readonly made: number;
  /** The number of requests that are waiting for a response. */
  readonly requests: number;
}

/** The counters of one load thread. The thread writes with plain stores, so a reader may see slightly stale values. */
export class OpenCount {
  readonly memory: SharedArrayBuffer;
  readonly #numbers: Float64Array;

  constructor(memory = new SharedArrayBuffer(32)) {
    this.memory = memory;
    this.#numbers = new Float64Array(memory);
  }

  /** Counts a connection attempt, whether or not it succeeds. */
  begin(): void {
    this.#numbers[MADE]!++;
  }

  end(): void {
    this.#numbers[CLOSED]!++;
  }

  /** Counts a request that was passed to a driver. */
  send(): void {
    this.#numbers[SENT]!++;
  }

  /** Counts a request that is no longer in flight. */
  settle(): void {
    this.#numbers[SETTLED]!++;
  }

  /** Marks all connections and requests as ended, because the thread has exited. */
  endAll(): void {
    this.#numbers[CLOSED] = this.#numbers[MADE]!;
    this.#numbers[SETTLED] = this.#numbers[SENT]!;
  }

  /** The number of requests that are waiting for a response, including those that have no connection yet. */
  get requests(): number {
    return this.#numbers[SENT]! - this.#numbers[SETTLED]!;
  }

  get made(): number {
    return this.#numbers[MADE]!;
  }

  get open(): number {
    return this.#numbers[MADE]! - this.#numbers[CLOSED]!;
  }
}
