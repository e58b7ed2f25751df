// Holds a body that a script may read at any later time as a string with one character for each byte.
//
// Such a body cannot stay in a spare buffer, and a buffer of its own is costly: the system maps its pages anew, and V8
// answers the growing memory outside its heap with full collections. For a list of 41 kB that costs several times as much
// as scanning it. A string is allocated in the young generation, and is usually garbage by the next collection there.

import { isAscii } from "node:buffer";
import { utf8Of } from "./known-bodies.ts";

/** Smaller buffers come cheaply from Node's pool. */
const MIN_COMPACT_BYTES = 4096;
/** Node puts a longer string outside the heap too. */
const MAX_COMPACT_BYTES = 1_000_000;

export type CompactBody = Buffer | string;

let scratch: Buffer | undefined;

/** Returns the bytes as a string, or null if they are better kept in a buffer. */
export function compacted(bytes: Buffer): string | null {
  return bytes.length >= MIN_COMPACT_BYTES && bytes.length <= MAX_COMPACT_BYTES ? bytes.toString("latin1") : null;
}

/** Returns the bytes of a body. They are valid only until the next call. */
export function lentBytesOf(body: CompactBody): Buffer {
  if (typeof body !== "string") return body;
  scratch ??= Buffer.allocUnsafeSlow(MAX_COMPACT_BYTES);
  return scratch.subarray(0, scratch.write(body, "latin1"));
}

/** Returns a body as UTF-8 text. A byte order mark stays part of it. */
export function textOfBody(body: CompactBody): string {
  const bytes = lentBytesOf(body);
  return typeof body === "string" && isAscii(bytes) ? body : utf8Of(bytes);
}
