// Converts Artillery's templates to those of a plan. Artillery escapes nothing, and a lone variable keeps its type.

import { literal } from "../../../loader/convert/plan-text.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import type { Place } from "./notes.ts";
import type { Scope, Value } from "./scope.ts";
import { keysOf, mapTexts, quoted } from "./values.ts";

/** Artillery leaves other text between braces as it is. */
const PLACEHOLDER = /\{\{\s*(\$\w+)\s*\(([\w,\s]*)\)\s*\}\}|\{\{\{?([\s$\w.[\]'"-]+)\}\}\}?/g;
const ENVIRONMENT = /\{\{\s*\$(?:processEnvironment|env)\.([A-Za-z_]\w*)\s*\}\}/g;
const NAME = /^[A-Za-z_]\w*$/;

export type Environment = Readonly<Record<string, string | undefined>>;

/** `isCall` is set for a function, whose result is always text. A null value is a variable that nothing defines. */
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
  // A capture may have a dot in its name.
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

/** A plan's `default` replaces null too, which only `json` tells from a missing value. */
function fallbackOf({ expression, isOptional, isNullable }: Value, absent: string): string {
  if (isOptional !== true) return "";
  return `${isNullable === true && absent !== "" ? ` | default(${expression} | json)` : ""} | default('${absent}')`;
}

/** Converts a template that gives text. `isRaw` is for the places where a plan would escape the values. */
export function template(written: unknown, scope: Scope, at: Place, isRaw = false): string {
  const text = typeof written === "object" ? JSON.stringify(written) : String(written);
  return joined(piecesOf(text, scope, at), isRaw, "undefined");
}

/** Converts the value of a header or a parameter, which is empty if it is only a variable without a value. */
export function field(written: unknown, scope: Scope, at: Place): string {
  const pieces = piecesOf(String(written ?? ""), scope, at);
  return joined(pieces, false, pieces.length === 1 ? "" : "undefined");
}

/** Artillery joins a list in a form with commas, where a plan would repeat the name. */
export function formField(written: unknown, scope: Scope, at: Place): string {
  if (typeof written !== "string") return template(Array.isArray(written) ? written.join(",") : written, scope, at);
  const pieces = piecesOf(written, scope, at);
  const value = pieces.length === 1 && typeof pieces[0] === "object" ? pieces[0].value : null;
  if (value?.kind !== "any") return joined(pieces, false, "undefined");
  const expression = `${value.expression} | join(',') | default(${value.expression})`;
  return joined([{ value: { ...value, expression }, isCall: false }], false, "undefined");
}

/** Converts a JSON value whose strings and keys are templates. Under `json`, a plan needs a filter to keep a type. */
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

/** Returns an expression with the value of a template, which has the type of a lone variable and is otherwise text. */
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

/** Returns the typed expression of a value in a form that can stand beside any operator. */
export function grouped(value: Value, filter = ""): string {
  const expression = (value.typed ?? value.expression) + filter;
  return expression.includes(" ") ? `(${expression})` : expression;
}

export function hasTemplate(value: unknown): boolean {
  return JSON.stringify(value ?? null).includes("{{");
}

/**
 * Fills the environment variables into a setting that the conversion computes with. One that is not set becomes a
 * plan's `{{ env.NAME }}`.
 */
export function setting(written: unknown, env: Environment): unknown {
  return mapTexts(written, (text) => text.replace(ENVIRONMENT, (_, name: string) => env[name] ?? `{{ env.${name} }}`));
}

/** Converts a setting that the plan itself fills in, such as the target. */
export function lateSetting(written: string): string {
  return setting(written, {}) as string;
}

/** Returns what a late setting would be with these environment variables. */
export function presentOf(late: string, env: Environment): string {
  return late.replace(/\{\{ env\.(\w+) \}\}/g, (_, name: string) => env[name] ?? "");
}

/** Refuses a setting that is not of the `wanted` kind. */
export function refuseSetting(value: unknown, wanted: string, at: Place): void {
  const name = /\{\{ env\.(\w+) \}\}/.exec(String(value))?.[1];
  if (name === undefined) at.refuse(`must be ${wanted}, but is ${JSON.stringify(value ?? null).slice(0, 60)}`);
  else at.refuse(`needs the environment variable ${name}; set it, or give -e ${name}=VALUE`);
}
