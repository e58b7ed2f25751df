// Compresses bodies in Snappy's block format, which remote write requires.

import snappy from "snappyjs";

export function compress(bytes: Uint8Array): Uint8Array {
  // Pass a plain Uint8Array, because for a Buffer snappy would allocate the result from Node's shared pool.
  return snappy.compress(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
}

export function uncompress(bytes: Uint8Array): Uint8Array {
  return snappy.uncompress(bytes);
}
