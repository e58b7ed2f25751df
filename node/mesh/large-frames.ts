// Limits the total size of the large frames that are being received from non-members at one time.

import { MAX_FRAME_BYTES } from "../wire/codec.ts";

/** Frames up to this size need no memory reservation. One from every non-member totals less than LARGE_FRAMES_BYTES. */
export const SMALL_FRAME_BYTES = 32 * 1024;
/** The memory budget for large frames: one frame of maximum size, or several full states. Decoding doubles the memory. */
export const LARGE_FRAMES_BYTES = MAX_FRAME_BYTES;
/**
 * A peer loses its link if a large frame takes longer than this to arrive. At 1 MB/s it is enough for the largest
 * frame.
 */
export const LARGE_FRAME_MS = 10_000;

interface Waiting {
  readonly sizeBytes: number;
  readonly admit: () => void;
}

/** Reserves memory for large frames in first-come, first-served order, so that the largest ones are not starved. */
export class LargeFrames {
  #takenBytes = 0;
  readonly #waiting: Waiting[] = [];

  /**
   * Resolves when a frame of this size may be read, with a function to call once when the frame has been processed.
   * Returns null for a small frame, which needs no reservation.
   */
  enter(sizeBytes: number): Promise<() => void> | null {
    return sizeBytes <= SMALL_FRAME_BYTES ? null : this.#enter(sizeBytes);
  }

  async #enter(sizeBytes: number): Promise<() => void> {
    if (this.#waiting.length > 0 || !this.#fits(sizeBytes)) {
      await new Promise<void>((admit) => this.#waiting.push({ sizeBytes, admit }));
    } else this.#takenBytes += sizeBytes;
    return () => this.#leave(sizeBytes);
  }

  #fits(sizeBytes: number): boolean {
    return this.#takenBytes === 0 || this.#takenBytes + sizeBytes <= LARGE_FRAMES_BYTES;
  }

  #leave(sizeBytes: number): void {
    this.#takenBytes -= sizeBytes;
    for (let next = this.#waiting[0]; next !== undefined && this.#fits(next.sizeBytes); next = this.#waiting[0]) {
      this.#waiting.shift();
      this.#takenBytes += next.sizeBytes;
      next.admit();
    }
  }
}
