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
const [LETTER, NAME, SPACE, DOUBLE_QUOTED, SINGLE_QUOTED, UNQUOTED] = [1, 2, 4, 8, 16, 32] as const;
const PATTERNS = [/[a-z]/, /[a-z\d:_-]/, /[ \t\n]/, /[^"&\0\r]/, /[^'&\0\r]/, /[^\s"'&>\0]/];
const CLASSES = Uint8Array.from({ length: 128 }, (_, code) =>
  PATTERNS.reduce((bits, pattern, i) => (pattern.test(String.fromCharCode(code)) ? bits | (1 << i) : bits), 0),
);

/** A hash table of recent names. V8 need not hash such a string again when it is used as a key. */
const names = Array.from({ length: 512 }, () => "");

/** Reads the tag whose "<" is at an offset. Returns null if it is unusual or incomplete. */
export function tagAt(html: string, start: number): Tag | null {
  const isEnd = codeAt(html, start + 1) === SLASH;
  const name = nameAt(html, start + (isEnd ? 2 : 1));
  if (name === null) return null;
  const attributes: Token.Attribute[] = [];
  for (let end = start + (isEnd ? 2 : 1) + name.length; ;) {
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
    attributes.push({ name: key, value });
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
  if (!isOf(codeAt(html, from), LETTER)) return null;
  let hash = 0;
  let to = from;
  for (let code = codeAt(html, to); isOf(code, NAME); code = codeAt(html, ++to)) hash = (hash * 31 + code) & 0xffff;
  const known = names[hash % names.length]!;
  let isSame = known.length === to - from;
  for (let i = 0; isSame && i < known.length; i++) isSame = known.charCodeAt(i) === html.charCodeAt(from + i);
  return isSame ? known : (names[hash % names.length] = copyOf(html, from, to));
}

function copyOf(html: string, from: number, to: number): string {
  return to - from < MIN_VIEW_LENGTH ? html.slice(from, to) : ` ${html.slice(from, to)}`.slice(1);
}
