// Remembers the credentials that a thread has captured lately, and finds them in a text.

import { isCommon, isToken } from "../../plan/credentials/values.ts";
import { beginsAsCredential, isCredentialName } from "../../plan/syntax/secrets.ts";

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

/** What the name of a variable tells about its values. Unless it is certain, the value decides. */
type Naming = "certain" | "suggested" | "ordinary";

export class Captured {
  readonly #namings = new Map<string, Naming>();
  #newer = new Map<number, string[]>();
  #older = new Map<number, string[]>();
  #count = 0;

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** These variables hold credentials whatever their names are. */
  expect(variables: Iterable<string>): void {
    for (const variable of variables) this.#namings.set(variable, "certain");
  }

  /** This is called for every capture. */
  add(variable: string, value: string): void {
    let naming = this.#namings.get(variable);
    if (naming === undefined) {
      naming = isCredentialName(variable) ? "certain" : beginsAsCredential(variable) ? "suggested" : "ordinary";
      if (this.#namings.size < MAX_NAMES) this.#namings.set(variable, naming);
    }
    if (value.length < END_CHARS || value.length > MAX_CHARS) return;
    if (naming !== "certain" && !isToken(value, naming === "suggested")) return;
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
