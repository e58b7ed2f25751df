// Lets a caller write the body of a request piece by piece while it reads the response, as gRPC streams do.

import type { ErrorDetail } from "../../../metrics/errors/error-details.ts";
import type { Exchange, PreparedRequest } from "../../contract/driver.ts";

/** Only the built-in HTTP/2 client understands these fields. */
export interface Http2Request extends PreparedRequest {
  /** If set, the body is streamed and `body` is unused. A request with an open stream cannot change connections. */
  readonly duplex?: Duplex | undefined;
  /** If true, nothing is sent, and the call succeeds as soon as a connection is ready for it. */
  readonly connectsOnly?: boolean | undefined;
}

/** The caller's side of a stream. */
export interface Duplex {
  /** While this is true, the target gets no more flow-control window for the response. */
  readonly isPaused: boolean;
  /** Called once the request headers have been written. */
  onOpen(body: OpenBody): void;
  /** Called when the previous piece has been handed to the connection, so the next piece may be written. */
  onDrain(): void;
  /** Receives a piece of a 200 response's body. `bytes` is reused afterwards. Returning an error ends the stream. */
  onBody(exchange: Exchange, bytes: Buffer, from: number, to: number): ErrorDetail | null;
}

const NOTHING = new Uint8Array(0);

/** A streamed request body. It buffers one piece at a time, so a slow target applies backpressure to the writer. */
export class OpenBody {
  /** The number of bytes that have been written so far. */
  length = 0;
  isEnded = false;
  isEndSent = false;
  /** The connection sets this callback, which is called whenever there is new data to send. */
  wake: () => void = () => {};
  /** The connection sets this callback too. The caller calls it when `Duplex.isPaused` has become false. */
  readOn: () => void = () => {};
  #piece: Uint8Array = NOTHING;

  /** Queues the next piece. The caller must wait for `onDrain` between pieces. */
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
