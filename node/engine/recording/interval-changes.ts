// Tells whether a load thread has counted anything in the earlier intervals of a run, as it does after a stall.

import { INTERVAL_FIELDS } from "./arena-layout.ts";
import type { Arena } from "./arena.ts";

const INTERVAL_BYTES = 8 * INTERVAL_FIELDS;

/** Compares the arena's memory with a copy, which takes about a microsecond for a whole run and costs the thread nothing. */
export class IntervalChanges {
  readonly #live: Buffer;
  readonly #seen: Buffer;

  constructor(arena: Arena) {
    const { buffer, byteOffset, byteLength } = arena.intervalNumbers();
    this.#live = Buffer.from(buffer, byteOffset, byteLength);
    this.#seen = Buffer.alloc(byteLength);
  }

  /**
   * Returns the interval from which the caller must read: `first`, or 0 if an earlier one has changed since the last call.
   * It must read after this call, so that no count is marked as seen without having been read.
   */
  readFrom(first: number): number {
    const end = first * INTERVAL_BYTES;
    const from = this.#live.compare(this.#seen, 0, end, 0, end) === 0 ? first : 0;
    this.#live.copy(this.#seen, from * INTERVAL_BYTES, from * INTERVAL_BYTES);
    return from;
  }
}
