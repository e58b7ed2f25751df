// Reads an ordinary HTML tag in one piece: one with names in lower case and with values that need no decoding.

import type { Token } from "parse5";

export interface Tag {
  readonly name: string;
  readonly isEnd: boolean;
  readonly isSelfClosing: boolean;
  readonly attributes: Token.Attribute[];
  /** The offset after the ">". */
  readonly end: number;
}

/** Each attribute is compared with the earlier ones, so a tag with more is left to parse5. */
const MAX_ATTRIBUTES = 32;
/** V8 makes a substring of this length a view of the page, which a value that the test keeps would keep alive. */
const MIN_VIEW_LENGTH = 13;

const SLASH = 0x2f;
const EQUALS = 0x3d;
const GREATER = 0x3e;

/** Each bit says that an ASCII character may be part of something. Other characters may be part of any value. */
const [SPACE, DOUBLE_QUOTED, SINGLE_QUOTED, UNQUOTED] = [1, 2, 4, 8] as const;
const PATTERNS = [/[ \t\n]/, /[^"&\0\r]/, /[^'&\0\r]/, /[^\s"'&>\0]/];
const CLASSES = Uint8Array.from({ length: 128 }, (_, code) =>
  PATTERNS.reduce((bits, pattern, i) => (pattern.test(String.fromCharCode(code)) ? bits | (1 << i) : bits), 0),
);

/** The key of a name is the number that has its characters as digits. Other characters have the digit 0. */
const NAME_CHARACTERS = "abcdefghijklmnopqrstuvwxyz0123456789:_-";
const BASE = NAME_CHARACTERS.length + 1;
const DIGITS = Uint8Array.from({ length: 128 }, (_, code) => NAME_CHARACTERS.indexOf(String.fromCharCode(code)) + 1);
/** The key of a longer name does not fit in 32 bits, so another name may have the same. */
const MAX_EXACT_LENGTH = 6;

/** A hash table of recent names, and their keys. */
const SLOT_BITS = 9;
const names = Array.from({ length: 2 ** SLOT_BITS }, () => "");
const keys = new Int32Array(names.length);

/** Reads the tag whose "<" is at an offset. Returns null if it is unusual or incomplete. */
export function tagAt(html: string, start: number): Tag | null {
  const isEnd = codeAt(html, start + 1) === SLASH;
  const name = nameAt(html, start + (isEnd ? 2 : 1));
  if (name === null) return null;
  let end = start + (isEnd ? 2 : 1) + name.length;
  let attributes: Token.Attribute[] = [];
  // Most tags end here.
  if (codeAt(html, end) === GREATER) return { name, isEnd, isSelfClosing: false, attributes, end: end + 1 };
  for (;;) {
    let at = skip(html, end, SPACE);
    const isSelfClosing = codeAt(html, at) === SLASH;
    if (isSelfClosing) at++;
    if (codeAt(html, at) === GREATER) return { name, isEnd, isSelfClosing, attributes, end: at + 1 };
    const key = isSelfClosing || at === end || attributes.length === MAX_ATTRIBUTES ? null : nameAt(html, at);
    if (key === null) return null;
    for (const earlier of attributes) if (earlier.name === key) return null;
    end = at + key.length;
    let value = "";
    if (codeAt(html, end) === EQUALS) {
      const quote = codeAt(html, end + 1);
      const kind = quote === 0x22 ? DOUBLE_QUOTED : quote === 0x27 ? SINGLE_QUOTED : UNQUOTED;
      const from = end + (kind === UNQUOTED ? 1 : 2);
      end = skip(html, from, kind);
      if (kind === UNQUOTED ? end === from : codeAt(html, end) !== quote) return null;
      value = copyOf(html, from, end);
      if (kind !== UNQUOTED) end++;
    }
    // The first `push` would make room for 17 attributes.
    if (attributes.length === 0) attributes = [{ name: key, value }];
    else attributes.push({ name: key, value });
  }
}

/** Returns 0 beyond the end, because reading there would make V8 discard its optimised code. */
function codeAt(html: string, at: number): number {
  return at < html.length ? html.charCodeAt(at) : 0;
}

function isOf(code: number, kind: number): boolean {
  return code < CLASSES.length ? (CLASSES[code]! & kind) !== 0 : kind >= DOUBLE_QUOTED;
}

function skip(html: string, from: number, kind: number): number {
  let at = from;
  while (isOf(codeAt(html, at), kind)) at++;
  return at;
}

function nameAt(html: string, from: number): string | null {
  let code = codeAt(html, from);
  if (code < 0x61 || code > 0x7a) return null;
  let key = 0;
  let to = from;
  for (; code < DIGITS.length && DIGITS[code] !== 0; code = codeAt(html, ++to))
    key = (Math.imul(key, BASE) + DIGITS[code]!) | 0;
  const slot = Math.imul(key, 0x9e3779b1) >>> (32 - SLOT_BITS);
  const known = names[slot]!;
  const isLike = keys[slot] === key && known.length === to - from;
  if (isLike && (known.length <= MAX_EXACT_LENGTH || html.startsWith(known, from))) return known;
  keys[slot] = key;
  // The name of a property is V8's one copy of that text, which it compares with others by their addresses.
  return (names[slot] = Object.keys({ [html.slice(from, to)]: true })[0]!);
}

function copyOf(html: string, from: number, to: number): string {
  return to - from < MIN_VIEW_LENGTH ? html.slice(from, to) : ` ${html.slice(from, to)}`.slice(1);
}
