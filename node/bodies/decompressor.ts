// Decompresses whole bodies with one zlib stream for each coding.
//
// `gunzipSync` and its like make a stream for every call. Only a full garbage collection frees such a stream and its
// output buffers, and those collections cost more than the decompression. Node has no public way to use a stream again
// synchronously, so this file calls the stream's native object as `gunzipSync` does. A call with the wrong arguments
// would abort the process, so any other major version of Node than the tested one gets the public functions.

import zlib, { constants, type Gunzip } from "node:zlib";
import { MAX_KEPT_BODY_BYTES } from "../budget/limits.ts";

const IS_TESTED_NODE = process.versions.node.startsWith("26.");

/** The size of the buffer that the streams write to. A larger body is copied once more. */
const OUTPUT_BYTES = 256 * 1024;

/** Each buffer is followed by where to start in it and how many of its bytes to use. */
type Write = (flush: number, input: Buffer, at: number, size: number, output: Buffer, to: number, room: number) => void;

type Once = (body: Buffer, options: { maxOutputLength: number }) => Buffer;

/**
 * Throws if the body is corrupt, is cut off or expands beyond `MAX_KEPT_BODY_BYTES`. With `mayLend`, the result may be
 * valid only until the next call of any decompressor.
 */
export type Decompress = (body: Buffer, mayLend?: boolean) => Buffer;

let output: Buffer | undefined;

function decompressor(create: () => Gunzip, finish: number, once: Once): Decompress {
  if (!IS_TESTED_NODE) return (body) => once(body, { maxOutputLength: MAX_KEPT_BODY_BYTES });
  let spare: Gunzip | null = null;
  return (body, mayLend = false) => {
    // A stream that has failed is not used again. Its error is thrown below, and so needs no listener.
    const stream = spare ?? create().on("error", () => {});
    spare = null;
    const handle = Reflect.get(stream, "_handle") as { writeSync: Write; reset(): void };
    const unused = Reflect.get(stream, "_writeState") as [outputBytes: number, inputBytes: number];
    const parts: Buffer[] = [];
    output ??= Buffer.allocUnsafeSlow(OUTPUT_BYTES);
    let sizeBytes = 0;
    let left = body.length;
    do {
      handle.writeSync(finish, body, body.length - left, left, output, 0, OUTPUT_BYTES);
      if (stream.errored !== null) throw stream.errored;
      left = unused[1];
      sizeBytes += OUTPUT_BYTES - unused[0];
      if (sizeBytes > MAX_KEPT_BODY_BYTES) {
        stream.close();
        throw new RangeError(`it expands to more than ${MAX_KEPT_BODY_BYTES / 2 ** 20} MiB`);
      }
      const part = output.subarray(0, OUTPUT_BYTES - unused[0]);
      parts.push(mayLend && unused[0] > 0 ? part : copyOf(part));
    } while (unused[0] === 0);
    handle.reset();
    spare = stream;
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  };
}

/** Returns true if the next call of a decompressor would overwrite the bytes. */
export function isLent({ buffer }: Buffer): boolean {
  return buffer === output?.buffer;
}

/** `Buffer.from` would copy twice. */
export function copyOf(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafe(bytes.length);
  bytes.copy(copy);
  return copy;
}

export const gunzipped = decompressor(zlib.createGunzip, constants.Z_FINISH, zlib.gunzipSync);
export const inflated = decompressor(zlib.createInflate, constants.Z_FINISH, zlib.inflateSync);
export const unbrotlied = decompressor(
  zlib.createBrotliDecompress,
  constants.BROTLI_OPERATION_FINISH,
  zlib.brotliDecompressSync,
);
