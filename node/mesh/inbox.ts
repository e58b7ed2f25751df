// Buffers the bytes that arrive on a stream. Unlike libp2p's byteStream, it returns buffered bytes synchronously, which
// saves a promise for most small frames.

import type { Stream } from "@libp2p/interface";
import { READ_BUFFER_BYTES } from "./host.ts";

/** Small chunks are merged up to this size. A larger limit would copy more, and a smaller one would keep more objects. */
const MAX_JOINED_BYTES = 1024;

export class Inbox {
  byteLength = 0;
  readonly #stream: Stream;
  #chunks: Uint8Array[] = [];
  #error: Error | null = null;
  #wake: (() => void) | null = null;

  constructor(stream: Stream) {
    this.#stream = stream;
    stream.addEventListener("message", ({ data }) => this.#add(data.subarray()));
    stream.addEventListener("remoteCloseWrite", () => this.#wake?.());
    stream.addEventListener("close", ({ error }) => this.fail(error ?? null));
  }

  /** Returns a buffered byte without taking it. */
  get(index: number): number {
    let chunk = 0;
    while (index >= this.#chunks[chunk]!.length) index -= this.#chunks[chunk++]!.length;
    return this.#chunks[chunk]![index]!;
  }

  /** Removes and returns bytes that have arrived. They are copied only if they came in several chunks. */
  take(sizeBytes: number): Uint8Array {
    if (sizeBytes === 0) return new Uint8Array(0);
    if (this.#chunks[0]!.length < sizeBytes) this.#chunks = [Buffer.concat(this.#chunks)];
    const first = this.#chunks[0]!;
    if (first.length === sizeBytes) this.#chunks.shift();
    else this.#chunks[0] = first.subarray(sizeBytes);
    this.byteLength -= sizeBytes;
    return first.subarray(0, sizeBytes);
  }

  /** Resolves when more bytes may have arrived. Throws if the stream has failed or ended. */
  more(): Promise<void> {
    if (this.#error !== null) throw this.#error;
    if (this.#stream.remoteWriteStatus !== "writable" && this.#stream.readBufferLength === 0)
      throw new Error("the stream has ended");
    return new Promise((resolve) => (this.#wake = resolve));
  }

  /** Wakes a waiting reader. If `error` is not null, the reader's next call of `more` throws it. */
  fail(error: Error | null): void {
    this.#error ??= error;
    this.#wake?.();
  }

  #add(chunk: Uint8Array): void {
    if (this.#error !== null) return;
    if (this.byteLength + chunk.length > READ_BUFFER_BYTES) return this.fail(new Error("the read buffer is full"));
    // Merge small chunks, or a peer that sends single bytes would cost one object per byte.
    const last = this.#chunks.at(-1);
    if (last !== undefined && last.length + chunk.length <= MAX_JOINED_BYTES)
      this.#chunks[this.#chunks.length - 1] = Buffer.concat([last, chunk]);
    else this.#chunks.push(chunk);
    this.byteLength += chunk.length;
    this.#wake?.();
  }
}
