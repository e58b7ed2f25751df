// Decides of which packages the next VU of a thread gets a copy. It shares those whose copies would not fit the memory.
//
// Each thread decides for itself, because only an agent knows its memory, and its VUs change when the swarm does.

import { MIB } from "../../budget/sizes.ts";
import { threadBudget } from "../../budget/thread-budget.ts";

/** Copies may take this part of a thread's spare memory. The rest is for their garbage, their clients and the connections. */
const MAX_SPARE_FRACTION = 0.5;
/** Copies may take this much even if no memory is spare, so that a small test keeps its VUs apart on a full machine. */
const MIN_ALLOWED_BYTES = 32 * MIB;

/** The package's copies would not fit, or it throws when it is loaded a second time in a thread. */
export type SharingReason = "memory" | "second_load";

export class Sharing {
  /** The number of VUs that the plan gives this thread. It may get more. */
  expectedVus = 1;
  /** The packages that were meant to be copied, until they are recorded. */
  readonly unrecorded: { readonly key: string; readonly reason: SharingReason }[] = [];
  #keys: readonly string[];
  readonly #sizes = new Map<string, number>();
  #allowedBytes = Number.POSITIVE_INFINITY;
  #usedBytes = 0;
  #vus = 0;

  constructor(keys: readonly string[]) {
    this.#keys = keys;
  }

  /** A package without a size is taken to fit. */
  setSize(key: string, sizeBytes: number): void {
    this.#sizes.set(key, Math.max(0, sizeBytes));
    this.#allowedBytes = allowedBytes();
  }

  share(key: string, reason: SharingReason): void {
    this.#keys = this.#keys.filter((each) => each !== key);
    this.unrecorded.push({ key, reason });
  }

  /** Returns the keys of a new VU's copies, and the function that frees their memory. Earlier VUs keep what they have. */
  admit(): { readonly keys: readonly string[]; readonly release: () => void } {
    const sizeOf = (key: string): number => this.#sizes.get(key) ?? 0;
    const vuBytes = (): number => this.#keys.reduce((sum, key) => sum + sizeOf(key), 0);
    // The agent may not have measured its memory yet when a thread loads the script.
    if (this.#allowedBytes === Number.POSITIVE_INFINITY) this.#allowedBytes = allowedBytes();
    const comingVus = Math.max(1, this.expectedVus - this.#vus);
    // A single VU would save nothing by sharing.
    const maxBytes = this.#vus + comingVus === 1 ? Number.POSITIVE_INFINITY : this.#allowedBytes;
    while (vuBytes() > 0 && this.#usedBytes + comingVus * vuBytes() > maxBytes)
      this.share(this.#keys.toSorted((a, b) => sizeOf(b) - sizeOf(a))[0]!, "memory");
    const sizeBytes = vuBytes();
    this.#usedBytes += sizeBytes;
    this.#vus++;
    const release = (): void => {
      this.#usedBytes -= sizeBytes;
      this.#vus--;
    };
    return { keys: this.#keys, release };
  }
}

function allowedBytes(): number {
  return Math.max(MIN_ALLOWED_BYTES, MAX_SPARE_FRACTION * threadBudget.spareBytes);
}
