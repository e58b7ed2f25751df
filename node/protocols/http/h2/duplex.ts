// Lets a caller write the body of a request piece by piece while it reads the response, as gRPC streams do.

import type { Exchange, PreparedRequest } from "../../../engine/base/driver.ts";
import type { ErrorDetail } from "../../../engine/base/error-details.ts";

/** Only the built-in HTTP/2 client understands these fields. */
export interface Http2Request extends PreparedRequest {
  /** The request then has no `body`. It is never moved to another connection once its stream is open. */
  readonly duplex?: Duplex | undefined;
  /** If true, nothing is sent, and the call succeeds as soon as a connection is ready for it. */
  readonly connectsOnly?: boolean | undefined;
}

/** The caller's side of a stream. */
export interface Duplex {
  /** The headers have been written. */
  onOpen(body: OpenBody): void;
  /** The latest piece has been passed on for writing, so the body takes another. */
  onDrain(): void;
  /** Takes a piece of a response with the status 200, which is valid only during the call. An error ends the stream. */
  onBody(exchange: Exchange, bytes: Buffer, from: number, to: number): ErrorDetail | null;
}

const NOTHING = new Uint8Array(0);

/** A body that grows. It holds one piece at a time, so a target that reads slowly holds the writer back. */
export class OpenBody {
  /** The number of bytes that have been written so far. */
  length = 0;
  isEnded = false;
  isEndSent = false;
  /** The connection sets this, to learn that there is something to send. */
  wake: () => void = () => {};
  #piece: Uint8Array = NOTHING;

  /** The previous piece must have drained. */
  write(piece: Uint8Array, isLast: boolean): void {
    this.#piece = piece;
    this.length += piece.length;
    this.isEnded = isLast;
    this.wake();
  }

  end(): void {
    this.write(NOTHING, true);
  }

  subarray(from: number, to: number): Uint8Array {
    const start = this.length - this.#piece.length;
    return this.#piece.subarray(from - start, to - start);
  }
}
