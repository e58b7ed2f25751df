// Parses templates, which are strings in which `{{ name }}` stands for a variable.

import { type Read, bad, good } from "./read-result.ts";

/** The variables that are available in every template, with their descriptions for docs/plans.md. */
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

/** A part of a template is either literal text or a reference to a variable. */
export type TemplatePart = string | { readonly variable: string };

const REFERENCE = /^\s*([A-Za-z_][A-Za-z0-9_]*)\s*$/;
/** Text of this form between braces is more likely the name of a column than an expression. */
const COLUMN_NAME = /^[\p{L}\p{N}\s_-]{1,64}$/u;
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
    if (variable === undefined) {
      const message = `has {{${inside.slice(0, 40)}}}, but the braces may only contain one variable name, such as {{ id }}`;
      const name = COLUMN_NAME.test(inside) ? variableName(inside) : "";
      return bad(name === "" ? message : `${message}; a CSV column of that name is {{ ${name} }}`);
    }
    parts.push({ variable });
    at = close + 2;
  }
  if (at < text.length) parts.push(text.slice(at));
  return good(parts);
}

/** Returns the template with `change` applied to its literal text and its variables left as they are. */
export function mapLiterals(parts: readonly TemplatePart[], change: (text: string) => string): string {
  return parts.map((part) => (typeof part === "string" ? change(part) : `{{ ${part.variable} }}`)).join("");
}
