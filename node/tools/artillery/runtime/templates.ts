// Fills in Artillery's templates, without escaping. A template that is just one variable keeps that variable's type. A
// missing variable inside other text becomes "undefined".

import { memoized } from "../../../engine/javascript/memoized.ts";
import type { Loose } from "./bundle.ts";

export interface TemplateContext {
  vars: Loose;
  funcs: Loose;
}

const CALL = /\{\{\s*(\$\w+)\s*\(([\w,\s]*)\)\s*\}\}/;
const VARIABLE = /\{\{\{?([\s$\w.[\]'"-]+)\}\}\}?/;
/** A variable's value may contain templates too. This limit stops a variable that refers to itself. */
const MAX_DEPTH = 10;
/** The cache of parsed templates is cleared at this size, because hooks can create any number of templates. */
const MAX_CACHED = 5000;
const ALPHABET = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

/** Parses a template into alternating text and variable paths. Returns null if the template calls a function. */
const partsOf = memoized(MAX_CACHED, (text: string): string[] | null =>
  CALL.test(text) ? null : text.split(VARIABLE).map((part, i) => (i % 2 === 0 ? part : part.trim())),
);

export const FUNCTIONS = {
  $randomNumber(min?: number, max?: number): number {
    const [a, b] = max === undefined ? [0, min ?? 1] : [min ?? 0, max];
    return Math.min(a, b) + Math.floor(Math.random() * (Math.abs(b - a) + 1));
  },
  $randomString(length = 10): string {
    let text = "";
    while (text.length < length) text += ALPHABET[Math.floor(Math.random() * ALPHABET.length)];
    return text;
  },
};

/** Returns a deep copy of `value`, with the templates in its strings and keys filled in. */
// oxlint-disable-next-line typescript/no-explicit-any
export function fill(value: unknown, context: TemplateContext, depth = 0): any {
  if (typeof value === "string") return value.includes("{{") ? fillText(value, context, depth) : value;
  if (Array.isArray(value)) return value.map((each) => fillMember(each, context, depth));
  if (!isPlain(value)) return value;
  const copy: Loose = {};
  for (const key in value) copy[key.includes("{{") ? fill(key, context) : key] = fillMember(value[key], context, depth);
  return copy;
}

/** Fills in a member of an object or array. If the member is a variable that holds an object, fills in that object too. */
function fillMember(value: unknown, context: TemplateContext, depth: number): unknown {
  const filled = fill(value, context, depth);
  const isBrought = typeof value === "string" && typeof filled === "object" && depth < MAX_DEPTH;
  return isBrought ? fill(filled, context, depth + 1) : filled;
}

function fillText(text: string, context: TemplateContext, depth: number): unknown {
  const parts = partsOf(text);
  if (parts === null) return fillCall(text, context, depth);
  if (parts.length === 1) return text;
  if (parts.length === 3 && parts[0] === "" && parts[2] === "") return memberOf(context.vars, parts[1]!);
  let result = parts[0]!;
  for (let i = 1; i < parts.length; i += 2) {
    const value = memberOf(context.vars, parts[i]!);
    result += (typeof value === "object" ? JSON.stringify(value) : String(value)) + parts[i + 1]!;
  }
  return depth < MAX_DEPTH ? fill(result, context, depth + 1) : result;
}

/** Fills in a function call. Only simple literals work as arguments. An unknown function gives undefined. */
function fillCall(text: string, context: TemplateContext, depth: number): unknown {
  const [call, name, list] = CALL.exec(text)!;
  const args = list!.trim() === "" ? [] : list!.split(",").map(argumentOf);
  if (typeof context.funcs[name!] !== "function") return undefined;
  const result = String(context.funcs[name!](...args));
  const rest = text.replace(call, () => result);
  return result.includes("{{") && depth >= MAX_DEPTH
    ? rest
    : fill(rest, context, depth + Number(result.includes("{{")));
}

function argumentOf(written: string): unknown {
  return /^\s*(?:\d+|true|false|null)\s*$/.test(written) ? JSON.parse(written.replace(/^\s*0+(?=\d)/, "")) : undefined;
}

export function isPlain(value: unknown): value is Loose {
  return typeof value === "object" && value !== null && value.constructor === Object;
}

/** Splits a path such as `items[0].id` or `user["first name"]` into its keys. */
export function pathOf(path: string): string[] {
  return Array.from(path.matchAll(/\[(["'])(.*?)\1\]|[^.[\]]+/g), ([word, , quoted]) => quoted ?? word);
}

/** Looks up a dotted path. A key that equals the whole path takes priority. */
export function memberOf(root: Loose, path: string): unknown {
  const whole: unknown = root[path];
  return whole !== undefined ? whole : pathOf(path).reduce<Loose | undefined>((value, key) => value?.[key], root);
}

export function setMember(root: Loose, path: string, value: unknown): void {
  const keys = path in root ? [path] : pathOf(path);
  if (keys.includes("__proto__") || keys.length === 0) return;
  const owner = keys.slice(0, -1).reduce((parent: Loose, key, i) => {
    if (typeof parent[key] !== "object" || parent[key] === null) parent[key] = /^\d+$/.test(keys[i + 1]!) ? [] : {};
    return parent[key];
  }, root);
  owner[keys.at(-1)!] = value;
}
