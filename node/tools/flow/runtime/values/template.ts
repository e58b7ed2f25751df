// Templates are compiled once per run and rendered once per request.

import { createRequire } from "node:module";
import { LoadswarmError } from "../../../../common/errors.ts";
import { type EscapeContext, SLOT, verbatim } from "../../../../plan/syntax/escape.ts";
import {
  type Placeholder,
  lastFilterOf,
  lonePlaceholder,
  parseTemplate,
  textOf as sourceOf,
} from "../../../../plan/syntax/template.ts";
import { parseJson, textOf } from "./values.ts";
import { NO_VARIABLES, type Reader, type Scope, type Variables } from "./variables.ts";

const require = createRequire(import.meta.url);

/** The code for expressions is loaded lazily, because most templates contain only plain variables. */
const expressions = (): typeof import("./expression.ts") => require("./expression.ts");

export interface Template {
  /** The whole text if it is the same throughout the run, and otherwise null. */
  readonly constant: string | null;
  /** Returns the rendered text, or null if a variable or an expression has no value. */
  render(variables: Variables): string | null;
  /** Returns the source text of the first `{{ }}` placeholder that has no value, or null if all have values. */
  missing(variables: Variables): string | null;
}

/** Compiles a template that is required: the request is not sent if the template has no value. */
export type Compile = (text: string, escapes: EscapeContext) => Template;

type Rendering = (variables: Variables) => string | null;

/**
 * Compiles a template. `context` chooses how the values of variables are escaped. Throws PLAN_INVALID for a template
 * that the plan parser would also reject.
 */
export function compileTemplate(text: string, scope: Scope, context: EscapeContext): Template {
  const parsed = parseTemplate(text);
  if (!parsed.ok) throw new LoadswarmError("PLAN_INVALID", `template ${parsed.message}`, "Correct the template.");
  let before = "";
  const parts = parsed.value.map((part) => {
    const compiled = typeof part === "string" ? part : compilePlaceholder(part, scope, context(before));
    before += typeof part === "string" ? part : SLOT;
    return compiled;
  });
  if (parts.every((part) => typeof part === "string")) {
    const constant = parts.join("");
    return { constant, render: () => constant, missing: () => null };
  }
  return {
    constant: null,
    render: (variables) => render(parts, variables),
    missing(variables) {
      const index = parts.findIndex((part) => typeof part !== "string" && part(variables) === null);
      return index < 0 ? null : sourceOf(parsed.value[index] as Placeholder);
    },
  };
}

function render(parts: readonly (string | Rendering)[], variables: Variables): string | null {
  let text = "";
  for (const part of parts) {
    const value = typeof part === "string" ? part : part(variables);
    if (value === null) return null;
    text += value;
  }
  return text;
}

/** Returns a string if the value is constant, such as a secret. Otherwise returns a function that renders it. */
function compilePlaceholder(part: Placeholder, scope: Scope, escape: ReturnType<EscapeContext>): string | Rendering {
  const read = readerOf(part, scope);
  const filter = lastFilterOf(part);
  const rendering: Rendering =
    escape === null || filter === "raw" || filter === "urlencode"
      ? (variables) => textOf(read(variables))
      : (variables) => {
          const value = textOf(read(variables));
          return value === null ? null : escape(value);
        };
  return (
    ("expression" in part && expressions().isConstant(part.expression) ? rendering(NO_VARIABLES) : null) ?? rendering
  );
}

export function readerOf(part: Placeholder, scope: Scope): Reader {
  return "variable" in part ? scope.reader(part.variable) : expressions().compileExpression(part.expression, scope);
}

/**
 * Compiles a JSON value whose strings are templates. A string that is only one placeholder keeps the type of its value.
 * A member or an element without a value becomes null.
 */
export function compileValue(value: unknown, scope: Scope): Reader {
  if (!JSON.stringify(value).includes("{{")) return () => value;
  if (Array.isArray(value)) {
    const elements = value.map((element) => compileValue(element, scope));
    return (variables) => elements.map((read) => read(variables) ?? null);
  }
  if (typeof value !== "string") {
    const members = Object.entries(value as object).map(
      ([name, member]) => [compileTemplate(name, scope, verbatim), compileValue(member, scope)] as const,
    );
    return (variables) =>
      Object.fromEntries(members.map(([name, read]) => [name.render(variables) ?? "", read(variables) ?? null]));
  }
  const lone = lonePlaceholder(value);
  if (lone !== null && lastFilterOf(lone) !== "json") return readerOf(lone, scope);
  const template = compileTemplate(value, scope, verbatim);
  // A string that is only `{{ x | json }}` gives the value of `x` with its type, as it does in a JSON body.
  return lone === null
    ? (variables) => template.render(variables) ?? undefined
    : (variables) => parseJson(template.render(variables) ?? "");
}
