// Parses a response's head (status line and headers) or its trailers, from input that may be split at any byte. The
// framing and connection headers are interpreted, and all others are only validated.
//
// Like curl, the parser tolerates flaws in a head that cannot change where the response ends: bare LF line ends, folded
// lines, invalid characters in names and values, and a repeated length. Trailers are parsed strictly.

import { COLON, COMMA, CR, isDigit, LF, listOf, SPACE, TAB, TOKEN, trimmed, VALUE } from "../grammar.ts";
import { keepAliveSecondsOf } from "../idle-timeout.ts";
import { MAX_HEADER_BYTES } from "../limits.ts";
import type { HeadFacts, HeadCache } from "./head-cache.ts";

/** The ways in which a response can be malformed. Each is reported as an error of kind "protocol". */
export type ParseError =
  | "status line"
  | "version"
  | "field name"
  | "field value"
  | "line end"
  | "head too long"
  | "content-length"
  | "transfer-encoding"
  | "framing in trailer"
  | "framing twice"
  | "chunk size"
  | "chunk extension"
  | "chunk end"
  | "switching protocols";

const STATUS_LINE = 0;
const REASON = 1;
const LINE_LF = 2;
const FIELD = 3;
const NAME = 4;
const VALUE_START = 5;
const IN_VALUE = 6;
const LENGTH_START = 7;
const LENGTH = 8;
const LENGTH_END = 9;
const END_LF = 10;
const ODD_NAME = 11;
const DONE = 12;

/** These constants identify the headers that determine framing and connection reuse. */
const OTHER = 0;
const CONTENT_LENGTH = 1;
const TRANSFER_ENCODING = 2;
const CONNECTION = 3;
const KEEP_ALIVE = 4;
/** The value of `#field` before the first header has been read. */
const NONE = 5;
/** This header is only noted, and is parsed like any other. */
const SET_COOKIE = 6;

const NAMES: readonly (readonly [Buffer, number])[] = [
  [Buffer.from("content-length"), CONTENT_LENGTH],
  [Buffer.from("transfer-encoding"), TRANSFER_ENCODING],
  [Buffer.from("connection"), CONNECTION],
  [Buffer.from("keep-alive"), KEEP_ALIVE],
  [Buffer.from("set-cookie"), SET_COOKIE],
];
const RESEMBLES_INTERPRETED = /content-length|transfer-encoding|connection|keep-alive/i;
const PERSISTENT = Buffer.from("keep-alive");
const VERSION = Buffer.from("HTTP/1.");
const MAX_LENGTH = Number.MAX_SAFE_INTEGER;

/**
 * Compares bytes with a lower-case name, ignoring case. This is only valid for token bytes, because CR and `-` also
 * differ only in the case bit.
 */
function equalsIgnoringCase(bytes: Buffer, from: number, to: number, lower: Buffer): boolean {
  if (to - from !== lower.length) return false;
  for (let i = 0; i < lower.length; i++) if ((bytes[from + i]! | 0x20) !== lower[i]) return false;
  return true;
}

function fieldOf(bytes: Buffer, from: number, to: number): number {
  const length = to - from;
  // Most header names can be ruled out by their length alone.
  if (length !== 14 && length !== 17 && length !== 10) return OTHER;
  for (const [name, field] of NAMES) if (equalsIgnoringCase(bytes, from, to, name)) return field;
  return OTHER;
}

/** Returns true for a control character that cannot end a line or a string, and so cannot hide a header. */
function isHarmlessControl(byte: number): boolean {
  return byte !== CR && byte !== LF && byte !== 0;
}

export class HeadParser implements HeadFacts {
  status = 0;
  minor = 1;
  contentLength = -1;
  isChunked = false;
  closes = false;
  persists = false;
  keepAliveSeconds = -1;
  setsCookies = false;
  parseError: ParseError | null = null;
  #state = STATUS_LINE;
  #isTrailer = false;
  /** The number of status line bytes read so far. */
  #index = 0;
  #field = OTHER;
  /** The part of the current header name, or of a value that the parser interprets, that came in earlier reads. */
  #partial = "";
  /** The `content-length` value that is being read, or -1 before its first digit. */
  #digits = -1;
  /** The offset of the `content-length` value in the latest input, or -1 if the value is absent or repeated. */
  #digitsAt = -1;
  #sizeBytes = 0;
  readonly #headCache: HeadCache;

  constructor(headCache: HeadCache) {
    this.#headCache = headCache;
  }

  get isDone(): boolean {
    return this.#state === DONE;
  }

  /** Prepares for the next response head. The bytes of an interim (1xx) response still count towards the size limit. */
  begin(isAfterInterim = false): void {
    this.#state = STATUS_LINE;
    this.#isTrailer = false;
    this.#index = 0;
    this.#field = NONE;
    this.status = 0;
    this.contentLength = -1;
    this.isChunked = false;
    this.closes = false;
    this.persists = false;
    this.keepAliveSeconds = -1;
    this.setsCookies = false;
    this.parseError = null;
    this.#partial = "";
    if (!isAfterInterim) this.#sizeBytes = 0;
  }

  /** Prepares for the trailer section that follows the last chunk. */
  beginTrailer(): void {
    this.#state = FIELD;
    this.#isTrailer = true;
    this.#sizeBytes = 0;
  }

  /** Parses input. Returns the offset where it stopped: the end of the head (see `isDone`), an error, or `to`. */
  parse(bytes: Buffer, from: number, to: number): number {
    if (this.#sizeBytes > 0 || this.#isTrailer) return this.#read(bytes, from, to);
    const known = this.#headCache.lookUp(bytes, from, to, this);
    if (known > 0) {
      this.#state = DONE;
      this.#sizeBytes = known;
      return from + known;
    }
    this.#digitsAt = -1;
    const end = this.#read(bytes, from, to);
    if (this.isDone) this.#headCache.store(bytes, from, end, this, this.#digitsAt);
    return end;
  }

  #read(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to && this.#state !== DONE && this.parseError === null) at = this.#step(bytes, at, to);
    this.#sizeBytes += at - from;
    if (this.#sizeBytes > MAX_HEADER_BYTES && this.parseError === null) this.parseError = "head too long";
    return at;
  }

  #step(bytes: Buffer, at: number, to: number): number {
    switch (this.#state) {
      case STATUS_LINE:
        return this.#statusLine(bytes, at, to);
      case REASON:
        return this.#reason(bytes, at, to);
      case FIELD:
        return this.#lineStart(bytes[at]!, at);
      case ODD_NAME:
        return this.#oddName(bytes, at, to);
      case NAME:
        return this.#name(bytes, at, to);
      case VALUE_START:
        return this.#skip(bytes, at, to, IN_VALUE);
      case IN_VALUE:
        return this.#value(bytes, at, to);
      case LENGTH_START:
        return this.#skip(bytes, at, to, LENGTH);
      case LENGTH:
        return this.#length(bytes, at, to);
      case LENGTH_END:
        return this.#lineEnd(bytes, at, to);
      default:
        if (bytes[at] !== LF) return this.#fail("line end", at);
        this.#state = this.#state === END_LF ? DONE : FIELD;
        return at + 1;
    }
  }

  #lineStart(byte: number, at: number): number {
    if (byte === CR || (byte === LF && !this.#isTrailer)) {
      this.#state = byte === CR ? END_LF : DONE;
      return at + 1;
    }
    // A line that starts with whitespace continues the previous header's value (RFC 9112, 5.2). Reject such folded
    // lines in framing and connection headers, and in trailers.
    const isFolded = byte === SPACE || byte === TAB;
    if (isFolded && (this.#field !== OTHER || this.#isTrailer)) return this.#fail("field name", at);
    this.#state = isFolded ? IN_VALUE : NAME;
    return at;
  }

  /** Consumes the CR or bare LF (RFC 9112, 2.2) that ends a line. Fails with `parseError` on any other byte. */
  #endLine(byte: number, at: number, parseError: ParseError): number {
    if (byte !== CR && (byte !== LF || this.#isTrailer)) return this.#fail(parseError, at);
    this.#state = byte === CR ? LINE_LF : FIELD;
    return at + 1;
  }

  /**
   * Parses the status line up to the status code. The space after the code may be missing if there is no reason phrase.
   */
  #statusLine(bytes: Buffer, from: number, to: number): number {
    let at = from;
    let index = this.#index;
    for (; at < to; at++, index++) {
      const byte = bytes[at]!;
      if (index < 7) {
        if (byte !== VERSION[index]) return this.#fail(index < 5 ? "status line" : "version", at);
      } else if (index === 7) {
        if (byte !== 0x30 && byte !== 0x31) return this.#fail("version", at);
        this.minor = byte - 0x30;
      } else if (index === 8) {
        if (byte !== SPACE) return this.#fail("version", at);
      } else if (index < 12) {
        if (index === 9 && byte === SPACE) index--;
        else if (isDigit(byte)) this.status = this.status * 10 + byte - 0x30;
        else return this.#fail("status line", at);
      } else {
        if (this.status < 100) return this.#fail("status line", at);
        if (byte !== SPACE && byte !== TAB) return this.#endLine(byte, at, "status line");
        this.#state = REASON;
        return at + 1;
      }
    }
    this.#index = index;
    return at;
  }

  #reason(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to && VALUE[bytes[at]!] === 1) at++;
    if (at === to) return at;
    return isHarmlessControl(bytes[at]!) ? at + 1 : this.#endLine(bytes[at]!, at, "status line");
  }

  #name(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to && TOKEN[bytes[at]!] === 1) at++;
    if (at === to) {
      this.#partial += bytes.toString("latin1", from, at);
      return at;
    }
    if (bytes[at] !== COLON || (at === from && this.#partial === "")) {
      if (this.#isTrailer) return this.#fail("field name", at);
      this.#state = ODD_NAME;
      return from;
    }
    if (this.#partial === "") {
      this.#field = fieldOf(bytes, from, at);
    } else {
      const name = Buffer.from(this.#partial + bytes.toString("latin1", from, at), "latin1");
      this.#field = fieldOf(name, 0, name.length);
      this.#partial = "";
    }
    return this.#beginValue(at + 1);
  }

  /** Parses a header name with invalid characters. Rejects it if it resembles a framing or connection header. */
  #oddName(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to && VALUE[bytes[at]!] === 1 && bytes[at] !== COLON) at++;
    this.#partial += bytes.toString("latin1", from, at);
    if (at === to) return at;
    if (bytes[at] !== COLON || RESEMBLES_INTERPRETED.test(this.#partial)) return this.#fail("field name", at);
    this.#partial = "";
    this.#field = OTHER;
    return this.#beginValue(at + 1);
  }

  /** Starts a header's value, and rejects a framing header that conflicts with another or appears in a trailer. */
  #beginValue(at: number): number {
    this.#state = VALUE_START;
    if (this.#field === SET_COOKIE) {
      this.setsCookies = true;
      this.#field = OTHER;
    }
    if (this.#field !== CONTENT_LENGTH && this.#field !== TRANSFER_ENCODING) return at;
    if (this.#isTrailer) return this.#fail("framing in trailer", at);
    const isLength = this.#field === CONTENT_LENGTH;
    if (this.isChunked || (this.contentLength >= 0 && !isLength)) return this.#fail("framing twice", at);
    if (isLength) this.#state = LENGTH_START;
    this.#digits = -1;
    return at;
  }

  #skip(bytes: Buffer, from: number, to: number, next: number): number {
    let at = from;
    while (at < to && (bytes[at] === SPACE || bytes[at] === TAB)) at++;
    if (at < to) this.#state = next;
    return at;
  }

  #length(bytes: Buffer, from: number, to: number): number {
    let at = from;
    let length = this.#digits;
    for (; at < to && isDigit(bytes[at]!); at++) {
      length = (length < 0 ? 0 : length * 10) + bytes[at]! - 0x30;
      if (length > MAX_LENGTH) return this.#fail("content-length", at);
    }
    this.#digits = length;
    if (at === to) return at;
    if (length < 0) return this.#fail("content-length", at);
    // A repeated `content-length` is accepted if all its values are equal (RFC 9110, 8.6).
    if (this.contentLength >= 0 && this.contentLength !== length) return this.#fail("framing twice", at);
    this.#digitsAt = this.contentLength < 0 ? from : -1;
    this.contentLength = length;
    this.#state = LENGTH_END;
    return at;
  }

  /** Parses the optional whitespace and the comma or line end after a `content-length` value. */
  #lineEnd(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to && (bytes[at] === SPACE || bytes[at] === TAB)) at++;
    if (at === to) return at;
    if (bytes[at] !== COMMA) return this.#endLine(bytes[at]!, at, "content-length");
    this.#digits = -1;
    this.#state = LENGTH_START;
    return at + 1;
  }

  #value(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to && VALUE[bytes[at]!] === 1) at++;
    if (this.#field !== OTHER && !this.#isTrailer) {
      // This is a fast path for `connection: keep-alive`, which nginx and many other servers send in every response.
      const isUsual =
        this.#field === CONNECTION &&
        this.#partial === "" &&
        at < to &&
        equalsIgnoringCase(bytes, from, at, PERSISTENT);
      if (isUsual) this.persists = true;
      else this.#partial += bytes.toString("latin1", from, at);
    }
    if (at === to) return at;
    if (this.#field === OTHER && !this.#isTrailer && isHarmlessControl(bytes[at]!)) return at + 1;
    const end = this.#endLine(bytes[at]!, at, "field value");
    if (this.parseError !== null) return end;
    if (this.#partial !== "") this.#interpret(this.#partial);
    else if (this.#field === TRANSFER_ENCODING) this.#interpret("");
    this.#partial = "";
    return this.parseError === null ? end : at;
  }

  /** Interprets the complete value of a `transfer-encoding`, `connection` or `keep-alive` header. */
  #interpret(value: string): void {
    if (this.#field === TRANSFER_ENCODING) {
      // The client offers no transfer codings in a TE header, so the target may only use "chunked".
      if (trimmed(value).toLowerCase() === "chunked") this.isChunked = true;
      else this.parseError = "transfer-encoding";
    } else if (this.#field === CONNECTION) {
      for (const option of listOf(value)) {
        if (option === "close") this.closes = true;
        else if (option === "keep-alive") this.persists = true;
      }
    } else {
      const seconds = keepAliveSecondsOf(value);
      if (seconds >= 0) this.keepAliveSeconds = seconds;
    }
  }

  #fail(parseError: ParseError, at: number): number {
    this.parseError = parseError;
    return at;
  }
}
