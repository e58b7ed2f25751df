// Generates the payloads of steps that give only a size.

import { randomBytes } from "node:crypto";

const fillers = new Map<number, Buffer>();
/** How many payload sizes are cached. One plan has few, but an agent may run many plans. */
const MAX_SIZES = 16;

/**
 * Returns random letters and digits that end in a line feed, so that a target which reads lines counts one for each
 * message. All callers get the same buffer, and must not change it.
 */
export function fillerOf(sizeBytes: number): Buffer {
  let filler = fillers.get(sizeBytes);
  if (filler === undefined) {
    filler = Buffer.alloc(sizeBytes, "\n");
    filler.write(randomBytes(sizeBytes).toString("base64").replace(/\W/g, "0"), 0, sizeBytes - 1, "latin1");
    if (fillers.size >= MAX_SIZES) fillers.delete(fillers.keys().next().value!);
    fillers.set(sizeBytes, filler);
  }
  return filler;
}
