// Caches the last response head (status line and headers) that was parsed. Targets often send heads that differ
// only in their `content-length`, and comparing bytes is cheaper than parsing them.

import { isDigit } from "../grammar.ts";
import { SharedHead } from "./head-text.ts";

/** The parts of a response head that determine message framing and connection reuse, and whether it sets cookies. */
export interface HeadFacts {
  status: number;
  /** The minor HTTP version: 0 for HTTP/1.0 and 1 for HTTP/1.1. */
  minor: number;
  /** The value of `content-length`, or -1 if the header is absent. */
  contentLength: number;
  isChunked: boolean;
  /** `closes` and `persists` are true if the `connection` header contains "close" and "keep-alive", respectively. */
  closes: boolean;
  persists: boolean;
  /** The value of `keep-alive: timeout=…`, or -1 if there is none. */
  keepAliveSeconds: number;
  setsCookies: boolean;
}

/** A response head longer than this is not cached. */
const MAX_CACHED_BYTES = 1024;
/** After this many cache misses in a row, only one in every `MAX_MISSES` responses is looked up. */
const MAX_MISSES = 32;
/** A double holds this many digits exactly. A head whose `content-length` has more digits is a cache miss. */
const MAX_LENGTH_DIGITS = 15;

function copyFacts(from: HeadFacts, to: HeadFacts): void {
  to.status = from.status;
  to.minor = from.minor;
  to.contentLength = from.contentLength;
  to.isChunked = from.isChunked;
  to.closes = from.closes;
  to.persists = from.persists;
  to.keepAliveSeconds = from.keepAliveSeconds;
  to.setsCookies = from.setsCookies;
}

/** One cache serves all connections to an origin. */
export class HeadCache implements HeadFacts {
  status = 0;
  minor = 1;
  contentLength = -1;
  isChunked = false;
  closes = false;
  persists = false;
  keepAliveSeconds = -1;
  setsCookies = false;
  /** Flips between 0 and 1 on every cache hit, so a caller can detect a hit by comparing it before and after. */
  hitParity = 0;
  readonly #bytes = Buffer.alloc(MAX_CACHED_BYTES);
  /** A `DataView` allows comparing eight bytes at a time. */
  readonly #view = viewOf(this.#bytes);
  #length = 0;
  /** Where the `content-length` digits start and end in the cached head. Both are `#length` if no digits may vary. */
  #digitsFrom = 0;
  #digitsTo = 0;
  /** The most recent read buffer, kept with its view so that the view is not created for every response. */
  #source: Buffer = this.#bytes;
  #sourceView = this.#view;
  #misses = 0;
  #sharedHead: SharedHead | null = null;
  /**
   * `#isIdentical` is true if the last cache hit matched byte for byte. Otherwise `#hitLength` holds the
   * `content-length` of that hit, or -1 if the value had a leading zero.
   */
  #isIdentical = false;
  #hitLength = -1;

  get sharedHead(): SharedHead {
    return (this.#sharedHead ??= new SharedHead(
      this.#bytes.toString("latin1", 0, this.#length),
      this.#digitsFrom,
      this.#digitsTo,
    ));
  }

  /** The text of the last head that hit the cache. Null if its `content-length` differed and began with a zero. */
  get text(): string | null {
    if (this.#isIdentical) return this.sharedHead.text;
    return this.#hitLength < 0 ? null : this.sharedHead.textWith(this.#hitLength);
  }

  /**
   * If the input starts with the cached head, this fills `facts` and returns the head's length. Otherwise it returns 0.
   */
  lookUp(bytes: Buffer, from: number, to: number, facts: HeadFacts): number {
    if (this.#length === 0 || !this.#isWorthwhile()) return 0;
    if (bytes !== this.#source) this.#sourceView = viewOf((this.#source = bytes));
    if (!this.#matches(from, to, 0, this.#digitsFrom)) return 0;
    const digitsAt = from + this.#digitsFrom;
    let at = digitsAt;
    let { contentLength } = this;
    if (this.#digitsFrom < this.#digitsTo) {
      const end = Math.min(to, at + MAX_LENGTH_DIGITS);
      for (contentLength = 0; at < end && isDigit(bytes[at]!); at++)
        contentLength = 10 * contentLength + bytes[at]! - 0x30;
      if (at === digitsAt || !this.#matches(at, to, this.#digitsTo, this.#length)) return 0;
    }
    this.#misses = 0;
    this.hitParity ^= 1;
    this.#isIdentical = contentLength === this.contentLength && at - from === this.#digitsTo;
    this.#hitLength = this.#isIdentical || bytes[digitsAt] === 0x30 ? -1 : contentLength;
    copyFacts(this, facts);
    facts.contentLength = contentLength;
    return at - from + this.#length - this.#digitsTo;
  }

  /**
   * Records a cache miss and stores the head that was just parsed. `digitsAt` is the offset of the `content-length`
   * value, or -1 if that header is absent or repeated.
   */
  store(bytes: Buffer, from: number, to: number, facts: HeadFacts, digitsAt: number): void {
    this.#misses++;
    if (to - from > MAX_CACHED_BYTES || !this.#isWorthwhile()) return;
    this.#length = bytes.copy(this.#bytes, 0, from, to);
    this.#digitsFrom = this.#digitsTo = digitsAt < 0 ? this.#length : digitsAt - from;
    while (this.#digitsTo < this.#length && isDigit(this.#bytes[this.#digitsTo]!)) this.#digitsTo++;
    this.#sharedHead = null;
    copyFacts(facts, this);
  }

  /** Returns true if the input at offset `at` equals the cached head's bytes from `partFrom` to `partTo`. */
  #matches(at: number, to: number, partFrom: number, partTo: number): boolean {
    if (to - at < partTo - partFrom) return false;
    const source = this.#sourceView;
    const view = this.#view;
    const shift = at - partFrom;
    let i = partFrom;
    // Compare eight bytes at a time as doubles. Different bytes give equal doubles only for +0 and -0, and a head has
    // no zero bytes. Equal bytes give unequal doubles only for NaN, which just causes a cache miss.
    for (; i + 8 <= partTo; i += 8) if (source.getFloat64(i + shift, true) !== view.getFloat64(i, true)) return false;
    for (; i < partTo; i++) if (source.getUint8(i + shift) !== view.getUint8(i)) return false;
    return true;
  }

  #isWorthwhile(): boolean {
    return this.#misses < MAX_MISSES || this.#misses % MAX_MISSES === 0;
  }
}

function viewOf({ buffer, byteOffset, length }: Buffer): DataView {
  return new DataView(buffer, byteOffset, length);
}
