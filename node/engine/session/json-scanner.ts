// Finds a value in the bytes of a JSON document (RFC 8259) without building the document. The whole document is still
// validated, so the result is what `JSON.parse` would lead to.

/** A scan takes a fifth of the time of `JSON.parse`, so a caller that needs more values than this should parse instead. */
export const MAX_SCANS = 4;

/** Larger documents are left to `JSON.parse`. `TEXT` has this size, but its unused part takes no physical memory. */
const MAX_SCANNED_BYTES = 4 * 1024 * 1024;
/** Documents that are nested more deeply than this are left to `JSON.parse`. */
const MAX_DEPTH = 1024;

/**
 * Documents are copied here, because V8 reads a constant array much faster than one that is passed around. The zero
 * byte after a document is valid nowhere in JSON, so no loop needs to check for the end.
 */
const TEXT = new Uint8Array(MAX_SCANNED_BYTES + 16);
const WORDS = new DataView(TEXT.buffer);
const BUFFER = Buffer.from(TEXT.buffer);
/** This stack holds the closing bracket of each open array and object. */
const CLOSERS = new Uint8Array(MAX_DEPTH);

const QUOTE = 0x22;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;
const OPEN_ARRAY = 0x5b;
const BACKSLASH = 0x5c;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const TRUE = Buffer.from("true").readInt32LE();
const NULL = Buffer.from("null").readInt32LE();
const FALS = Buffer.from("fals").readInt32LE();
const SHORT_ESCAPES = Buffer.from('"\\/bfnrt');
const HEX_DIGITS = Buffer.from("0123456789abcdefABCDEF");

/** The `skip` functions return the offset after what they skipped, or `INVALID` if it is not valid JSON. */
const INVALID = -1;

/** A step of a path selects the member with a name in an object, and the element with an index in an array. */
export interface PathStep {
  readonly name: string | null;
  readonly index: number | null;
}

/** Describes the deepest value that was found while following a path. */
export interface Reached {
  /** The number of steps that lead to the value. The next step, if there is one, selects nothing in it. */
  readonly steps: number;
  readonly from: number;
  readonly to: number;
  /** This is the number of elements if the value is an array and the path goes on, and otherwise -1. */
  readonly elements: number;
}

const reached = { steps: 0, from: 0, to: 0, elements: -1 };

/**
 * Follows a path through a document in UTF-8. Returns null if the bytes are not JSON or exceed a limit. The result is
 * valid until the next call.
 */
export function followPath(bytes: Uint8Array, path: readonly PathStep[]): Reached | null {
  if (bytes.length > MAX_SCANNED_BYTES) return null;
  TEXT.set(bytes);
  TEXT[bytes.length] = 0;
  const end = follow(skipSpace(0), path, 0);
  return end !== INVALID && skipSpace(end) === bytes.length ? reached : null;
}

/** Returns the JSON text of the value that the latest call has reached. */
export function reachedText(): string {
  return BUFFER.toString("utf8", reached.from, reached.to);
}

/** Returns the value that the latest call has reached if it is a string without escapes, and otherwise null. */
export function reachedString(): string | null {
  const { from, to } = reached;
  return TEXT[from] === QUOTE && !hasEscape(from, to) ? BUFFER.toString("utf8", from + 1, to - 1) : null;
}

function follow(from: number, path: readonly PathStep[], steps: number): number {
  if (steps < path.length && TEXT[from] === OPEN_OBJECT) return followMember(from, path, steps);
  if (steps < path.length && TEXT[from] === OPEN_ARRAY) return followElement(from, path, steps);
  return reach(steps, from, skipValue(from), -1);
}

function reach(steps: number, from: number, to: number, elements: number): number {
  reached.steps = steps;
  reached.from = from;
  reached.to = to;
  reached.elements = elements;
  return to;
}

/** Follows the path into an object. If a member name occurs twice, the last one counts, as in `JSON.parse`. */
function followMember(from: number, path: readonly PathStep[], steps: number): number {
  const { name } = path[steps]!;
  let isFound = false;
  let at = skipSpace(from + 1);
  for (let isLast = TEXT[at] === CLOSE_OBJECT; !isLast;) {
    const nameEnd = TEXT[at] === QUOTE ? skipString(at) : INVALID;
    const value = skipColon(nameEnd);
    if (value === INVALID) return INVALID;
    const isMatch = name !== null && isName(at, nameEnd, name);
    isFound ||= isMatch;
    at = isMatch ? follow(value, path, steps + 1) : skipValue(value);
    if (at === INVALID) return INVALID;
    at = skipSpace(at);
    isLast = TEXT[at] !== COMMA;
    if (!isLast) at = skipSpace(at + 1);
  }
  if (TEXT[at] !== CLOSE_OBJECT) return INVALID;
  return isFound ? at + 1 : reach(steps, from, at + 1, -1);
}

function followElement(from: number, path: readonly PathStep[], steps: number): number {
  const { index } = path[steps]!;
  let count = 0;
  let at = skipSpace(from + 1);
  for (let isLast = TEXT[at] === CLOSE_ARRAY; !isLast;) {
    at = count++ === index ? follow(at, path, steps + 1) : skipValue(at);
    if (at === INVALID) return INVALID;
    at = skipSpace(at);
    isLast = TEXT[at] !== COMMA;
    if (!isLast) at = skipSpace(at + 1);
  }
  if (TEXT[at] !== CLOSE_ARRAY) return INVALID;
  return index !== null && index < count ? at + 1 : reach(steps, from, at + 1, count);
}

/** Compares a name with the valid string between two offsets, which include its quotes. */
function isName(from: number, to: number, name: string): boolean {
  for (let at = from + 1; at < to - 1; at++) {
    const byte = TEXT[at]!;
    if (byte === BACKSLASH || byte >= 0x80) return JSON.parse(BUFFER.toString("utf8", from, to)) === name;
    if (at - from > name.length || byte !== name.charCodeAt(at - from - 1)) return false;
  }
  return to - from - 2 === name.length;
}

function hasEscape(from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (TEXT[at] === BACKSLASH) return true;
  return false;
}

/**
 * Skips one JSON value. It uses an explicit stack, because a recursive call would cost more than reading a value. It
 * checks for whitespace only when the expected byte is missing, because most documents have no whitespace.
 */
function skipValue(from: number): number {
  let at = from;
  let depth = 0;
  let closer = 0;
  let expectsName = false;
  for (;;) {
    const first = TEXT[at]!;
    if (first === QUOTE) {
      at = skipString(at);
      if (at === INVALID) return INVALID;
      if (expectsName) {
        if (TEXT[at] !== COLON) at = skipSpace(at);
        if (TEXT[at++] !== COLON) return INVALID;
        expectsName = false;
        continue;
      }
    } else if (isSpace(first)) {
      at++;
      continue;
    } else if (expectsName) return INVALID;
    else if (first === OPEN_OBJECT || first === OPEN_ARRAY) {
      at = skipSpace(at + 1);
      // Each closing bracket comes two places after its opening bracket in ASCII.
      if (TEXT[at] !== first + 2) {
        if (depth === MAX_DEPTH) return INVALID;
        CLOSERS[depth++] = closer;
        closer = first + 2;
        expectsName = first === OPEN_OBJECT;
        continue;
      }
      at++;
    } else {
      at = first < COLON ? skipNumber(at) : skipLiteral(at);
      if (at === INVALID) return INVALID;
    }
    for (;;) {
      if (depth === 0) return at;
      const next = TEXT[at++]!;
      if (next === COMMA) break;
      if (next === closer) closer = CLOSERS[--depth]!;
      else if (!isSpace(next)) return INVALID;
    }
    expectsName = closer === CLOSE_OBJECT;
  }
}

/** Skips a colon and the whitespace around it. Returns INVALID if `from` is INVALID or there is no colon. */
function skipColon(from: number): number {
  if (from === INVALID) return INVALID;
  const at = skipSpace(from);
  return TEXT[at] === COLON ? skipSpace(at + 1) : INVALID;
}

function skipSpace(from: number): number {
  let at = from;
  while (isSpace(TEXT[at]!)) at++;
  return at;
}

function isSpace(byte: number): boolean {
  return byte <= 0x20 && (byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09);
}

/** Invalid UTF-8 needs no check, because it is decoded as U+FFFD, which a string may contain. */
function skipString(from: number): number {
  for (let at = from + 1; ;) {
    // Check four bytes at once. The first quote, control character or backslash causes a borrow in one of the
    // subtractions, which sets the top bit of that byte. `~word` excludes the bytes that are not ASCII.
    const word = WORDS.getInt32(at, true);
    const marks = (((word ^ 0x02020202) - 0x21212121) | ((word ^ 0x5c5c5c5c) - 0x01010101)) & ~word & 0x80808080;
    if (marks === 0) {
      at += 4;
      continue;
    }
    // The lowest set bit of `marks` locates the first quote, control character or backslash.
    at += (31 - Math.clz32(marks & (0 - marks))) >> 3;
    if (TEXT[at] === QUOTE) return at + 1;
    at = skipEscape(at);
    if (at === INVALID) return INVALID;
  }
}

function skipEscape(from: number): number {
  if (TEXT[from] !== BACKSLASH) return INVALID;
  if (TEXT[from + 1] !== 0x75) return isAmong(SHORT_ESCAPES, TEXT[from + 1]!) ? from + 2 : INVALID;
  for (let at = from + 2; at < from + 6; at++) if (!isAmong(HEX_DIGITS, TEXT[at]!)) return INVALID;
  return from + 6;
}

function isAmong(bytes: Uint8Array, byte: number): boolean {
  for (let i = 0; i < bytes.length; i++) if (bytes[i] === byte) return true;
  return false;
}

function skipNumber(from: number): number {
  let at = TEXT[from] === MINUS ? from + 1 : from;
  at = TEXT[at] === ZERO ? at + 1 : skipDigits(at);
  if (at !== INVALID && TEXT[at] === DOT) at = skipDigits(at + 1);
  // Setting this bit turns "E" into "e".
  if (at === INVALID || (TEXT[at]! | 0x20) !== 0x65) return at;
  return skipDigits(TEXT[at + 1] === PLUS || TEXT[at + 1] === MINUS ? at + 2 : at + 1);
}

/** Skips one or more digits. Returns INVALID if there is none. */
function skipDigits(from: number): number {
  let at = from;
  while ((TEXT[at]! ^ ZERO) < 10) at++;
  return at === from ? INVALID : at;
}

function skipLiteral(from: number): number {
  const word = WORDS.getInt32(from, true);
  if (word === TRUE || word === NULL) return from + 4;
  return word === FALS && TEXT[from + 4] === 0x65 ? from + 5 : INVALID;
}
