// Converts Artillery's templates to a plan's templates. Artillery does not escape the values that it inserts. If a
// template is just one variable, the result has the type of that variable.

import { literal } from "../../../loader/convert/plan-text.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { keysOf, mapTexts, quoted } from "../plan/values.ts";
import type { Place } from "./notes.ts";
import type { Scope, Value } from "./scope.ts";

/** Matches a function call or a variable. Artillery leaves any other text between braces unchanged. */
const PLACEHOLDER = /\{\{\s*(\$\w+)\s*\(([\w,\s]*)\)\s*\}\}|\{\{\{?([\s$\w.[\]'"-]+)\}\}\}?/g;
const ENVIRONMENT = /\{\{\s*\$(?:processEnvironment|env)\.([A-Za-z_]\w*)\s*\}\}/g;
const NAME = /^[A-Za-z_]\w*$/;

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * A part of a template: literal text or a placeholder. `isCall` is true for a function call, whose result is text.
 * `value` is null if the variable is not defined.
 */
type Piece = string | { readonly value: Value | null; readonly isCall: boolean };

function piecesOf(text: string, scope: Scope, at: Place): Piece[] {
  const pieces: Piece[] = [];
  let end = 0;
  const addText = (literal: string): void => {
    const left = /\{\{[^{}]*\}\}/.exec(literal)?.[0];
    if (left !== undefined) at.note(`Artillery does not fill in ${left}, so it is sent as it is written`);
    if (literal !== "") pieces.push(literal);
  };
  for (const match of text.matchAll(PLACEHOLDER)) {
    const [whole, name, args, path] = match;
    addText(text.slice(end, match.index));
    const value = name === undefined ? variableOf(path!.trim(), scope) : callOf(name, args!, at);
    if (value === null && name === undefined)
      at.note(`nothing defines ${whole} at this point, so it is undefined, as it is under Artillery`);
    pieces.push({ value, isCall: name !== undefined });
    end = match.index + whole.length;
  }
  addText(text.slice(end));
  return pieces;
}

/** Returns the value of a path such as `user.tags[0]` or `$env.TOKEN`, or null if no such variable is defined. */
export function variableOf(path: string, scope: Scope): Value | null {
  const keys = keysOf(path);
  const [first, second] = keys;
  if ((first === "$env" || first === "$processEnvironment") && keys.length === 2 && NAME.test(String(second)))
    return { expression: `env.${second}`, kind: "text" };
  // Try the longest prefix first, because the name of a captured variable may contain dots.
  for (let length = keys.length; length > 0; length--) {
    const value = scope.get(keys.slice(0, length).join("."));
    if (value === null) continue;
    if (length === keys.length) return value;
    const members = keys
      .slice(length)
      .map((key) => (typeof key === "number" ? `[${key}]` : NAME.test(key) ? `.${key}` : `[${quoted(key)}]`));
    const base = NAME.test(value.expression) ? value.expression : `(${value.expression})`;
    return { expression: base + members.join(""), kind: "any", isOptional: true, isNullable: true };
  }
  return null;
}

function callOf(name: string, written: string, at: Place): Value | null {
  const args = written.trim() === "" ? [] : written.split(",").map(Number);
  if (name !== "$randomNumber" && name !== "$randomString")
    at.refuse(`${name}() is unknown; the functions of Faker need config.plugins.fake-data`);
  else if (!args.every(Number.isSafeInteger)) at.refuse(`${name}() takes only whole numbers`);
  else if (name === "$randomString") return { expression: `randomString(${args[0] ?? 10})`, kind: "plain" };
  else {
    const bounds = args.length < 2 ? [0, args[0] ?? 1] : args.slice(0, 2);
    return { expression: `randomInt(${Math.min(...bounds)}, ${Math.max(...bounds)})`, kind: "plain" };
  }
  return null;
}

function joined(pieces: readonly Piece[], isRaw: boolean, absent: string): string {
  const texts = pieces.map((piece, i) => {
    if (typeof piece === "string") return literal(piece, i + 1 < pieces.length);
    const { value } = piece;
    if (value === null) return absent;
    return `{{ ${value.expression}${fallbackOf(value, absent)}${isRaw && value.kind !== "plain" ? " | raw" : ""} }}`;
  });
  return texts.join("");
}

/** Returns template filters that print `absent` for a missing value. A null value goes through `json` to print "null". */
function fallbackOf({ expression, isOptional, isNullable }: Value, absent: string): string {
  if (isOptional !== true) return "";
  return `${isNullable === true && absent !== "" ? ` | default(${expression} | json)` : ""} | default('${absent}')`;
}

/** Converts a template whose result is text. Set `isRaw` where a plan would otherwise escape the values. */
export function template(written: unknown, scope: Scope, at: Place, isRaw = false): string {
  const text = typeof written === "object" ? JSON.stringify(written) : String(written);
  return joined(piecesOf(text, scope, at), isRaw, "undefined");
}

/** Converts the value of a header or query parameter. A value that is just one undefined variable becomes empty. */
export function field(written: unknown, scope: Scope, at: Place): string {
  const pieces = piecesOf(String(written ?? ""), scope, at);
  return joined(pieces, false, pieces.length === 1 ? "" : "undefined");
}

/** Converts a form field. A list is joined with commas, as in Artillery. A plan would repeat the field instead. */
export function formField(written: unknown, scope: Scope, at: Place): string {
  if (typeof written !== "string") return template(Array.isArray(written) ? written.join(",") : written, scope, at);
  const pieces = piecesOf(written, scope, at);
  const value = pieces.length === 1 && typeof pieces[0] === "object" ? pieces[0].value : null;
  if (value?.kind !== "any") return joined(pieces, false, "undefined");
  const expression = `${value.expression} | join(',') | default(${value.expression})`;
  return joined([{ value: { ...value, expression }, isCall: false }], false, "undefined");
}

/** Converts the templates in a JSON value. `filter` is appended to a string that is just one variable, to keep its type. */
export function jsonValue(written: unknown, scope: Scope, at: Place, filter = " | json"): unknown {
  if (Array.isArray(written)) return written.map((each, i) => jsonValue(each, scope, at.below(i), filter) ?? null);
  if (isMap(written)) {
    const entries = Object.entries(written).map(([key, each]) => [
      template(key, scope, at),
      jsonValue(each, scope, at.below(key), filter),
    ]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }
  if (typeof written !== "string") return written;
  const pieces = piecesOf(written, scope, at);
  const [only] = pieces;
  if (pieces.length !== 1 || typeof only === "string") return joined(pieces, false, "undefined");
  const { value, isCall } = only!;
  if (value === null) return undefined;
  if (isCall) return `{{ ${value.expression}${filter === "" ? " | string" : ""} }}`;
  if (value.kind === "text" && value.typed === undefined && value.isOptional !== true)
    return `{{ ${value.expression} }}`;
  return `{{ ${value.typed ?? value.expression}${value.isOptional === true ? " | default(null)" : ""}${filter} }}`;
}

/** Converts a template to a plan expression. A lone variable keeps its type, and anything else becomes text. */
export function expressionOf(written: unknown, scope: Scope, at: Place): string {
  if (typeof written !== "string") return JSON.stringify(written ?? null);
  const pieces = piecesOf(written, scope, at);
  const parts = pieces.map((piece) => {
    if (typeof piece === "string") return quoted(piece);
    const { value, isCall } = piece;
    if (pieces.length === 1) return value === null ? "null" : grouped(value, isCall ? " | string" : "");
    return value === null ? "'undefined'" : grouped(value, fallbackOf(value, "undefined"));
  });
  return parts.length < 2 ? (parts[0] ?? "''") : `concat(${parts.join(", ")})`;
}

/** Returns the typed expression of a value, in parentheses if it needs them next to an operator. */
export function grouped(value: Value, filter = ""): string {
  const expression = (value.typed ?? value.expression) + filter;
  return expression.includes(" ") ? `(${expression})` : expression;
}

export function hasTemplate(value: unknown): boolean {
  return JSON.stringify(value ?? null).includes("{{");
}

/**
 * Replaces `{{ $env.NAME }}` in a setting whose value the converter needs right away. A variable that is not set is
 * rewritten to `{{ env.NAME }}`, the syntax of a plan.
 */
export function setting(written: unknown, env: Environment): unknown {
  return mapTexts(written, (text) => text.replace(ENVIRONMENT, (_, name: string) => env[name] ?? `{{ env.${name} }}`));
}

/** Rewrites a setting's environment variables to `{{ env.NAME }}`, for the plan to fill in later. */
export function lateSetting(written: string): string {
  return setting(written, {}) as string;
}

/** Replaces each `{{ env.NAME }}` in `late` with its value from `env`. A variable that is not set becomes empty. */
export function presentOf(late: string, env: Environment): string {
  return late.replace(/\{\{ env\.(\w+) \}\}/g, (_, name: string) => env[name] ?? "");
}

/** Refuses a setting that is not of the `wanted` kind. */
export function refuseSetting(value: unknown, wanted: string, at: Place): void {
  const name = /\{\{ env\.(\w+) \}\}/.exec(String(value))?.[1];
  if (name === undefined) at.refuse(`must be ${wanted}, but is ${JSON.stringify(value ?? null).slice(0, 60)}`);
  else at.refuse(`needs the environment variable ${name}; set it, or give -e ${name}=VALUE`);
}
