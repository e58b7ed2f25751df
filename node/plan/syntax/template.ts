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
      return bad(`has {{${inside.slice(0, 40)}}}, but the braces may only contain one variable name, such as {{ id }}`);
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
