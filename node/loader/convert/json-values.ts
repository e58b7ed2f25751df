// Walks through the strings and numbers of a JSON text. It keeps no tree, and no digit of a long number is lost.

import { orElse } from "../../common/or-else.ts";

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?|-?\d[\d.eE+-]*|[[\]{},]/g;
/** A deeper value is skipped, because each value gets a copy of its path. */
const MAX_DEPTH = 50;
/** Such a member says nothing about its content. */
const WRAPPER = /^(?:data|results?|items|content|value|records|payload)$/i;

export interface JsonValue {
  /** The value lies between these offsets, without its quotes. */
  readonly from: number;
  readonly to: number;
  readonly value: string;
  readonly path: readonly (string | number)[];
  /** The name of its member, and that of the member around it unless that is only a wrapper. */
  readonly name: string;
  readonly parent: string | undefined;
}

/** Returns true for a JSON object or list. */
export function isJson(text: string): boolean {
  return /^\s*[[{]/.test(text) && orElse(() => JSON.parse(text) !== null, false);
}

export function* jsonValues(text: string): Generator<JsonValue> {
  const path: (string | number)[] = [];
  const unquoted = (token: string): string => (token.includes("\\") ? JSON.parse(token) : token.slice(1, -1));
  for (const { 0: token, 1: colon, index } of text.matchAll(TOKEN)) {
    const last = path.at(-1);
    if (token === "{" || token === "[") path.push(token === "[" ? 0 : "");
    else if (token === "}" || token === "]") path.pop();
    else if (token === ",") path[path.length - 1] = typeof last === "number" ? last + 1 : "";
    else if (colon !== undefined) path[path.length - 1] = unquoted(token.slice(0, -colon.length));
    else if (path.length <= MAX_DEPTH) {
      const quote = token[0] === '"' ? 1 : 0;
      const [name = "", outer] = path.filter((key) => typeof key === "string").reverse();
      const parent = WRAPPER.test(outer ?? "") ? undefined : outer;
      const value = quote === 1 ? unquoted(token) : token;
      yield { from: index + quote, to: index + token.length - quote, value, path: [...path], name, parent };
    }
  }
}
