// Finds the headers in the text of a response head that the parser has accepted.

import { trimmed } from "../grammar.ts";

/** Matches the break in a folded header value, which stands for a space (RFC 9112, 5.2). */
const FOLD = /\r?\n[\t ]+/g;
const NO_VALUES: readonly string[] = [];

/** Returns the names and values of the headers in the order received. */
export function headersOf(text: string): string[] {
  const head = text.replace(FOLD, " ");
  const headers: string[] = [];
  // Each line but the status line and the empty one at the end has a colon.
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
  // Several headers are looked for in each response.
  if (text !== lastText) lastLowerCased = (lastText = text).toLowerCase();
  // It is far cheaper to see that a header is absent than to split the head.
  if (!lastLowerCased.includes(name)) return NO_VALUES;
  return headersOf(text).filter((_, i, all) => i % 2 === 1 && all[i - 1]!.toLowerCase() === name);
}

/** A head that many responses have, perhaps each with a `content-length` of its own. It is searched once per header. */
export class SharedHead {
  readonly text: string;
  readonly #beforeLength: string;
  readonly #afterLength: string;
  /** The names come from the plan and from this program, so there are only a few. */
  readonly #names: string[] = [];
  readonly #values: (readonly string[])[] = [];

  /** The digits of `content-length` lie between the two offsets. */
  constructor(text: string, digitsFrom: number, digitsTo: number) {
    this.text = text;
    this.#beforeLength = text.slice(0, digitsFrom);
    this.#afterLength = text.slice(digitsTo);
  }

  /** V8 joins the parts only if the result is read, which it seldom is. */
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
