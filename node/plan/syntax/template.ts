// Parses templates, which are strings in which `{{ name }}` stands for a variable or another expression.

import { type Expression, type Reference, parseUpTo, referencesOf, variablesOf } from "./expression.ts";
import { type Read, bad, good, valid } from "./read-result.ts";

/** The variables that are available in every template, with their descriptions for the step reference. */
export const BUILTINS = {
  iterationInTest:
    "The number of the iteration across the whole swarm, from 0. With `constant-vus` and `ramping-vus` the " +
    "numbers are unique but have gaps.",
  vu: "The number of the VU that runs the iteration, from 0.",
  run: "The id of the run.",
  uuid: "A random UUID, new at every use.",
  randomInt: "A random integer from 0 to 2147483647, new at every use.",
} as const;

export type Builtin = keyof typeof BUILTINS;

/** The built-in variable `timestamp`. A column or capture of this name overrides it, so that older plans still work. */
export const TIMESTAMP = "timestamp";

/** One `{{ … }}`. A single name is always a variable, even `true` or `env`. `text` is the expression's source. */
export type Placeholder = { readonly variable: string } | { readonly expression: Expression; readonly text: string };

export type TemplatePart = string | Placeholder;

const REFERENCE = /^\s*([A-Za-z_][A-Za-z0-9_]*)\s*$/;
/** Matches text between braces that is probably a CSV column's name rather than an expression. */
const COLUMN_NAME = /^[\p{L}\p{N}\s_-]{1,64}$/u;
const HYPHENATED = /^\s*\w+(?:-\w+)+\s*$/;
const MAX_NAME_LENGTH = 64;

/**
 * Returns the variable for a column's name: accents are dropped, and each run of other characters becomes `_`. Returns
 * "" for a name without a Latin letter or a digit.
 */
export function variableName(column: string): string {
  const words = column.normalize("NFKD").replace(/\p{M}/gu, "").replaceAll("ß", "ss").match(/\w+/g) ?? [];
  return words.join("_").replace(/^\d/, "_$&").slice(0, MAX_NAME_LENGTH);
}

/** Returns `name`, or else the first of `name_2`, `name_3` and so on that is not taken, and marks it as taken. */
export function takeName(name: string, taken: Set<string>): string {
  let free = name;
  for (let n = 2; taken.has(free); n++) free = `${name.slice(0, MAX_NAME_LENGTH - `_${n}`.length)}_${n}`;
  taken.add(free);
  return free;
}

/** Splits a template into parts. A lone `}}` is literal text. No part is empty, and text parts are never adjacent. */
export function parseTemplate(text: string): Read<TemplatePart[]> {
  const parts: TemplatePart[] = [];
  let at = 0;
  while (at < text.length) {
    const open = text.indexOf("{{", at);
    if (open < 0) break;
    if (open > at) parts.push(text.slice(at, open));
    const close = text.indexOf("}}", open + 2);
    if (close < 0) return bad(`has "{{" without "}}" after it`);
    const inside = text.slice(open + 2, close);
    const variable = REFERENCE.exec(inside)?.[1];
    if (variable !== undefined) {
      parts.push({ variable });
      at = close + 2;
      continue;
    }
    const read = HYPHENATED.test(inside) ? bad("a subtraction needs blanks") : parseUpTo(text, open + 2, "}}");
    if (!read.ok) {
      const message = `has {{${inside.slice(0, 40)}}}, which is neither a variable such as {{ id }} nor an expression: ${read.message}`;
      const name = COLUMN_NAME.test(inside) ? variableName(inside) : "";
      return bad(name === "" ? message : `${message}; a CSV column of that name is {{ ${name} }}`);
    }
    const { expression, end } = read.value;
    parts.push({ expression, text: text.slice(open + 2, end).trim() });
    at = end + 2;
  }
  if (at < text.length) parts.push(text.slice(at));
  return good(parts);
}

function expressionOf(part: Placeholder): Expression {
  return "variable" in part ? { kind: "variable", name: part.variable } : part.expression;
}

/** Returns the text between a placeholder's braces. */
export function textOf(part: Placeholder): string {
  return "variable" in part ? part.variable : part.text;
}

export function referencesIn(parts: readonly TemplatePart[]): Reference[] {
  return parts.flatMap((part) => (typeof part === "string" ? [] : referencesOf(expressionOf(part))));
}

/** Returns the variables that a template reads. An invalid template reads none. */
export function variablesIn(template: string): string[] {
  const parts = template.includes("{{") ? parseTemplate(template) : null;
  return parts?.ok === true ? variablesOf(referencesIn(parts.value)) : [];
}

/** Returns the template with `change` applied to its literal text and its variables left as they are. */
export function mapLiterals(parts: readonly TemplatePart[], change: (text: string) => string): string {
  return parts.map((part) => (typeof part === "string" ? change(part) : `{{ ${textOf(part)} }}`)).join("");
}

/** Returns the only placeholder of a template that has no other text, or else null. */
export function lonePlaceholder(template: string): Placeholder | null {
  const parts = template.startsWith("{{") ? parseTemplate(template) : null;
  const [part, other] = parts?.ok === true ? parts.value : [];
  return typeof part === "object" && other === undefined ? part : null;
}

/** Returns the filter or function that a placeholder applies last, or null. */
export function lastFilterOf(part: Placeholder | null): string | null {
  return part !== null && "expression" in part && part.expression.kind === "call" ? part.expression.name : null;
}

/** Wraps a template whose output is already JSON, so that `jsonTemplate` puts no quotes around it. */
export class Unquoted {
  readonly template: string;

  constructor(template: string) {
    this.template = template;
  }
}

/** Serialises a value as a JSON template. Its strings and member names must be valid templates. */
export function jsonTemplate(value: unknown): string {
  if (value instanceof Unquoted) return value.template;
  if (typeof value === "string") return lastFilterOf(lonePlaceholder(value)) === "json" ? value : quoted(value);
  if (Array.isArray(value)) return `[${value.map(jsonTemplate).join(",")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const members = Object.entries(value).map(([name, member]) => `${quoted(name)}:${jsonTemplate(member)}`);
  return `{${members.join(",")}}`;
}

/** Only the literal text is escaped, because an expression may contain quotes of its own. */
function quoted(template: string): string {
  if (!template.includes("{{")) return JSON.stringify(template);
  return `"${mapLiterals(valid(parseTemplate(template)), (text) => JSON.stringify(text).slice(1, -1))}"`;
}

/** Returns the strings and the member names of a JSON value. */
export function stringsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  if (typeof value !== "object" || value === null) return [];
  return (Array.isArray(value) ? value : Object.entries(value)).flatMap(stringsIn);
}
