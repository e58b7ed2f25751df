// Decides which values are credentials. Every source of a run, and `job`, asks `credentialsIn`.

import { percentDecoded } from "../../common/percent-decoded.ts";
import { beginsAsCredential, isCredentialName, isSureName, looksRandom, MASK, maskText } from "../syntax/secrets.ts";
import { basicLoginOf, cookiesIn } from "./headers.ts";

/** Each value takes about 100 bytes and a microsecond in every load thread, so one source gives no more than this. */
export const MAX_VALUES = 100_000;
/** Searching a text for the credentials inside it takes microseconds, so only this many texts of a source are searched. */
const MAX_TEXTS = 5000;
/** Only this many rows are checked for tokens in a column whose name is not that of a credential. */
const PREVIEW_ROWS = 100;
/** A longer value would fit in no header. */
const MAX_CHARS = 65_536;

const PATH = /^(?:[.~]{0,2}\/|[A-Z]:\\)[\w./\\ -]*$/;
const WEB_URL = /^(?:http|ws)s?:\/\/[^/]*([^?#]*)/i;
/** Matches the part of a value that a tool computes from others. */
const TEMPLATE = /\{\{.*\}\}|\$\{.*\}/s;
const SWITCH = /^(?:true|false|on|off|null|none|undefined|)$/i;
const SCHEME = /^(?:Bearer|Basic|Token) +/i;
const ANY_SCHEME = /^[A-Za-z][\w-]* +(?=.)/;
/** A shorter cookie is taken for a setting, such as a language, unless it is named like a credential. */
const MIN_COOKIE_CHARS = 12;
/** Matches one word that is long enough for a token, and is no path. */
const LONG_WORD = /^(?![/~.])[\w.~+/=-]{16,}$/;
/** Matches a JSON Web Token, or a token whose issuer marks it with a prefix so that it can be found under any name. */
const MARKED_TOKEN =
  /^(?:eyJ[\w-]{8,}\.|gh[opsur]_|github_pat_|glpat-|[rs]k_(?:live|test)_|whsec_|sk-|xox[abpr]-|AIza|npm_|hf_|pypi-|hvs\.)/;
const COMMAND_LINE_FLAG = /^-(?:[JDG]|-)([\w.-]+)=(.*)$/s;
const NAME_AT_END = /([\w.%[\]-]+)(?:=|"\s*:\s*")$/;

/**
 * Returns the credentials in a value: all of it if its variable, column, header or member is named like one, and otherwise
 * those inside it, such as the password of a URL.
 */
export function credentialsIn(name: string, value: string): string[] {
  if (value.length > MAX_CHARS) return [];
  if (isCookies(name, value))
    return cookiesOf(value).flatMap(([key, text]) => credentialsIn(isCredentialName(key) ? key : "key", text));
  if (!isCredentialName(name)) return isToken(value, beginsAsCredential(name)) ? partsOf(name, value) : insideOf(value);
  const path = WEB_URL.exec(value)?.[1];
  if (path !== undefined) return [...insideOf(value), ...path.split("/").filter(looksRandom)];
  const isPath = PATH.test(value) && (name === "PWD" || !/[A-Z]/.test(value.slice(1)));
  if (isPath || SWITCH.test(value)) return [];
  const written = value.replace(TEMPLATE, "");
  const isWhole = (written === value && isSureName(name)) || looksRandom(written);
  return [...(isWhole ? partsOf(name, value) : []), ...(isWhole && !value.includes("://") ? [] : insideOf(value))];
}

/** Returns true for a long random word that has an issuer's prefix, or whose name suggests a credential. */
export function isToken(value: string, isSuggested: boolean): boolean {
  const token = value.replace(SCHEME, "");
  return (isSuggested || MARKED_TOKEN.test(token)) && LONG_WORD.test(token) && looksRandom(token);
}

/** Returns true for a value that is a token under any name. */
export const isMarkedToken = (value: unknown): boolean => typeof value === "string" && isToken(value, false);

/**
 * Returns what a value under a credential's name holds, whatever it looks like. This is for values that are known to be in use,
 * such as the headers of a request that has failed.
 */
export function partsOf(name: string, value: string): string[] {
  if (isCookies(name, value))
    return cookiesOf(value).flatMap(([key, text]) =>
      isCredentialName(key) || text.length >= MIN_COOKIE_CHARS ? [text] : [],
    );
  const token = value.replace(/authorization$/i.test(name) ? ANY_SCHEME : SCHEME, "");
  const login = basicLoginOf(value);
  return login === null ? [token] : [token, login.password || login.user];
}

const isCookies = (name: string, value: string): boolean => /^(?:set-)?cookie$/i.test(name) && value.includes("=");
const cookiesOf = (header: string): [name: string, value: string][] =>
  cookiesIn(header).map(([name, value]) => [name, value.replaceAll('"', "")]);

/** A short or common value would also match ordinary names and numbers, so it is masked only where it follows its name. */
export function isCommon(value: string): boolean {
  if (value.length >= 12) return false;
  if (value.length >= 8) return /^(?:[A-Z]?[a-z]+|[A-Z]+|\d+(?:\.\d+)+)$/.test(value);
  return value.length < 6 || !/\d/.test(value) || !/[a-z]/i.test(value);
}

const passwordOf = (userInfo: string): string => userInfo.slice(userInfo.indexOf(":") + 1);

/** Returns what `maskText` hides, so that one set of patterns says where a text has a credential. */
function insideOf(text: string): string[] {
  if (!mayHaveInside(text)) return [];
  const flag = COMMAND_LINE_FLAG.exec(text);
  if (flag !== null) return credentialsIn(flag[1]!, flag[2]!);
  const kept = maskText(text).split(MASK);
  let at = 0;
  return kept.slice(1).flatMap((after, i) => {
    const start = at + kept[i]!.length;
    at = i === kept.length - 2 ? text.length - after.length : text.indexOf(after, start + 1);
    const [hidden, name] = [text.slice(start, Math.max(start, at)), NAME_AT_END.exec(kept[i]!.slice(-110))?.[1]];
    const value = name === undefined && kept[i]!.endsWith("//") ? passwordOf(hidden) : hidden;
    if (value === MASK || value.includes("://") || !isCredentialName(name ?? "password")) return [];
    return [...new Set([value, percentDecoded(value)])].flatMap((each) => credentialsIn(name ?? "password", each));
  });
}

const mayHaveInside = (text: string): boolean => /[=@]|":/.test(text);

/** Returns the credentials in a value, as `credentialsIn` does. */
export type Rule = (name: string, value: string) => string[];

type Row = readonly unknown[];

/** Collects the credentials of one source, such as a file or the result of a setup. */
export class Found {
  readonly #values = new Set<string>();
  readonly #names = new Map<string, boolean>();
  readonly #rule: Rule;
  #texts = 0;

  constructor(rule: Rule = credentialsIn) {
    this.#rule = rule;
  }

  get values(): string[] {
    return [...this.#values];
  }

  get isFull(): boolean {
    return this.#values.size >= MAX_VALUES;
  }

  add(name: string, value: unknown): void {
    if (this.isFull || (typeof value !== "string" && typeof value !== "number")) return;
    const text = String(value);
    const isLikely = this.isNamed(name) || isMarkedToken(text);
    if (!isLikely && (!mayHaveInside(text) || this.#texts++ >= MAX_TEXTS)) return;
    for (const credential of this.#rule(name, text)) this.#values.add(credential);
  }

  /** Returns true if the values under this name are worth asking the rule about. */
  isNamed(name: string): boolean {
    return this.#names.getOrInsertComputed(name, () => isCredentialName(name) || beginsAsCredential(name));
  }

  /** Adds all that is in plain data. The items of a list such as `tokens`, and the cells of a table, have names too. */
  addAll(data: unknown, name = "", depth = 0): this {
    if (typeof data !== "object" || data === null) this.add(name, data);
    else if (depth > 100) return this;
    else if (Array.isArray(data)) for (const item of data) this.addAll(item, name.replace(/s$/, ""), depth + 1);
    else {
      const { fields, rows, name: ownName, value, kind, values } = data as Record<string, unknown>;
      // A plan's step `set` holds its variables as pairs.
      if (kind === "set" && Array.isArray(values))
        for (const pair of values) if (Array.isArray(pair)) this.addAll(pair[1], String(pair[0]), depth + 1);
      const isTable = Array.isArray(fields) && Array.isArray(rows);
      if (isTable) this.addRows(fields.map(String), rows, rows);
      if (typeof ownName === "string") this.add(ownName, value);
      for (const [key, item] of Object.entries(data)) if (!isTable || key !== "rows") this.addAll(item, key, depth + 1);
    }
    return this;
  }

  /**
   * Searches each column that is named like a credential, or that has a token with an issuer's prefix in `preview`. That is the
   * start of `rows`, which spares decoding a large file without such a column.
   */
  addRows(fields: readonly string[], rows: Iterable<Row>, preview: Iterable<Row>): void {
    const first = Iterator.from(preview).take(PREVIEW_ROWS).toArray();
    const hasToken = (column: number): boolean => first.some((row) => isMarkedToken(row?.[column]));
    const columns = [...fields.keys()].filter((column) => this.isNamed(fields[column]!) || hasToken(column));
    for (const row of columns.length === 0 ? [] : rows) {
      for (const column of columns) this.add(fields[column]!, row?.[column]);
      if (this.isFull) return;
    }
  }
}
