// Buffers a run's samples until the CLI command reads them. If the command is too slow, the oldest are dropped.

import type { SampleBatch } from "../../metrics/samples/batch.ts";
import type { SamplePage } from "../../metrics/samples/page.ts";

/** Enough for about 400,000 requests with one check each. A larger buffer would let the reader pause for longer. */
const MAX_BUFFER_BYTES = 64 * 1024 * 1024;
/** This many bytes are kept after they have been read, in case a second command follows the same run. */
const MAX_READ_BYTES = 4 * 1024 * 1024;
/** The size limit of one response from `read`. A higher value would stall the main thread while it encodes the bytes. */
const MAX_PAGE_BYTES = 1024 * 1024;

export class SampleBuffer {
  readonly #maxBytes: number;
  /** Each batch's `total` is the cumulative number of samples, including that batch. */
  readonly #batches: (SampleBatch & { readonly total: number })[] = [];
  /** The number of the oldest batch still in the buffer. Batches are numbered from 0. */
  #first = 0;
  #confirmed = 0;
  #sizeBytes = 0;
  #total = 0;

  constructor(maxBytes = MAX_BUFFER_BYTES) {
    this.#maxBytes = maxBytes;
  }

  add({ count, bytes }: SampleBatch): void {
    this.#total += count;
    if (bytes.length === 0) return;
    // Copy the bytes, so that the larger message that contained them can be garbage collected.
    this.#batches.push({ count, bytes: new Uint8Array(bytes), total: this.#total });
    this.#sizeBytes += bytes.length;
    while (
      this.#sizeBytes > (this.#first < this.#confirmed ? Math.min(MAX_READ_BYTES, this.#maxBytes) : this.#maxBytes)
    )
      this.#dropOldest();
  }

  read(after: number): Omit<SamplePage, "isLast"> {
    const end = this.#first + this.#batches.length;
    this.#confirmed = Math.max(this.#confirmed, Math.min(after, end));
    const batches: string[] = [];
    let [next, count, total, sizeBytes] = [Math.min(end, Math.max(after, this.#first)), 0, 0, 0];
    for (; next < end && sizeBytes < MAX_PAGE_BYTES; next++) {
      const batch = this.#batches[next - this.#first]!;
      batches.push(Buffer.from(batch.bytes.buffer).toString("base64"));
      sizeBytes += batch.bytes.length;
      count += batch.count;
      total = batch.total;
    }
    return { batches, next, count, total: next < end ? total : this.#total, hasMore: next < end };
  }

  /** Frees the memory. A later reader still learns how many samples there were. */
  clear(): void {
    while (this.#batches.length > 0) this.#dropOldest();
  }

  #dropOldest(): void {
    this.#sizeBytes -= this.#batches.shift()!.bytes.length;
    this.#first++;
  }
}
