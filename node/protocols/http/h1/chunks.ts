// Decodes the chunked transfer coding (RFC 9112, 7.1). The input may be split at any byte.

import { CR, HEX, IS_CHUNK_EXTENSION, LF, SEMICOLON, SPACE, TAB, VALUE } from "../grammar.ts";
import type { ParseError } from "./head.ts";
import { MAX_CHUNK_EXTENSION_BYTES } from "./limits.ts";

const SIZE = 0;
const EXTENSION = 1;
const SIZE_LF = 2;
const DATA = 3;
const DATA_CR = 4;
const DATA_LF = 5;
const LAST = 6;

/** A chunk size has at most this many hexadecimal digits, since any more could only be leading zeros. */
const MAX_SIZE_DIGITS = 16;

export class ChunkParser {
  parseError: ParseError | null = null;
  #state = SIZE;
  #digits = 0;
  #size = 0;
  #extension = "";

  /** True once the final, empty chunk has been read. The trailer section follows it. */
  get isLast(): boolean {
    return this.#state === LAST;
  }

  begin(): void {
    this.parseError = null;
    this.#next();
  }

  /**
   * Parses chunks and passes each piece of the body to `onData`. Returns the offset at which parsing stopped: the end
   * of the last chunk, the position of an error, or `to`.
   */
  parse(bytes: Buffer, from: number, to: number, onData: (bytes: Buffer, from: number, to: number) => boolean): number {
    let at = from;
    while (at < to && this.parseError === null && this.#state !== LAST) {
      if (this.#state === DATA) {
        const end = Math.min(to, at + this.#size);
        this.#size -= end - at;
        if (this.#size === 0) this.#state = DATA_CR;
        if (!onData(bytes, at, end)) return end;
        at = end;
      } else {
        at = this.#frame(bytes, at, to);
      }
    }
    return at;
  }

  #next(): void {
    this.#state = SIZE;
    this.#digits = 0;
    this.#size = 0;
    this.#extension = "";
  }

  #frame(bytes: Buffer, at: number, to: number): number {
    const byte = bytes[at]!;
    switch (this.#state) {
      case SIZE:
        return this.#digit(byte, at);
      case EXTENSION:
        return this.#extend(bytes, at, to);
      case SIZE_LF:
        if (byte !== LF) return this.#fail("chunk size", at);
        this.#state = this.#size === 0 ? LAST : DATA;
        return at + 1;
      case DATA_CR:
        if (byte !== CR) return this.#fail("chunk end", at);
        this.#state = DATA_LF;
        return at + 1;
      default:
        if (byte !== LF) return this.#fail("chunk end", at);
        this.#next();
        return at + 1;
    }
  }

  #digit(byte: number, at: number): number {
    const value = HEX[byte]!;
    if (value < 16) {
      this.#size = this.#size * 16 + value;
      if (++this.#digits > MAX_SIZE_DIGITS || this.#size > Number.MAX_SAFE_INTEGER) return this.#fail("chunk size", at);
      return at + 1;
    }
    if (this.#digits === 0) return this.#fail("chunk size", at);
    if (byte === CR) {
      this.#state = SIZE_LF;
      return at + 1;
    }
    // Some servers pad the size with whitespace, which is read like the start of an extension.
    if (byte !== SEMICOLON && byte !== SPACE && byte !== TAB) return this.#fail("chunk size", at);
    this.#state = EXTENSION;
    return at;
  }

  #extend(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to && VALUE[bytes[at]!] === 1) at++;
    this.#extension += bytes.toString("latin1", from, at);
    if (this.#extension.length > MAX_CHUNK_EXTENSION_BYTES) return this.#fail("chunk extension", at);
    if (at === to) return at;
    if (bytes[at] !== CR || !IS_CHUNK_EXTENSION.test(this.#extension)) return this.#fail("chunk extension", at);
    this.#state = SIZE_LF;
    return at + 1;
  }

  #fail(parseError: ParseError, at: number): number {
    this.parseError = parseError;
    return at;
  }
}
