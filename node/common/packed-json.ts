// Compresses the result of a script's `setup()` if it is too long for the run record that agents send each other.

import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";

/**
 * The size limit for the result of a script's setup. Each VU parses its own copy of the result, so a larger limit would
 * mostly let scripts run out of memory.
 */
export const MAX_UNPACKED_BYTES = 64 * 1024 * 1024;

/** The prefix of compressed text. No JSON text begins with it, so the two cannot be confused. */
const MARK = "brotli:";

/** Compress at quality 5, because Brotli's default quality takes a hundred times as long. */
const PARAMS = { [constants.BROTLI_PARAM_QUALITY]: 5, [constants.BROTLI_PARAM_LGWIN]: 24 };

export function packed(json: string): string {
  return MARK + brotliCompressSync(json, { params: PARAMS }).toString("base64");
}

/** Returns the JSON text, whether it was packed or not. */
export function unpacked<T extends string | null>(text: T): T {
  if (text === null || !text.startsWith(MARK)) return text;
  const bytes = Buffer.from(text.slice(MARK.length), "base64");
  return brotliDecompressSync(bytes, { maxOutputLength: MAX_UNPACKED_BYTES }).toString() as T;
}
