// Remembers the credentials that a thread has captured lately, and finds them in a text.

import { isCommon } from "../../plan/credentials/values.ts";
import { isCredentialName } from "../../plan/syntax/secrets.ts";

/** At least this many of the latest values are kept, and at most twice as many. Each takes its length in memory. */
const MAX_VALUES = 2000;
const MAX_CHARS = 4096;
/** An Artillery processor can make up the names of captures. */
const MAX_NAMES = 1000;
/** Values are indexed by their end, because tokens often begin alike. A shorter value is common anyway. */
const END_CHARS = 6;

function hashBefore(text: string, end: number): number {
  let hash = 0;
  for (let at = end - END_CHARS; at < end; at++) hash = (hash * 37 + text.charCodeAt(at)) & 0x3fffffff;
  return hash;
}

export class Captured {
  readonly #isCredential = new Map<string, boolean>();
  #newer = new Map<number, string[]>();
  #older = new Map<number, string[]>();
  #count = 0;

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** These variables hold credentials whatever their names are. */
  expect(variables: Iterable<string>): void {
    for (const variable of variables) this.#isCredential.set(variable, true);
  }

  /** This is called for every capture. */
  add(variable: string, value: string): void {
    let isCredential = this.#isCredential.get(variable);
    if (isCredential === undefined) {
      isCredential = isCredentialName(variable);
      if (this.#isCredential.size < MAX_NAMES) this.#isCredential.set(variable, isCredential);
    }
    if (!isCredential || value.length < END_CHARS || value.length > MAX_CHARS) return;
    const hash = hashBefore(value, value.length);
    if (this.#newer.get(hash)?.at(-1) === value) return;
    if (this.#count++ === MAX_VALUES) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#count = 1;
    }
    // This makes a copy, because a part of a string keeps the whole response alive.
    this.#newer.getOrInsert(hash, []).push(` ${value}`.slice(1));
  }

  foundIn(text: string): string[] {
    const found = new Set<string>();
    for (let end = END_CHARS; end <= text.length; end++) {
      const hash = hashBefore(text, end);
      for (const values of [this.#newer.get(hash), this.#older.get(hash)])
        if (values !== undefined) for (const value of values) if (text.endsWith(value, end)) found.add(value);
    }
    return [...found].filter((value) => !isCommon(value));
  }
}
