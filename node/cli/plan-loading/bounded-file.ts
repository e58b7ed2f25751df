// Text from a file that a user names, whatever it is.

import { closeSync, openSync, readSync } from "node:fs";

const STDIN = 0;
/** Between two looks at a stdin that does not wait by itself: whoever shares it has made it so. */
const LOOK_MS = 10;

/** `-` is stdin. No more than the limit is ever read, from a pipe neither: null if there is more. @throws what the system says */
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
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOOK_MS);
    }
  }
}
