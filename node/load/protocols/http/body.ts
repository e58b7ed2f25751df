// A body that is kept: grows as it comes, whatever its length is said to be, so that memory is bounded by what came, and
// that of all of a thread together by a budget.

import { KEPT_BODIES_BYTES, KEPT_BODY_BYTES } from "../../limits.ts";
import { FIRST_BODY_BYTES } from "./limits.ts";

const NOTHING = Buffer.alloc(0);

/** What bodies take whose requests are under way; each thread has its own. */
let taken = 0;

/** Octets of memory that kept bodies take in this thread until their requests have ended. */
export function keptBytes(): number {
  return taken;
}

export class KeptBody {
  #memory: Buffer = NOTHING;
  #length = 0;

  /** False if there is no room for it. */
  append(bytes: Buffer, from: number, to: number): boolean {
    const needed = this.#length + to - from;
    if (needed > KEPT_BODY_BYTES) return false;
    if (needed > this.#memory.length) {
      // Most bodies come in one piece, and then have just the room they need.
      const isFirst = this.#length === 0;
      const doubled = Math.min(KEPT_BODY_BYTES, Math.max(this.#memory.length * 2, FIRST_BODY_BYTES));
      const size = isFirst ? needed : Math.max(needed, doubled);
      const more = size - this.#memory.length;
      if (taken + more > KEPT_BODIES_BYTES) return false;
      taken += more;
      const grown = Buffer.allocUnsafe(size);
      this.#memory.copy(grown, 0, 0, this.#length);
      this.#memory = grown;
    }
    bytes.copy(this.#memory, this.#length, from, to);
    this.#length = needed;
    return true;
  }

  /** Its request has ended: whoever waited looks at it now, and nothing is added to it. */
  release(): void {
    taken -= this.#memory.length;
  }

  bytes(): Buffer {
    return this.#length === this.#memory.length ? this.#memory : this.#memory.subarray(0, this.#length);
  }
}
