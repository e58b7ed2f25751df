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
  #headers: readonly string[] | null = null;
  /** The index of the `content-length` value in `#headers`, or 0 if that value is more than its digits. */
  #lengthAt = 0;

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

  /** Returns what `headersOf` would for the head of one of the responses, without splitting it again. */
  headersOf(text: string): readonly string[] {
    if (this.#headers === null) {
      this.#headers = split(this.text);
      const at = 1 + this.#headers.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === "content-length");
      this.#lengthAt = this.#headers[at] === this.#digitsIn(this.text) ? at : 0;
    }
    if (text === this.text) return this.#headers;
    if (this.#lengthAt === 0) return headersOf(text);
    const headers = this.#headers.slice();
    headers[this.#lengthAt] = this.#digitsIn(text);
    return headers;
  }

  #digitsIn(text: string): string {
    return text.slice(this.#beforeLength.length, text.length - this.#afterLength.length);
  }

  valuesOf(name: string): readonly string[] {
    const names = this.#names;
    for (let i = 0; i < names.length; i++) if (names[i] === name) return this.#values[i]!;
    names.push(name);
    this.#values.push(valuesOf(this.text, name));
    return this.#values.at(-1)!;
  }
}
