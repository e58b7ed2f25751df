// Finds values in the bytes of a JSON document (RFC 8259) without building the document. The whole document is still
// validated, so the result is what `JSON.parse` would lead to.

import { derivedOf, isKnown } from "./known-bodies.ts";

/** A scan takes a fifth of the time of `JSON.parse`, so a caller that needs more values than this should parse instead. */
export const MAX_SCANS = 4;
/** The scans of a known body are kept if there is room. A higher value would waste more time if there is none. */
const MAX_SCANS_OF_KNOWN = 16;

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

/** Says what to look for in a value. It is a tree of steps, so that one scan follows several paths. */
export type Query = readonly Branch[];

export interface Branch extends PathStep {
  readonly query: Query;
}

/** The place of a value in its document. Responses with the same body share this object. */
export interface Found {
  readonly from: number;
  readonly to: number;
  /** This is the number of elements if the value is an array and its query is not empty, and otherwise -1. */
  readonly elements: number;
  /** Has at each index what the branch of the query with that index selects, if anything. */
  readonly selected: readonly (Found | undefined)[];
}

const NOTHING: Found["selected"] = [];
/** This is a generous estimate of the memory that one `Found` takes. */
const FOUND_BYTES = 256;

/** Returns the query that follows one path, and then looks for `rest`. */
export function queryAlong(path: readonly PathStep[], rest: Query = []): Query {
  return path.reduceRight<Query>((query, { name, index }) => [{ name, index, query }], rest);
}

/** Scans a document in UTF-8. Returns null if the bytes are not JSON or exceed a limit. */
export function scanned(bytes: Buffer, query: Query): Found | null {
  return derivedOf(bytes, query, scan, sizeOf);
}

/** Returns true if a further scan is likely to be quicker than parsing. */
export function isWorthScanning(body: Buffer | string, earlierScans: number): boolean {
  return earlierScans < MAX_SCANS || (earlierScans < MAX_SCANS_OF_KNOWN && typeof body !== "string" && isKnown(body));
}

/** Follows a query that begins with one path for at most `maxSteps`. Returns the deepest value and the steps to it. */
export function deepestOf(document: Found, maxSteps: number): { found: Found; steps: number } {
  let found = document;
  let steps = 0;
  for (; steps < maxSteps && found.selected.at(0) !== undefined; steps++) found = found.selected[0]!;
  return { found, steps };
}

export function kindAt(bytes: Buffer, { from }: Found): "array" | "object" | "primitive" {
  return bytes[from] === OPEN_ARRAY ? "array" : bytes[from] === OPEN_OBJECT ? "object" : "primitive";
}

/** Builds a value that was found. Every call returns a new array or object. */
export function builtAt(bytes: Buffer, { from, to }: Found, parse: (text: string) => unknown = JSON.parse): unknown {
  const isPlainString = bytes[from] === QUOTE && !hasEscape(bytes, from, to);
  return isPlainString ? bytes.toString("utf8", from + 1, to - 1) : parse(bytes.toString("utf8", from, to));
}

function scan(bytes: Buffer, query: Query): Found | null {
  if (bytes.length > MAX_SCANNED_BYTES) return null;
  TEXT.set(bytes);
  TEXT[bytes.length] = 0;
  const found = find(skipSpace(0), query);
  return found !== null && skipSpace(found.to) === bytes.length ? found : null;
}

function sizeOf(found: Found | null | undefined): number {
  return found?.selected.reduce((sum, each) => sum + sizeOf(each), FOUND_BYTES) ?? 0;
}

function find(from: number, query: Query): Found | null {
  if (query.length > 0 && TEXT[from] === OPEN_OBJECT) return findMembers(from, query);
  if (query.length > 0 && TEXT[from] === OPEN_ARRAY) return findElements(from, query);
  const to = skipValue(from);
  return to === INVALID ? null : { from, to, elements: -1, selected: NOTHING };
}

/** Finds what a branch selects at an offset, and returns the offset after it. No branch has the index `query.length`. */
function select(from: number, query: Query, branch: number, selected: Found[]): number {
  if (branch === query.length) return skipValue(from);
  const found = find(from, query[branch]!.query);
  if (found === null) return INVALID;
  selected[branch] = found;
  return found.to;
}

/** The list has no holes, because a script may give `Array.prototype` elements, which would show through them. */
function nothingFor(query: Query): Found[] {
  const selected: unknown[] = [];
  for (let branch = 0; branch < query.length; branch++) selected.push(undefined);
  return selected as Found[];
}

/** If a member name occurs twice, the last one counts, as in `JSON.parse`. */
function findMembers(from: number, query: Query): Found | null {
  const selected = nothingFor(query);
  let at = skipSpace(from + 1);
  for (let isLast = TEXT[at] === CLOSE_OBJECT; !isLast;) {
    const nameEnd = TEXT[at] === QUOTE ? skipString(at) : INVALID;
    const value = skipColon(nameEnd);
    if (value === INVALID) return null;
    let branch = 0;
    while (branch < query.length && !isName(at, nameEnd, query[branch]!.name)) branch++;
    at = select(value, query, branch, selected);
    if (at === INVALID) return null;
    at = skipSpace(at);
    isLast = TEXT[at] !== COMMA;
    if (!isLast) at = skipSpace(at + 1);
  }
  return TEXT[at] === CLOSE_OBJECT ? { from, to: at + 1, elements: -1, selected } : null;
}

function findElements(from: number, query: Query): Found | null {
  const selected = nothingFor(query);
  let elements = 0;
  let at = skipSpace(from + 1);
  for (let isLast = TEXT[at] === CLOSE_ARRAY; !isLast; elements++) {
    let branch = 0;
    while (branch < query.length && query[branch]!.index !== elements) branch++;
    at = select(at, query, branch, selected);
    if (at === INVALID) return null;
    at = skipSpace(at);
    isLast = TEXT[at] !== COMMA;
    if (!isLast) at = skipSpace(at + 1);
  }
  return TEXT[at] === CLOSE_ARRAY ? { from, to: at + 1, elements, selected } : null;
}

/** Compares a name with the valid string between two offsets, which include its quotes. */
function isName(from: number, to: number, name: string | null): boolean {
  if (name === null) return false;
  for (let at = from + 1; at < to - 1; at++) {
    const byte = TEXT[at]!;
    if (byte === BACKSLASH || byte >= 0x80) return JSON.parse(BUFFER.toString("utf8", from, to)) === name;
    if (at - from > name.length || byte !== name.charCodeAt(at - from - 1)) return false;
  }
  return to - from - 2 === name.length;
}

function hasEscape(bytes: Buffer, from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (bytes[at] === BACKSLASH) return true;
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
