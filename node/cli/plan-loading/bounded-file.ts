// Reads a user-supplied file, pipe or device with a size limit.

import { closeSync, openSync, readSync } from "node:fs";
import { decodeText, type IsOnlyInComments } from "../../common/text-encoding.ts";

const STDIN = 0;
/** A read is retried at this interval if another process has made the shared stdin non-blocking. */
const RETRY_MS = 10;

/**
 * Reads and decodes a file, or stdin for `-`. Returns null as soon as the input exceeds `maxBytes`. Throws the errors
 * of the file system and of `decodeText` unchanged.
 */
export function readBounded(file: string, maxBytes: number, isOnlyInComments?: IsOnlyInComments): string | null {
  const buffer = Buffer.allocUnsafe(maxBytes + 1);
  const descriptor = file === "-" ? STDIN : openSync(file, "r");
  try {
    let sizeBytes = 0;
    for (;;) {
      const read = readOnce(descriptor, buffer, sizeBytes);
      sizeBytes += read;
      if (sizeBytes > maxBytes) return null;
      if (read === 0) return decodeText(buffer.subarray(0, sizeBytes), isOnlyInComments);
    }
  } finally {
    if (descriptor !== STDIN) closeSync(descriptor);
  }
}

function readOnce(descriptor: number, buffer: Buffer, at: number): number {
  for (;;) {
    try {
      return readSync(descriptor, buffer, at, buffer.length - at, null);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
}
