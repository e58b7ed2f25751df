// Decodes the string literals of HPACK, and remembers the latest ones. nginx and many proxies use no dynamic table, so
// they send the same names and values with every response, and comparing bytes is cheaper than decoding them.

import { decodeHuffman } from "./huffman.ts";

/** The cache has this many entries. With fewer, the literals of one response would evict each other more often. */
const ENTRIES = 1024;
/** Longer literals are not cached. The cache takes this many bytes for each entry. */
const MAX_CACHED_BYTES = 64;

const encoded = new Uint8Array(ENTRIES * MAX_CACHED_BYTES);
/** These views compare four bytes at a time. Nearly all literals come from the same read buffer. */
const encodedView = new DataView(encoded.buffer);
let viewed: Uint8Array = encoded;
let view: DataView = encodedView;
/** Each entry's length in bytes, which is negative for Huffman's code. */
const lengths = new Int8Array(ENTRIES);
const texts = Array.from({ length: ENTRIES }, () => "");

/** Returns null if Huffman's code is invalid. */
export function literalOf(bytes: Buffer, from: number, to: number, isHuffman: boolean): string | null {
  const length = to - from;
  if (length === 0) return "";
  const hash = bytes[from]! | (bytes[from + (length >> 1)]! << 8) | (bytes[to - 1]! << 16) | (length << 24);
  const entry = (Math.imul(hash, 0x9e3779b1) >>> 16) % ENTRIES;
  const start = entry * MAX_CACHED_BYTES;
  const signed = isHuffman ? -length : length;
  if (lengths[entry] === signed) {
    if (bytes !== viewed) view = new DataView((viewed = bytes).buffer, bytes.byteOffset, bytes.length);
    let i = 0;
    while (i + 4 <= length && encodedView.getInt32(start + i, true) === view.getInt32(from + i, true)) i += 4;
    while (i < length && encoded[start + i] === bytes[from + i]) i++;
    if (i === length) return texts[entry]!;
  }
  const text = isHuffman ? decodeHuffman(bytes, from, to) : bytes.toString("latin1", from, to);
  if (text === null || length > MAX_CACHED_BYTES) return text;
  for (let i = 0; i < length; i++) encoded[start + i] = bytes[from + i]!;
  lengths[entry] = signed;
  return (texts[entry] = text);
}
