// Reads a user-supplied file, pipe or device with a size limit.

import { closeSync, openSync, readSync } from "node:fs";

const STDIN = 0;
/** A read is retried at this interval if another process has made the shared stdin non-blocking. */
const RETRY_MS = 10;

/**
 * Reads a file, or stdin for `-`. Returns null as soon as the input exceeds `maxBytes`. Throws file system errors
 * unchanged.
 */
export function readBounded(file: string, maxBytes: number): string | null {
  const buffer = Buffer.allocUnsafe(maxBytes + 1);
  const descriptor = file === "-" ? STDIN : openSync(file, "r");
  try {
    let sizeBytes = 0;
    for (;;) {
      const read = readOnce(descriptor, buffer, sizeBytes);
      sizeBytes += read;
      if (sizeBytes > maxBytes) return null;
      if (read === 0) return buffer.toString("utf8", 0, sizeBytes);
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
