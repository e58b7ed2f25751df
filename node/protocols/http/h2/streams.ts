// Tracks the open streams of an HTTP/2 connection and finds them by their identifier.

import type { Http2Call } from "./call.ts";
import { MAX_31_BITS } from "./frames.ts";

export class Streams {
  readonly #open: Http2Call[] = [];
  /** The next stream identifier. Streams that a client opens have odd identifiers. */
  #next = 1;
  /** Caches the last lookup, because the frames of one stream tend to arrive together. */
  #latest: Http2Call | null = null;

  get size(): number {
    return this.#open.length;
  }

  /** Returns the open streams. The array changes as streams open and close, so callers must not keep it. */
  get all(): readonly Http2Call[] {
    return this.#open;
  }

  /** True if the connection has run out of stream identifiers. */
  get areUsedUp(): boolean {
    return this.#next > MAX_31_BITS;
  }

  /** Adds the request and returns the identifier of its new stream. */
  add(call: Http2Call): number {
    call.place = this.#open.length;
    this.#open.push(call);
    const stream = this.#next;
    this.#next += 2;
    return stream;
  }

  find(stream: number): Http2Call | null {
    if (this.#latest?.stream === stream) return this.#latest;
    // A linear search is enough, because streams are few and responses arrive roughly in request order.
    for (const call of this.#open) if (call.stream === stream) return (this.#latest = call);
    return null;
  }

  /** Returns true if the client has opened this stream, whether or not the stream is still open. */
  wasOpened(stream: number): boolean {
    return stream % 2 === 1 && stream < this.#next;
  }

  delete(call: Http2Call): void {
    const { place } = call;
    if (place < 0) return;
    call.place = -1;
    if (this.#latest === call) this.#latest = null;
    const last = this.#open.pop()!;
    if (last === call) return;
    this.#open[place] = last;
    last.place = place;
  }
}
