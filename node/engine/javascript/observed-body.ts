// Watches the stream from which a package's client reads a response body, without taking anything away from it.

import type { Readable } from "node:stream";
import { MAX_KEPT_BODY_BYTES } from "../../budget/limits.ts";
import { threadBudget } from "../../budget/thread-budget.ts";

export class ObservedBody {
  readonly #stream: Readable;
  #wasLastReadEmpty = false;
  #isIterated = false;
  #readsAhead = false;
  #isDiscarded = false;

  /** `onPush` gets each piece as it arrives, and null at the end. A listener for "data" would start the stream. */
  constructor(stream: Readable, onPush: (chunk: Buffer | null) => void) {
    const { push, read, [Symbol.asyncIterator]: iterate } = stream;
    this.#stream = stream;
    stream[Symbol.asyncIterator] = () => {
      this.#isIterated = true;
      return iterate.call(stream);
    };
    stream.read = (size) => {
      const chunk = read.call(stream, size);
      // Streams themselves read 0 bytes, to fill their buffers.
      if (size !== 0) this.#wasLastReadEmpty = chunk === null;
      return chunk;
    };
    stream.push = (chunk: Buffer | null, encoding) => {
      this.#wasLastReadEmpty = false;
      // A stream of HTTP/2 asks for more than its first window only once it is read.
      if (chunk !== null && stream.readableLength === 0 && stream.readableFlowing === null)
        process.nextTick(() => this.#resume());
      onPush(chunk);
      this.#isDiscarded ||= this.#readsAhead && chunk !== null && isFull(stream);
      if (!this.#isDiscarded) return push.call(stream, chunk, encoding) || this.#readsAhead || this.#goesOnUnread();
      // A client that reads it after all must not take a part for the whole.
      if (chunk === null) setImmediate(() => stream.on("error", () => {}).destroy());
      return true;
    };
  }

  /** True if the client has read all that has come, and wants more. */
  get isAwaited(): boolean {
    const stream = this.#stream;
    // A loop listens all the time, also while it works on a piece.
    const listens = !this.#isIterated && stream.listenerCount("readable") > 0 && stream.readableLength === 0;
    return stream.readableFlowing === true || this.#wasLastReadEmpty || listens;
  }

  /** Lets the body arrive although nobody may read it. One that is too large to keep is discarded. */
  readAhead(): void {
    this.#readsAhead = true;
    this.#resume();
  }

  /** A body without a reader arrives at once, or its duration would include whatever the test does next. */
  #goesOnUnread(): boolean {
    return this.#stream.readableFlowing === null && !isFull(this.#stream);
  }

  #resume(): void {
    if (!this.#stream.destroyed) this.#stream._read(this.#stream.readableHighWaterMark);
  }
}

function isFull({ readableLength, readableHighWaterMark }: Readable): boolean {
  return readableLength > Math.max(readableHighWaterMark, threadBudget.unreadBytesWithin(MAX_KEPT_BODY_BYTES));
}
