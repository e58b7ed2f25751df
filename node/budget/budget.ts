// Keeps the load threads of a process within its memory and its file descriptors.
//
// A target that stops answering turns a rate into a growing number of waiting requests, each with a connection. What one
// costs cannot be known in advance: it is 10 kB without TLS, and megabytes if its body is never read. So the main thread
// measures the memory that is left, and the load threads act on it in three steps.
//
//   1. Memory is *short*. A thread holds no more iterations and connections than it has held before, and drops the rest.
//   2. Memory is *critical*, because what is in flight has grown. A thread closes half of its connections, and from then
//      on holds half as many. Until it gets to that, it gives up each connection whose TLS handshake ends.
//   3. Memory is *exhausted*. The threads, or the processes of Locust or JMeter, are ended and started again.
//
// Starting nothing while memory is short would be simpler, but the rate would never return, because a process keeps much
// of the memory that it has freed. That memory is used again, which is why an earlier number of iterations is safe.
//
// Descriptors can be counted, so they need only the first step.

import { MIB, reserveBytesOf } from "./sizes.ts";

/** Memory is short or critical when `freeBytes` is below this many reserves. */
const SHORT_RESERVES = 3;
const CRITICAL_RESERVES = 1.5;

/** The threads are asked to free memory each time that it has fallen by this part of the reserve while it is short. */
const STEP_RESERVES = 0.5;

/** A thread allocates at most this much, so a process far from its limit needs few measurements. */
const MAX_BYTES_PER_MS = 2 * MIB;
const MIN_INTERVAL_MS = 10;
const MAX_INTERVAL_MS = 1000;

// These are the places of the numbers in the shared memory.
const FREE_BYTES = 0;
const RESERVE_BYTES = 1;
const MAX_CONNECTIONS = 2;
const REACHED = { memory: 3, files: 4 };
/** From here on, each thread has the number of its open connections. */
const CONNECTIONS = 5;

export type Resource = keyof typeof REACHED;

export const SHEDDING_TEXTS: Readonly<Record<Resource, string>> = {
  memory:
    "this agent has reached its limit of memory, and sheds load until requests end; to hold more, give it more (up --memory)",
  files:
    "this agent has reached its limit of open files, and sheds load until requests end; to hold more, raise ulimit -n",
};

/** Takes the place of `SHEDDING_TEXTS` in the logs of the runs that are not to blame. */
export function sheddingForText(resource: Resource, holder: string): string {
  const what = resource === "files" ? "open files" : "memory";
  return `run ${holder} has brought this agent to its limit of ${what}, so it sheds load until requests end`;
}

/** Each thread of a process has its own object over the same memory. */
export class Budget {
  readonly memory: SharedArrayBuffer;
  readonly threads: number;
  readonly #numbers: Float64Array;
  #nextStepBytes = Number.POSITIVE_INFINITY;

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory;
    this.#numbers = new Float64Array(memory);
    this.threads = this.#numbers.length - CONNECTIONS;
  }

  static allocate(threads: number, reserveBytes = 0, maxConnections = Number.POSITIVE_INFINITY): Budget {
    const memory = new SharedArrayBuffer(8 * (CONNECTIONS + threads));
    new Float64Array(memory).set([Number.POSITIVE_INFINITY, reserveBytes, maxConnections]);
    return new Budget(memory);
  }

  /** The memory that was left beside the reserve at the latest measurement. It is exhausted below 0. */
  get freeBytes(): number {
    return this.#numbers[FREE_BYTES]!;
  }

  get reserveBytes(): number {
    return this.#numbers[RESERVE_BYTES]!;
  }

  /** The reserve follows the limit, which may be set or changed while the process runs. */
  setLimit(limitBytes: number): void {
    this.#numbers[RESERVE_BYTES] = reserveBytesOf(limitBytes, this.threads);
  }

  /** The memory that may be used before it is short. */
  get spareBytes(): number {
    return this.freeBytes - SHORT_RESERVES * this.reserveBytes;
  }

  isCritical(freeBytes = this.freeBytes): boolean {
    return freeBytes < CRITICAL_RESERVES * this.reserveBytes;
  }

  /** Takes a measurement of the main thread. Returns true if the load threads should free memory now. */
  setFree(freeBytes: number): boolean {
    this.#numbers[FREE_BYTES] = freeBytes;
    const isStep = this.spareBytes < 0 && freeBytes < this.#nextStepBytes;
    const nextBytes = freeBytes - STEP_RESERVES * this.reserveBytes;
    if (isStep || nextBytes > this.#nextStepBytes) this.#nextStepBytes = nextBytes;
    return isStep;
  }

  /** The time until the next measurement. */
  get intervalMs(): number {
    const safeMs = (this.freeBytes - CRITICAL_RESERVES * this.reserveBytes) / (this.threads * MAX_BYTES_PER_MS);
    return Math.round(Math.min(MAX_INTERVAL_MS, Math.max(MIN_INTERVAL_MS, safeMs)));
  }

  get maxConnections(): number {
    return this.#numbers[MAX_CONNECTIONS]!;
  }

  get connections(): number {
    let sum = 0;
    for (let at = CONNECTIONS; at < this.#numbers.length; at++) sum += this.#numbers[at]!;
    return sum;
  }

  setConnections(thread: number, count: number): void {
    this.#numbers[CONNECTIONS + thread] = count;
  }

  /** Notes that a thread has shed load for lack of a resource. */
  noteReached(resource: Resource): void {
    this.#numbers[REACHED[resource]] = 1;
  }

  /** Returns the resources that were noted since the last call. */
  takeReached(): Resource[] {
    const reached = (["memory", "files"] as const).filter((resource) => this.#numbers[REACHED[resource]] === 1);
    for (const resource of reached) this.#numbers[REACHED[resource]] = 0;
    return reached;
  }
}
