// Computes MD4 (RFC 1320), which k6 offers and Node's OpenSSL has turned off.

import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
/** The package's types describe its ES module, but `require` returns the `md4` function directly. */
let library: typeof import("js-md4").md4 | undefined;

const BLOCK_BYTES = 64;

export function md4(message: Buffer): Buffer {
  library ??= require("js-md4") as NonNullable<typeof library>;
  return Buffer.from(library.arrayBuffer(message));
}

/** Computes the HMAC of RFC 2104 over MD4. */
export function hmacMd4(key: Buffer, message: Buffer): Buffer {
  const block = Buffer.alloc(BLOCK_BYTES);
  (key.length > BLOCK_BYTES ? md4(key) : key).copy(block);
  const keyed = (pad: number, data: Buffer) => md4(Buffer.concat([block.map((byte) => byte ^ pad), data]));
  return keyed(0x5c, keyed(0x36, message));
}
