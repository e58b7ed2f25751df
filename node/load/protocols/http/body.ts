// Buffers response bodies for checks and captures. A buffer grows with the bytes received, whatever length was
// announced, and all buffers of a thread share one memory budget.

import { MAX_KEPT_BODIES_BYTES, MAX_KEPT_BODY_BYTES } from "../../limits.ts";
import { FIRST_BODY_BYTES } from "./limits.ts";

const NOTHING = Buffer.alloc(0);

/** The bytes allocated for the bodies of this thread's in-flight requests. */
let allocatedBytes = 0;

/** Returns how many bytes this thread has allocated for the bodies of in-flight requests. */
export function keptBytes(): number {
  return allocatedBytes;
}

export class KeptBody {
  #memory: Buffer = NOTHING;
  #length = 0;

  /** Appends bytes to the body. Returns false if that would exceed the limit per body or the thread's budget. */
  append(bytes: Buffer, from: number, to: number): boolean {
    const needed = this.#length + to - from;
    if (needed > MAX_KEPT_BODY_BYTES) return false;
    if (needed > this.#memory.length) {
      // Most bodies arrive in one piece, so the first allocation has the exact size.
      const isFirst = this.#length === 0;
      const doubled = Math.min(MAX_KEPT_BODY_BYTES, Math.max(this.#memory.length * 2, FIRST_BODY_BYTES));
      const size = isFirst ? needed : Math.max(needed, doubled);
      const more = size - this.#memory.length;
      if (allocatedBytes + more > MAX_KEPT_BODIES_BYTES) return false;
      allocatedBytes += more;
      const grown = Buffer.allocUnsafe(size);
      this.#memory.copy(grown, 0, 0, this.#length);
      this.#memory = grown;
    }
    bytes.copy(this.#memory, this.#length, from, to);
    this.#length = needed;
    return true;
  }

  /** Returns the body's memory to the budget when its request ends. The body can still be read, but not appended to. */
  release(): void {
    allocatedBytes -= this.#memory.length;
  }

  bytes(): Buffer {
    return this.#length === this.#memory.length ? this.#memory : this.#memory.subarray(0, this.#length);
  }
}
