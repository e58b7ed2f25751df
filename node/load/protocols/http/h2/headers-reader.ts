// Decodes the response header blocks of one connection and caches the last one. Targets often repeat a block, and the
// same bytes with the same HPACK table decode to the same fields.

import { MAX_HEADER_BYTES } from "../limits.ts";
import { type ResponseHeaders, parseResponseHeaders } from "./headers.ts";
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
}

/** This table version marks a cached block that does not depend on the dynamic table. */
const ANY = -1;

export class HeadersReader {
  readonly #decoder = new HpackDecoder(MAX_HEADER_BYTES);
  #known: FieldList | null = null;
  #knownBytes: Buffer | null = null;
  #knownLength = 0;
  #knownVersion = ANY;
  #knownAdded: readonly string[] = [];

  /** Decodes a header block. Returns null on an HPACK error, after which the connection cannot be used. */
  read(bytes: Buffer, from: number, to: number): FieldList | null {
    if (this.#isKnown(bytes, from, to)) {
      this.#decoder.repeat(this.#knownAdded);
      return this.#known;
    }
    const { version } = this.#decoder;
    const fields = this.#decoder.decode(bytes, from, to);
    if (fields === null) return null;
    const list: FieldList = { headers: parseResponseHeaders(fields), fields, isTooLong: this.#decoder.isTooLong };
    const { isPure, version: after } = this.#decoder;
    if ((isPure || version === after) && to - from <= MAX_CACHED_BLOCK_BYTES) this.#keep(list, bytes, from, to);
    return list;
  }

  #isKnown(bytes: Buffer, from: number, to: number): boolean {
    const length = to - from;
    const known = this.#knownBytes;
    if (known === null || this.#knownLength !== length) return false;
    if (this.#knownVersion !== ANY && this.#knownVersion !== this.#decoder.version) return false;
    for (let i = 0; i < length; i++) if (bytes[from + i] !== known[i]) return false;
    return true;
  }

  #keep(list: FieldList, bytes: Buffer, from: number, to: number): void {
    if (this.#knownBytes === null || this.#knownBytes.length < to - from)
      this.#knownBytes = Buffer.allocUnsafeSlow(to - from);
    bytes.copy(this.#knownBytes, 0, from, to);
    this.#knownLength = to - from;
    this.#knownVersion = this.#decoder.isPure ? ANY : this.#decoder.version;
    this.#knownAdded = this.#decoder.added;
    this.#known = list;
  }
}
