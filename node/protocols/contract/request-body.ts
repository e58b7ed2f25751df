// Measures and writes the body of a request. Bytes are never copied, because a body may be a large file that all load
// threads share.

import type { Writable } from "node:stream";

/** Text is sent as UTF-8. The pieces of a list are sent one after the other, as one body. */
export type Body = string | Uint8Array | readonly Uint8Array[];

/**
 * Large bodies are written in slices of this size, one at a time. TLS encrypts a whole slice at once, so larger slices
 * take more memory for each request. Smaller slices take more system calls.
 */
export const SLICE_BYTES = 256 * 1024;

export function sizeOf(body: Body | null): number {
  if (body === null) return 0;
  if (typeof body === "string") return Buffer.byteLength(body);
  return body instanceof Uint8Array ? body.length : body.reduce((sum, piece) => sum + piece.length, 0);
}

export function piecesOf(body: Body | null): readonly Uint8Array[] {
  if (typeof body === "object" && body !== null) return body instanceof Uint8Array ? [body] : body;
  return [Buffer.from(body ?? "")];
}

/** Returns a copy of the first bytes of a body, for code that shows or searches it. */
export function startOf(body: Body | null, maxBytes = Number.POSITIVE_INFINITY): Buffer {
  return Buffer.concat(piecesOf(body), Math.min(maxBytes, sizeOf(body)));
}

export function* slicesOf(pieces: readonly Uint8Array[]): Generator<Buffer, void> {
  for (const { buffer, byteOffset, length } of pieces) {
    for (let at = 0; at < length; at += SLICE_BYTES)
      yield Buffer.from(buffer, byteOffset + at, Math.min(SLICE_BYTES, length - at));
  }
}

/**
 * Writes the pieces, and calls `done` when the operating system has accepted them or a write has failed. If the pieces
 * exceed `SLICE_BYTES` in total, the caller must not write to the socket until then.
 */
export function writePieces(
  socket: Writable,
  pieces: readonly Uint8Array[],
  done: ((error?: Error | null) => void) | undefined,
): void {
  const slices = slicesOf(pieces);
  let next = slices.next().value;
  const writeMore = (error?: Error | null): void => {
    if (next === undefined || (error !== undefined && error !== null)) return done?.(error);
    socket.cork();
    for (let sizeBytes = 0; next !== undefined && sizeBytes < SLICE_BYTES;) {
      const slice: Buffer = next;
      next = slices.next().value;
      sizeBytes += slice.length;
      socket.write(slice, next === undefined ? done : sizeBytes >= SLICE_BYTES ? writeMore : undefined);
    }
    socket.uncork();
  };
  if (next === undefined) socket.write("", done);
  else writeMore();
}

/** Gives a list of byte arrays the `length` and `subarray` of a Buffer, which is all that sending frames needs. */
export class Pieces {
  readonly length: number;
  readonly #pieces: readonly Uint8Array[];

  constructor(pieces: readonly Uint8Array[]) {
    this.#pieces = pieces;
    this.length = sizeOf(pieces);
  }

  /** Returns the bytes from `from` up to `to`, or fewer if the piece that contains `from` ends before `to`. */
  subarray(from: number, to: number): Uint8Array {
    let at = 0;
    for (const piece of this.#pieces) {
      if (from < at + piece.length) return piece.subarray(from - at, to - at);
      at += piece.length;
    }
    return new Uint8Array(0);
  }
}
