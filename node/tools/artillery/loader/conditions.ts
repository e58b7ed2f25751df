// Converts the expressions of `ifTrue` and of the `jmespath` expectation to those of a plan, token by token.

import { parseExpression } from "../../../plan/syntax/expression.ts";
import { quoted } from "../plan/values.ts";
import type { Place } from "./notes.ts";
import type { Scope } from "./scope.ts";
import { grouped, variableOf } from "./templates.ts";

const FILTREX_TOKEN = /\d+(?:\.\d+)?|[A-Za-z_$][\w$.]*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[=!<>~]=|\S/g;
const JMESPATH_TOKEN =
  /[A-Za-z_]\w*(?:\.[A-Za-z_]\w*|\[-?\d+\])*|(?:\[-?\d+\]|@)(?:\.\w+|\[-?\d+\])*|`[^`]*`|'[^']*'|[=!<>]=|&&|\|\||\S/g;
/**
 * Marks an `or` token that must be output as `and`. `asInJavaScript` sets this marker when it rewrites `x or y` to
 * `isNonZero or !isTrue and y`.
 */
const OR_ELSE = "or ";
const COMPARISON = /^(?:[=!<>]=|[<>])$/;

function valid(tokens: readonly (string | null)[]): string | null {
  if (tokens.includes(null)) return null;
  const text = tokens.reduce(
    (before: string, token) => before + (/(?:^|[([!])$/.test(before) || /^[)\],]$/.test(token!) ? "" : " ") + token!,
    "",
  );
  return parseExpression(text).ok ? text : null;
}

/** Converts an `ifTrue` expression to a plan's condition. Records a refusal and returns null if it cannot. */
export function conditionOf(written: unknown, scope: Scope, at: Place): string | null {
  const tokens: string[] = String(written).match(FILTREX_TOKEN) ?? [];
  /** A stack with one entry per open parenthesis. An entry is true if the parenthesis starts the list after an `in`. */
  const open: boolean[] = [];
  const converted = tokens.map((token, i) => {
    if (token === "") return token;
    if (token === OR_ELSE) return "and";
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
    // In `ifTrue`, Artillery does not treat `a.b` as a property access, so a name with a dot has no value.
    const value = name.includes(".") ? null : variableOf(name, scope);
    if (value === null)
      at.note(
        `"${name}" is not a variable at this point, so it has no value, as under Artillery; check its spelling, or set it earlier`,
      );
    return value === null ? "null" : asInJavaScript(grouped(value), i, tokens);
  });
  const condition = valid(converted.filter((token) => token !== ""));
  if (condition === null)
    at.refuseForPlan(
      "has no equivalent; a condition may have variables, literals, arithmetic, comparisons, in, and, or and not",
    );
  return condition;
}

/**
 * Converts the variable `x` at `tokens[i]` so that it behaves as in filtrex, Artillery's expression library. filtrex
 * has JavaScript's operators, but `and` and `or` convert their result to a number, so a string counts as false. May
 * overwrite the tokens after `i`.
 */
function asInJavaScript(x: string, i: number, tokens: string[]): string {
  const [before = "(", after = ")", number, end = ")"] = [-1, 1, 2, 3].map((offset) => tokens[i + offset]?.trim());
  const isEnd = (token: string): boolean => [")", "and", "or"].includes(token);
  const isTrue = `(${x} or (${x} | json) in ['"0"', '"false"', '[]'])`;
  const isNonZero = `(${x} > 0 or ${x} < 0 or (${x} | json) == 'true')`;
  if (before === "not") return isTrue;
  if (!["(", "and", "or"].includes(before)) return x;
  if (/^[=!]=$/.test(after) && (number === "0" || number === "1") && isEnd(end)) {
    tokens.fill("", i + 1, i + 3);
    return `${after === "==" ? "" : "!"}(${x} in ${number === "0" ? "[0, false, '']" : "[1, true]"})`;
  }
  if (!isEnd(after) || (tokens[i - 1] === "(" && after === ")")) return x;
  if (before === "and" || (before === "or" && after !== "and")) return isNonZero;
  if (after !== "or") return isTrue;
  tokens[i + 1] = OR_ELSE;
  return `${isNonZero} or !${isTrue}`;
}

/**
 * Converts a JMESPath expression to a plan's condition, or returns null if it is unsupported. `capture` is called with
 * each JSON path, and returns the name of a variable that holds the value at that path.
 */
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
