// Compresses and decompresses each WebSocket message independently (RFC 7692). The `ws` library's own implementation
// would keep two zlib streams for each connection, and pass every message through Node's thread pool.

import { constants, deflateRawSync, inflateRawSync } from "node:zlib";
import { MAX_MESSAGE_BYTES } from "./limits.ts";

const SYNC_FLUSH = { finishFlush: constants.Z_SYNC_FLUSH };
/** A compressed message leaves out these bytes, which end every flushed block (RFC 7692, 7.2.1). */
const BLOCK_END = Buffer.of(0, 0, 0xff, 0xff);

export function deflated(payload: string | Uint8Array): Buffer {
  return deflateRawSync(payload, { ...SYNC_FLUSH, level: constants.Z_BEST_SPEED }).subarray(0, -BLOCK_END.length);
}

/** Replaces the permessage-deflate extension of the `ws` library. `ws` needs `done` to be called in a later tick. */
export class Inflater {
  readonly #fragments: Buffer[] = [];

  decompress(fragment: Buffer, isLast: boolean, done: (error: unknown, bytes?: Buffer) => void): void {
    this.#fragments.push(fragment);
    if (!isLast) return process.nextTick(done, null, Buffer.alloc(0));
    try {
      const compressed = Buffer.concat([...this.#fragments.splice(0), BLOCK_END]);
      process.nextTick(done, null, inflateRawSync(compressed, { ...SYNC_FLUSH, maxOutputLength: MAX_MESSAGE_BYTES }));
    } catch (error) {
      process.nextTick(done, error);
    }
  }
}
