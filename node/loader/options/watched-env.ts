// Gives init code the variables that it asks for, and notes them, so that the same ones are sent to the agents.
//
// Code that copies or lists the variables asks for no name. It gets those that it has as a word, in any form.

import { describesMachine, mayBeGuessed, type Variables } from "./environment.ts";

/** An opened file up to this size may hold settings, so its words count. A larger one has data, which would match by chance. */
const MAX_SETTINGS_BYTES = 64 * 1024;
/** Matches the start of several names, as in `startsWith("SHOP_")` or `/^SHOP_/`. */
const PREFIX = /(?<=["'`^])[A-Z][A-Z\d_]+_(?!\w)/g;
/** Matches the end of a name that the code puts together, as in `stage + "_URL"` or `${stage}_URL`. */
const SUFFIX = /(?<=["'`}])_[A-Z][A-Z\d_]+(?!\w)/g;
/** Matches a word in quotes, of which code may join a name, as in `["shop", "url"].join("_")`. */
const QUOTED_WORD = /(?<=["'`])[A-Za-z\d]+(?=["'`])/g;
/** Code that matches this may read `BASE_URL` as `base_url` or `baseUrl`. */
const CHANGES_CASE = /\bto(?:Lower|Upper)Case\b|\b(?:camel|snake)Case\b/;

const folded = (name: string): string => name.replaceAll("_", "").toLowerCase();

export interface Watch {
  /** The variables that the code has from the start. */
  readonly listed: Variables;
  readonly system: Variables;
  readonly code: string;
  /** True if the code's text shows that it uses the variables as a whole, perhaps only in an iteration. */
  readonly isComputed: boolean;
  /** True if agents load the test. Their plans must be equal, so a word alone takes no variable of a machine. */
  readonly isShared: boolean;
}

export class WatchedEnv {
  readonly env: Variables;
  /** The system's variables that the code has got beside `listed`. */
  readonly read = new Set<string>();
  readonly #watch: Watch;
  readonly #values: Record<string, string>;
  /** The texts whose words count once the variables are listed. It is null from then on. */
  #waiting: string[] | null;

  constructor(watch: Watch) {
    this.#watch = watch;
    this.#values = { ...watch.listed };
    this.#waiting = [watch.code];
    this.env = new Proxy(this.#values, {
      get: (_, name) => Reflect.get(this.#with(name), name),
      has: (_, name) => Reflect.has(this.#with(name), name),
      getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(this.#with(name), name),
      ownKeys: () => Reflect.ownKeys(this.#withWords()),
    });
    if (watch.isComputed) this.#withWords();
  }

  /** Notes a file that the code has opened, and returns it. */
  opened(bytes: Uint8Array): Uint8Array {
    const text = bytes.length > MAX_SETTINGS_BYTES ? "" : new TextDecoder().decode(bytes);
    if (this.#waiting === null) this.#addWordsOf(text);
    else this.#waiting.push(text);
    return bytes;
  }

  #with(name: string | symbol): Variables {
    const { system } = this.#watch;
    const isNew = typeof name === "string" && !Object.hasOwn(this.#values, name) && !this.read.has(name);
    if (isNew && Object.hasOwn(system, name)) {
      this.read.add(name);
      // This does nothing if the code has frozen the object.
      Reflect.set(this.#values, name, system[name]);
    }
    return this.#values;
  }

  #withWords(): Variables {
    for (const text of this.#waiting ?? []) this.#addWordsOf(text);
    this.#waiting = null;
    return this.#values;
  }

  #addWordsOf(text: string): void {
    const { system, isShared } = this.#watch;
    // In "first\nSECOND", the letter of the escape is no part of the word.
    const words = new Set(`${text} ${text.replace(/\\[nrt]/g, " ")}`.match(/\w+/g));
    const prefixes = [...new Set(text.match(PREFIX))];
    const suffixes = [...new Set(text.match(SUFFIX))];
    const foldedWords = new Set(CHANGES_CASE.test(this.#watch.code) ? words.values().map(folded) : []);
    const isWord = (part: string): boolean => words.has(part) || foldedWords.has(folded(part));
    const quoted = new Set(text.match(QUOTED_WORD)?.map(folded));
    const isSpelt = (name: string): boolean =>
      name.includes("_") ? name.split("_").every((part) => quoted.has(folded(part))) : isWord(name);
    // A guess would change the plan of upgraded agents.
    const isGuessed = (name: string): boolean => !isShared && isSpelt(name) && mayBeGuessed(name, system[name]);
    const isNamed = (name: string): boolean =>
      (name.includes("_") ? isWord(name) : words.has(name)) ||
      isGuessed(name) ||
      prefixes.some((prefix) => name.startsWith(prefix)) ||
      suffixes.some((suffix) => name.endsWith(suffix) && isWord(name.slice(0, -suffix.length)));
    for (const name of Object.keys(system)) {
      // A shell sets `_` to the path of the command, and code has that word for other reasons.
      if (name === "_" || (isShared && describesMachine(name))) continue;
      if (isNamed(name)) this.#with(name);
    }
  }
}
