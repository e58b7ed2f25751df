// Buffers response bodies for checks and captures. A buffer grows with the bytes received, whatever length was
// announced, and all buffers of a thread share one memory budget.

import { compacted } from "../../bodies/compact-body.ts";
import { forgetKnownBodies, knownBodyAt, knownBytes, recognised } from "../../bodies/known-bodies.ts";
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
export const OVER_BUDGET = errorDetail(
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
  /** Says where `#memory` comes from. A known body is shared with other responses, and is always full. */
  #origin: "own" | "spare" | "known" = "own";
  #length = 0;
  #countedBytes = 0;

  /** If `isBorrowed` is true, the body takes its buffer from spare-buffers.ts, and `recycle` or `compact` returns it. */
  constructor(isBorrowed = false) {
    this.#isBorrowed = isBorrowed;
  }

  /** Appends bytes to the body. Returns false if that would exceed the limit per body or the thread's budget. */
  append(bytes: Buffer, from: number, to: number): boolean {
    const needed = this.#length + to - from;
    if (needed > MAX_KEPT_BODY_BYTES) return false;
    // Most bodies arrive in one piece, which need not be copied if it is known.
    const known = this.#length === 0 ? knownBodyAt(bytes, from, to) : null;
    if (known !== null) this.#replaceMemory(known, "known");
    else if (needed > this.#memory.length && !this.#grow(needed)) return false;
    else bytes.copy(this.#memory, this.#length, from, to);
    this.#length = needed;
    return true;
  }

  /** Says that the body is complete. If the thread knows its bytes already, it uses those from now on. */
  complete(): void {
    const known = this.#origin === "known" ? null : recognised(this.#memory, this.#length);
    if (known !== null) this.#replaceMemory(known, "known");
  }

  /** Stops counting the body towards the thread's memory limit. The body can still be read, but not appended to. */
  release(): void {
    allocatedBytes -= this.#countedBytes;
  }

  /** Returns a borrowed body's memory to the spare buffers. Call this after `release`, once the body has been read. */
  recycle(): void {
    this.#replaceMemory(NOTHING, "own");
    this.#length = 0;
  }

  /** Recycles a borrowed body and returns it as a string. Returns null and changes nothing if a string is not cheaper. */
  compact(): string | null {
    const text = this.#origin === "spare" ? compacted(this.bytes()) : null;
    if (text !== null) this.recycle();
    return text;
  }

  bytes(): Buffer {
    return this.#length === this.#memory.length ? this.#memory : this.#memory.subarray(0, this.#length);
  }

  #replaceMemory(memory: Buffer, origin: "own" | "spare" | "known"): void {
    if (this.#origin === "spare") returnSpare(this.#memory);
    this.#memory = memory;
    this.#origin = origin;
  }

  #grow(needed: number): boolean {
    // Most bodies arrive in one piece, so the first allocation has the exact size.
    const doubled = Math.min(MAX_KEPT_BODY_BYTES, Math.max(this.#memory.length * 2, FIRST_BODY_BYTES));
    const wanted = this.#length === 0 ? needed : Math.max(needed, doubled);
    const size = this.#isBorrowed ? spareSizeFor(wanted) : wanted;
    const more = size - this.#countedBytes;
    if (!threadBudget.admitsBodies(allocatedBytes, knownBytes() + more)) forgetKnownBodies();
    this.isOverBudget = !threadBudget.admitsBodies(allocatedBytes, more);
    if (this.isOverBudget) return false;
    allocatedBytes += more;
    this.#countedBytes = size;
    const grown = this.#isBorrowed ? takeSpare(size) : Buffer.allocUnsafe(size);
    if (this.#length > 0) this.#memory.copy(grown, 0, 0, this.#length);
    this.#replaceMemory(grown, this.#isBorrowed ? "spare" : "own");
    return true;
  }
}
