// Buffers response bodies for checks and captures. A buffer grows with the bytes received, whatever length was
// announced, and all buffers of a thread share one memory budget.

import { MAX_KEPT_BODIES_BYTES, MAX_KEPT_BODY_BYTES } from "../../budget/limits.ts";
import { threadBudget } from "../../budget/thread-budget.ts";
import { REASON } from "../../common/reasons.ts";
import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import { FIRST_BODY_BYTES } from "./limits.ts";
import { returnSpare, spareSizeFor, takeSpare } from "./spare-buffers.ts";

const NOTHING = Buffer.alloc(0);

const MIB = 1024 * 1024;
const TOO_LARGE_TO_KEEP = errorDetail(
  "generator",
  `${REASON.bodyTooLarge} the ${MAX_KEPT_BODY_BYTES / MIB} MiB that checks and captures can read`,
  "OVER_BUDGET",
);
const OVER_BUDGET = errorDetail(
  "generator",
  `${REASON.bodiesInFlight} exceed the agent's memory, or the ${MAX_KEPT_BODIES_BYTES / MIB} MiB that a load thread can keep`,
  "OVER_BUDGET",
);

/** Returns the error for a response that exceeded a size limit. `body` is the part buffered so far, if any. */
export function sizeErrorOf(body: KeptBody | null, tooLarge = TOO_LARGE_TO_KEEP): ErrorDetail {
  return body?.isOverBudget === true ? OVER_BUDGET : tooLarge;
}

/** The bytes allocated for the bodies of this thread's in-flight requests. */
let allocatedBytes = 0;

/** Returns how many bytes this thread has allocated for the bodies of in-flight requests. */
export function keptBytes(): number {
  return allocatedBytes;
}

export class KeptBody {
  /** True if `append` failed because the thread's bodies together would exceed its budget. */
  isOverBudget = false;
  readonly #isBorrowed: boolean;
  #memory: Buffer = NOTHING;
  #length = 0;

  /** If `isBorrowed` is true, the body takes its buffer from spare-buffers.ts, and `recycle` returns it there. */
  constructor(isBorrowed = false) {
    this.#isBorrowed = isBorrowed;
  }

  /** Appends bytes to the body. Returns false if that would exceed the limit per body or the thread's budget. */
  append(bytes: Buffer, from: number, to: number): boolean {
    const needed = this.#length + to - from;
    if (needed > MAX_KEPT_BODY_BYTES) return false;
    if (needed > this.#memory.length && !this.#grow(needed)) return false;
    bytes.copy(this.#memory, this.#length, from, to);
    this.#length = needed;
    return true;
  }

  /** Stops counting the body towards the thread's memory limit. The body can still be read, but not appended to. */
  release(): void {
    allocatedBytes -= this.#memory.length;
  }

  /** Returns a borrowed body's memory to the spare buffers. Call this after `release`, once the body has been read. */
  recycle(): void {
    returnSpare(this.#memory);
    this.#memory = NOTHING;
    this.#length = 0;
  }

  bytes(): Buffer {
    return this.#length === this.#memory.length ? this.#memory : this.#memory.subarray(0, this.#length);
  }

  #grow(needed: number): boolean {
    // Most bodies arrive in one piece, so the first allocation has the exact size.
    const doubled = Math.min(MAX_KEPT_BODY_BYTES, Math.max(this.#memory.length * 2, FIRST_BODY_BYTES));
    const wanted = this.#length === 0 ? needed : Math.max(needed, doubled);
    const size = this.#isBorrowed ? spareSizeFor(wanted) : wanted;
    const more = size - this.#memory.length;
    this.isOverBudget = !threadBudget.admitsBodies(allocatedBytes, more);
    if (this.isOverBudget) return false;
    allocatedBytes += more;
    const grown = this.#isBorrowed ? takeSpare(size) : Buffer.allocUnsafe(size);
    if (this.#length > 0) this.#memory.copy(grown, 0, 0, this.#length);
    if (this.#isBorrowed) returnSpare(this.#memory);
    this.#memory = grown;
    return true;
  }
}
