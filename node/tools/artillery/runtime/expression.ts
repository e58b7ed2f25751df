// Compiles the expressions of `ifTrue` and of the ensure plugin with filtrex 2, as Artillery does. A comparison gives 1 or 0.

import { createRequire } from "node:module";

const require = createRequire(import.meta.url);

export type Expression = (valueOf: (name: string) => unknown) => unknown;

/** Limits an expression's length, because parsing time grows with the square of its nesting depth. */
const MAX_LENGTH = 20_000;
const FUNCTIONS = "abs ceil floor log max min random round sqrt".split(" ");
/** Matches a string literal, or a name with an optional opening parenthesis after it. */
const NAME = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|([A-Za-z_$][\w.]*)(\s*\()?/g;
const KEYWORDS = ["and", "or", "not", "in", "of"];

/** @throws SyntaxError */
export function compileExpression(text: string): Expression {
  if (text.length > MAX_LENGTH) throw new SyntaxError(`it has more than ${MAX_LENGTH} characters`);
  const filtrex = require("filtrex") as typeof import("filtrex");
  let compiled: Expression;
  try {
    compiled = filtrex.compileExpression(text, { customProp: (name, _, valueOf) => valueOf(name) });
  } catch (cause) {
    throw new SyntaxError("it is not an expression of filtrex 2", { cause });
  }
  // Reject unknown functions now. filtrex would notice them only when the expression is evaluated.
  for (const [, name = "", call] of text.matchAll(NAME))
    if (call !== undefined && !FUNCTIONS.includes(name) && !KEYWORDS.includes(name))
      throw new SyntaxError(`${name}() is not one of ${FUNCTIONS.join(", ")}`);
  return (valueOf) => {
    // filtrex returns an error instead of throwing it.
    const value = compiled(valueOf);
    if (value instanceof Error) throw value;
    return value;
  };
}
