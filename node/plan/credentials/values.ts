// Decides which values are credentials. Every source of a run, and `job`, asks `credentialsIn`.

import { percentDecoded } from "../../common/percent-decoded.ts";
import { isCredentialName, MASK, maskText } from "../syntax/secrets.ts";

/** Each value takes about 100 bytes and a microsecond in every load thread, so one source gives no more than this. */
export const MAX_VALUES = 100_000;
/** Searching a text for the credentials inside it takes microseconds, so only this many texts of a source are searched. */
const MAX_TEXTS = 5000;
/** A longer value would fit in no header. */
const MAX_CHARS = 65_536;

/** Unlike an `api_key`, a `key` or a `project_key` usually names an object, and a `session` a kind of session. */
const VAGUE_NAME = /(?<!(?:api|app|access|auth|client|license|private|secret|subscription)[^a-z]?)key$|session$/i;
const LIKE_A_KEY = /^(?=.*\d)(?=.*[a-z])(?!.*\.[a-z]{2,4}$).{12}|^(?=.*[a-z][A-Z].*[a-z][A-Z])[a-zA-Z]{20}/;
/** A name such as `PASSWORD_FILE` or `secretName` says where a credential is kept. */
const LOCATION_NAME = /(?:file|path|dir|name|ref|url|length)$/i;
const PATH = /^(?:[.~]{0,2}\/|[A-Z]:\\)[\w./\\ -]*$/;
/** Matches a value that a tool computes from others, and those that only switch something on or off. */
const NO_VALUE = /\{\{.*\}\}|\$\{.*\}|^(?:true|false|on|off|null|none|undefined|)$/is;
const SCHEME = /^(Bearer|Basic|Token) +(.+)$/i;
const COMMAND_LINE_FLAG = /^-(?:[JDG]|-)([\w.-]+)=(.*)$/s;
const NAME_AT_END = /([\w.%[\]-]+)(?:=|"\s*:\s*")$/;

/**
 * Returns the credentials in a value: all of it if its variable, column, header or member is named like one, and otherwise
 * those inside it, such as the password of a URL.
 */
export function credentialsIn(name: string, value: string): string[] {
  if (value.length > MAX_CHARS) return [];
  if (/^(?:set-)?cookie$/i.test(name) && value.includes("="))
    return [...value.matchAll(/([^=;\s]+)="?([^;"]*)/g)].flatMap(([, key, text]) =>
      credentialsIn(isCredentialName(key!) ? key! : "key", text!),
    );
  const isNamed = isCredentialName(name) && !LOCATION_NAME.test(name) && !value.includes("://");
  if (!isNamed) return insideOf(value);
  const isPath = PATH.test(value) && (name === "PWD" || !/[A-Z]/.test(value.slice(1)));
  if (isPath || NO_VALUE.test(value) || (VAGUE_NAME.test(name) && !LIKE_A_KEY.test(value))) return [];
  const [, scheme, token = value] = SCHEME.exec(value) ?? [];
  if (scheme?.toLowerCase() !== "basic") return [token];
  return [token, passwordOf(Buffer.from(token, "base64").toString())];
}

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

/** Collects the credentials of one source, such as a file or the result of a setup. */
export class Found {
  readonly #values = new Set<string>();
  readonly #names = new Map<string, boolean>();
  #texts = 0;

  get values(): string[] {
    return [...this.#values];
  }

  get isFull(): boolean {
    return this.#values.size >= MAX_VALUES;
  }

  add(name: string, value: unknown): void {
    if (this.isFull || (typeof value !== "string" && typeof value !== "number")) return;
    const text = String(value);
    if (!this.isNamed(name) && (!mayHaveInside(text) || this.#texts++ >= MAX_TEXTS)) return;
    for (const credential of credentialsIn(name, text)) this.#values.add(credential);
  }

  isNamed(name: string): boolean {
    return this.#names.getOrInsertComputed(name, isCredentialName);
  }

  /** Adds all that is in plain data. The items of a list such as `tokens`, and the cells of a table, have names too. */
  addAll(data: unknown, name = "", depth = 0): this {
    if (typeof data !== "object" || data === null) this.add(name, data);
    else if (depth > 100) return this;
    else if (Array.isArray(data)) for (const item of data) this.addAll(item, name.replace(/s$/, ""), depth + 1);
    else {
      const { fields, rows, name: ownName, value } = data as Record<string, unknown>;
      const isTable = Array.isArray(fields) && Array.isArray(rows);
      if (isTable) this.addRows(fields.map(String), rows);
      if (typeof ownName === "string") this.add(ownName, value);
      if (!isTable) for (const [key, item] of Object.entries(data)) this.addAll(item, key, depth + 1);
    }
    return this;
  }

  addRows(fields: readonly string[], rows: Iterable<readonly unknown[]>): void {
    const columns = [...fields.keys()].filter((column) => this.isNamed(fields[column]!));
    for (const row of columns.length === 0 ? [] : rows) {
      for (const column of columns) this.add(fields[column]!, row?.[column]);
      if (this.isFull) return;
    }
  }
}
