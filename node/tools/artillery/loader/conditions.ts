// Converts the expressions of `ifTrue` and of the `jmespath` expectation to those of a plan, token by token.

import { parseExpression } from "../../../plan/syntax/expression.ts";
import type { Place } from "./notes.ts";
import type { Scope } from "./scope.ts";
import { grouped, variableOf } from "./templates.ts";
import { quoted } from "./values.ts";

const FILTREX_TOKEN = /\d+(?:\.\d+)?|[A-Za-z_$][\w$.]*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[=!<>~]=|\S/g;
const JMESPATH_TOKEN =
  /[A-Za-z_]\w*(?:\.[A-Za-z_]\w*|\[-?\d+\])*|(?:\[-?\d+\]|@)(?:\.\w+|\[-?\d+\])*|`[^`]*`|'[^']*'|[=!<>]=|&&|\|\||\S/g;
const COMPARISON = /^(?:[=!<>]=|[<>])$/;

function valid(tokens: readonly (string | null)[]): string | null {
  if (tokens.includes(null)) return null;
  const text = tokens.reduce(
    (before: string, token) => before + (/(?:^|[([!])$/.test(before) || /^[)\],]$/.test(token!) ? "" : " ") + token!,
    "",
  );
  return parseExpression(text).ok ? text : null;
}

/** Returns the condition of a plan, or null after refusing one that has no equivalent. */
export function conditionOf(written: unknown, scope: Scope, at: Place): string | null {
  const tokens = String(written).match(FILTREX_TOKEN) ?? [];
  /** For each open parenthesis, true if it holds the list of an `in`. */
  const open: boolean[] = [];
  const converted = tokens.map((token, i) => {
    if (token === "(") {
      open.push(tokens[i - 1] === "in");
      return open.at(-1)! ? "[" : "(";
    }
    if (token === ")") return open.pop() === true ? "]" : ")";
    if (token === "not") return tokens[i + 1] === "in" ? null : "!";
    if (/^(?:\d.*|and|or|in|[-+*/%,])$/.test(token) || COMPARISON.test(token)) return token;
    if (/^".*"$/.test(token)) return quoted(token.slice(1, -1).replace(/\\(.)/g, "$1"));
    if (!/^(?:[A-Za-z_$]|'.*')/.test(token) || tokens[i + 1] === "(") return null;
    const name = token.replace(/^'|'$/g, "");
    // Artillery looks a name up as a whole, so a dot in it finds nothing.
    const value = name.includes(".") ? null : variableOf(name, scope);
    if (value === null) at.note(`${name} is not a variable at this point, so it has no value, as under Artillery`);
    return value === null ? "null" : grouped(value);
  });
  const condition = valid(converted);
  if (condition === null)
    at.refuse(
      "has no equivalent; a condition may have variables, literals, arithmetic, comparisons, in, and, or and not",
    );
  return condition;
}

/** `capture` returns the variable for a JSON path. Returns null for more than paths, comparisons, logic and length(). */
export function jmespathOf(written: string, capture: (path: string) => string): string | null {
  const tokens = written.match(JMESPATH_TOKEN) ?? [];
  const converted = tokens.map((token, i) => {
    if (COMPARISON.test(token) || /^(?:&&|\|\||[!()])$/.test(token)) return token;
    if (/^'.*'$/.test(token)) return quoted(token.slice(1, -1));
    if (/^`(?:-?[\d.]+|true|false|null|"[^"]*")`$/.test(token)) return token.slice(1, -1);
    if (tokens[i + 1] === "(") return token === "length" ? token : null;
    if (!/^(?:[A-Za-z_@]|\[.)/.test(token)) return null;
    return capture(/^[@[]/.test(token) ? `$${token.replace("@", "")}` : `$.${token}`);
  });
  return valid(converted);
}
