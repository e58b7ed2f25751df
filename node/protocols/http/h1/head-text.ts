// Finds the headers in the text of a response head that the parser has accepted.

import { trimmed } from "../grammar.ts";

/** Matches the break in a folded header value, which stands for a space (RFC 9112, 5.2). */
const FOLD = /\r?\n[\t ]+/g;
const HAS_FOLD = /\n[\t ]/;
const NO_VALUES: readonly string[] = [];

let lastSplit = { text: "", headers: NO_VALUES };

/** Returns the names and values of the headers in the order received. Many responses in a row have the same head. */
export function headersOf(text: string): readonly string[] {
  if (text !== lastSplit.text) lastSplit = { text, headers: split(text) };
  return lastSplit.headers;
}

function split(text: string): string[] {
  const head = text.replace(FOLD, " ");
  const headers: string[] = [];
  // Every header line has a colon. The search starts after the status line.
  for (
    let from = head.indexOf("\n") + 1, colon = head.indexOf(":", from);
    colon >= 0;
    colon = head.indexOf(":", from)
  ) {
    const end = head.indexOf("\n", colon);
    headers.push(
      trimmed(head.slice(from, colon)),
      trimmed(head.slice(colon + 1, head[end - 1] === "\r" ? end - 1 : end)),
    );
    from = end + 1;
  }
  return headers;
}

let lastText = "";
let lastLowerCased = "";

/** Returns the values of the header with this name, which must be in lower case. */
export function valuesOf(text: string, name: string): readonly string[] {
  // Cache the lower-cased text, because several headers are looked up in the same response.
  if (text !== lastText) lastLowerCased = (lastText = text).toLowerCase();
  // A substring search rules out an absent header far more cheaply than splitting the head into headers.
  if (name === "" || !lastLowerCased.includes(name)) return NO_VALUES;
  if (HAS_FOLD.test(text))
    return headersOf(text).filter((_, i, all) => i % 2 === 1 && all[i - 1]!.toLowerCase() === name);
  const values: string[] = [];
  // The text is Latin-1, so lower-casing has moved no character.
  for (let at = lastLowerCased.indexOf(name); at >= 0; at = lastLowerCased.indexOf(name, at + 1)) {
    if (text[at - 1] !== "\n") continue;
    const colon = text.indexOf(":", at);
    if (colon < 0 || trimmed(lastLowerCased.slice(at, colon)) !== name) continue;
    const end = text.indexOf("\n", colon);
    values.push(trimmed(text.slice(colon + 1, text[end - 1] === "\r" ? end - 1 : end)));
  }
  return values;
}

/** A response head shared by many responses, which may differ in `content-length`. It caches header lookups. */
export class SharedHead {
  readonly text: string;
  readonly #beforeLength: string;
  readonly #afterLength: string;
  /** The header names looked up so far. An array suffices, because the plan and this program ask for only a few. */
  readonly #names: string[] = [];
  readonly #values: (readonly string[])[] = [];

  /** The digits of the `content-length` value lie in `text` from `digitsFrom` to `digitsTo`. */
  constructor(text: string, digitsFrom: number, digitsTo: number) {
    this.text = text;
    this.#beforeLength = text.slice(0, digitsFrom);
    this.#afterLength = text.slice(digitsTo);
  }

  /** Returns the head with another `content-length`. This is cheap: V8 only joins the strings if the result is read. */
  textWith(contentLength: number): string {
    return this.#beforeLength + contentLength + this.#afterLength;
  }

  valuesOf(name: string): readonly string[] {
    const names = this.#names;
    for (let i = 0; i < names.length; i++) if (names[i] === name) return this.#values[i]!;
    names.push(name);
    this.#values.push(valuesOf(this.text, name));
    return this.#values.at(-1)!;
  }
}
