// Decodes the response header blocks of one connection and caches the last one. Targets often repeat a block, and the
// same bytes with the same HPACK table decode to the same fields.

import { MAX_HEADER_BYTES } from "../limits.ts";
import { areRegular, type ResponseHeaders, parseResponseHeaders } from "./headers.ts";
import { HpackDecoder } from "./hpack.ts";
import { MAX_CACHED_BLOCK_BYTES } from "./limits.ts";

/**
 * A decoded header block. `headers` is null if the fields are not valid response headers, as is the case for trailers.
 */
export interface FieldList {
  readonly headers: ResponseHeaders | null;
  readonly fields: readonly string[];
  /** True if fields were dropped because the list exceeded the size limit. */
  readonly isTooLong: boolean;
  /** True if the block ends its stream, and its fields are valid as trailers. */
  readonly areTrailers: boolean;
}

/** This `version` marks a cached header block as always valid, because it does not use HPACK's dynamic table. */
const ANY = -1;
/** A target that sends a request id never repeats a block. After this many misses in a row, the cache is rarely tried. */
const MAX_MISSES = 6;
const MISSES_PER_TRY = 128;

interface Known {
  readonly list: FieldList;
  readonly bytes: Buffer;
  readonly length: number;
  readonly version: number;
  readonly added: readonly string[];
}

export class HeadersReader {
  readonly #decoder = new HpackDecoder(MAX_HEADER_BYTES);
  /** Caches the last header block that left its stream open, and the last that ended it. gRPC alternates the two. */
  readonly #known: [opening: Known | null, ending: Known | null] = [null, null];
  #misses = 0;

  /** Decodes a header block. Returns null on an HPACK error, after which the connection cannot be used. */
  read(bytes: Buffer, from: number, to: number, isEnd = false): FieldList | null {
    const place = isEnd ? 1 : 0;
    const known = this.#known[place];
    const usesCache = this.#misses++ % MISSES_PER_TRY < MAX_MISSES;
    if (usesCache && known !== null && this.#isSame(known, bytes, from, to)) {
      this.#misses = 0;
      this.#decoder.repeat(known.added);
      return known.list;
    }
    const { version } = this.#decoder;
    const fields = this.#decoder.decode(bytes, from, to);
    if (fields === null) return null;
    const { isPure, isTooLong, added, version: after } = this.#decoder;
    const headers = parseResponseHeaders(fields);
    const list: FieldList = {
      headers,
      fields,
      isTooLong,
      areTrailers: isEnd && headers === null && areRegular(fields),
    };
    const length = to - from;
    if (usesCache && (isPure || version === after) && length <= MAX_CACHED_BLOCK_BYTES) {
      const kept = known !== null && known.bytes.length >= length ? known.bytes : Buffer.allocUnsafeSlow(length);
      bytes.copy(kept, 0, from, to);
      this.#known[place] = { list, bytes: kept, length, version: isPure ? ANY : after, added };
    }
    return list;
  }

  #isSame({ bytes: known, length, version }: Known, bytes: Buffer, from: number, to: number): boolean {
    if (length !== to - from || (version !== ANY && version !== this.#decoder.version)) return false;
    for (let i = 0; i < length; i++) if (bytes[from + i] !== known[i]) return false;
    return true;
  }
}
