// Hands what a socket has received to its HTTP/2 session one frame at a time.
//
// A session that reads its own socket lets promises settle after each frame. One that is given bytes from JavaScript handles
// all of them first, so a stream could end before a client that awaits its headers has begun to read it.

import { endTurn } from "./open-responses.ts";

/** A frame's header begins with the length of its payload in three bytes (RFC 9113, 4.1). */
const HEADER_BYTES = 9;
const LENGTH_BYTES = 3;

/** Cuts a stream of bytes after each frame. It keeps none of them, so a piece may be a part of a frame. */
export class FrameCutter {
  #headerBytes = 0;
  #payloadBytes = 0;

  *piecesOf(chunk: Buffer): Generator<Buffer> {
    for (let at = 0; at < chunk.length;) {
      const start = at;
      for (; this.#headerBytes < HEADER_BYTES && at < chunk.length; at++)
        if (this.#headerBytes++ < LENGTH_BYTES) this.#payloadBytes = 256 * this.#payloadBytes + chunk[at]!;
      const takenBytes = Math.min(this.#payloadBytes, chunk.length - at);
      at += takenBytes;
      this.#payloadBytes -= takenBytes;
      if (this.#headerBytes === HEADER_BYTES && this.#payloadBytes === 0) this.#headerBytes = 0;
      yield chunk.subarray(start, at);
    }
  }
}

/** The handle through which a session reads a stream of JavaScript. */
export interface StreamHandle {
  readBuffer(bytes: Buffer): void;
  emitEOF(): void;
}

/** Returns a function that delivers all waiting frames at once, which must precede an error of the socket. */
export function deliverByFrame(handle: StreamHandle, isOpen: () => boolean): () => void {
  const { readBuffer, emitEOF } = handle;
  const cutter = new FrameCutter();
  /** Null stands for the end of the stream. */
  const waiting: (Buffer | null)[] = [];
  const deliver = (): void => {
    const piece = waiting.shift();
    if (piece === undefined || !isOpen()) return;
    if (piece === null) emitEOF.call(handle);
    else readBuffer.call(handle, piece);
  };
  // Node runs promise callbacks between two immediates, and all of these in one turn of its event loop.
  const enqueue = (pieces: Iterable<Buffer | null>): void => {
    for (const piece of pieces) {
      waiting.push(piece);
      setImmediate(deliver);
    }
    setImmediate(endTurn);
  };
  handle.readBuffer = (chunk) => enqueue(cutter.piecesOf(chunk));
  handle.emitEOF = () => enqueue([null]);
  return () => {
    while (waiting.length > 0) deliver();
  };
}
