// Compiles the parameters under `query`. If a parameter's value is a list, the parameter is repeated for each element.

import { escapeComponent, inQuery } from "../../../../plan/syntax/escape.ts";
import { valid } from "../../../../plan/syntax/read-result.ts";
import { lastFilterOf, mapLiterals, parseTemplate, type TemplatePart } from "../../../../plan/syntax/template.ts";
import { type Compile, readerOf, type Template } from "./template.ts";
import { textOf } from "./values.ts";
import type { Scope } from "./variables.ts";

type Parameters = Pick<Template, "constant" | "render">;

/** `query` is the template of `name=value&…`. Its literal text is percent-encoded, so every `&` separates two pairs. */
export function compileQuery(query: string, compile: Compile, scope: Scope): Parameters {
  const whole = compile(query, inQuery);
  if (whole.constant !== null) return whole;
  const pairs = pairsOf(query).map((parts) => compilePair(parts, compile, scope));
  return {
    constant: null,
    render(variables) {
      let text = "";
      for (const render of pairs) {
        const pair = render(variables);
        if (pair === null) return null;
        if (pair !== "") text += text === "" ? pair : `&${pair}`;
      }
      return text;
    },
  };
}

function pairsOf(query: string): TemplatePart[][] {
  const pairs: TemplatePart[][] = [[]];
  for (const part of valid(parseTemplate(query))) {
    for (const [i, piece] of (typeof part === "string" ? part.split("&") : [part]).entries()) {
      if (i > 0) pairs.push([]);
      if (piece !== "") pairs.at(-1)!.push(piece);
    }
  }
  return pairs;
}

function compilePair(parts: readonly TemplatePart[], compile: Compile, scope: Scope): Parameters["render"] {
  const [start, value, other] = parts;
  const isLone = typeof start === "string" && start.endsWith("=") && typeof value === "object" && other === undefined;
  if (!isLone || ["raw", "urlencode"].includes(lastFilterOf(value) ?? ""))
    return compile(mapLiterals(parts, String), inQuery).render;
  const read = readerOf(value, scope);
  return (variables) => {
    const found = read(variables);
    if (Array.isArray(found)) return found.map((each) => start + escapeComponent(textOf(each) ?? "")).join("&");
    const text = textOf(found);
    return text === null ? null : start + escapeComponent(text);
  };
}
