// Templates are compiled once per run and rendered once per request.

import { LoadswarmError } from "../../common/errors.ts";
import { parseTemplate } from "../../plan/syntax/template.ts";
import { type Escape, type EscapeContext, SLOT } from "./escape.ts";
import type { Reader, Readers, Variables } from "./variables.ts";

export interface Template {
  /** The whole text if the template uses no variable, and otherwise null. */
  readonly constant: string | null;
  /** Returns the rendered text, or null if a variable is missing because its capture failed. */
  render(variables: Variables): string | null;
}

/**
 * Compiles a template. `context` chooses how the values of variables are escaped. Throws PLAN_INVALID for a template
 * that the plan parser would also reject.
 */
export function compileTemplate(text: string, scope: Readers, context: EscapeContext): Template {
  const parsed = parseTemplate(text);
  if (!parsed.ok) throw new LoadswarmError("PLAN_INVALID", `template ${parsed.message}`, "Correct the template.");
  let before = "";
  const parts = parsed.value.map((part) => {
    const compiled = typeof part === "string" ? part : escaped(readerOf(part.variable, scope), context(before));
    before += typeof part === "string" ? part : SLOT;
    return compiled;
  });
  if (parts.every((part) => typeof part === "string")) {
    const constant = parts.join("");
    return { constant, render: () => constant };
  }
  return { constant: null, render: (variables) => render(parts, variables) };
}

function render(parts: readonly (string | Reader)[], variables: Variables): string | null {
  let text = "";
  for (const part of parts) {
    const value = typeof part === "string" ? part : part(variables);
    if (value === null) return null;
    text += value;
  }
  return text;
}

function escaped(read: Reader, escape: Escape | null): Reader {
  if (escape === null) return read;
  return (variables) => {
    const value = read(variables);
    return value === null ? null : escape(value);
  };
}

function readerOf(variable: string, scope: Readers): Reader {
  const reader = scope.reader(variable);
  if (reader !== null) return reader;
  const hint = "Capture the variable in an earlier step, or add it as a column of a data table.";
  throw new LoadswarmError("PLAN_INVALID", `template uses {{ ${variable} }}, which is not defined`, hint);
}
