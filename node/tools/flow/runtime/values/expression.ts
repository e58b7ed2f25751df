// Compiles expressions into functions once per run.

import { type Expression, type Operator, parseExpression, referencesOf } from "../../../../plan/syntax/expression.ts";
import { valid } from "../../../../plan/syntax/read-result.ts";
import { GENERATORS, IMPLEMENTATIONS, finite } from "./functions.ts";
import { areEqual, compare, contains, isTruthy, memberOf, numberOf } from "./values.ts";
import type { Reader, Scope } from "./variables.ts";

/** A string result above this length is treated as missing. Otherwise chained filters could keep doubling its size. */
const MAX_RESULT_CHARS = 16_777_216;

const OPERATORS: Readonly<Record<Operator, (a: Reader, b: Reader) => Reader>> = {
  or: (a, b) => (variables) => isTruthy(a(variables)) || isTruthy(b(variables)),
  and: (a, b) => (variables) => isTruthy(a(variables)) && isTruthy(b(variables)),
  "==": (a, b) => (variables) => areEqual(a(variables), b(variables)),
  "!=": (a, b) => (variables) => !areEqual(a(variables), b(variables)),
  "<": (a, b) => (variables) => compare(a(variables), b(variables)) < 0,
  "<=": (a, b) => (variables) => compare(a(variables), b(variables)) <= 0,
  ">": (a, b) => (variables) => compare(a(variables), b(variables)) > 0,
  ">=": (a, b) => (variables) => compare(a(variables), b(variables)) >= 0,
  in: (a, b) => (variables) => contains(b(variables), a(variables)),
  "+": (a, b) => (variables) => finite(numberOf(a(variables)) + numberOf(b(variables))),
  "-": (a, b) => (variables) => finite(numberOf(a(variables)) - numberOf(b(variables))),
  "*": (a, b) => (variables) => finite(numberOf(a(variables)) * numberOf(b(variables))),
  "/": (a, b) => (variables) => finite(numberOf(a(variables)) / numberOf(b(variables))),
  "%": (a, b) => (variables) => finite(numberOf(a(variables)) % numberOf(b(variables))),
};

/** Compiles an expression that is written without braces, such as a condition. It must already be validated. */
export function compileText(text: string, scope: Scope): Reader {
  return compileExpression(valid(parseExpression(text)), scope);
}

/** Throws PLAN_INVALID for a variable that is not defined. */
export function compileExpression(expression: Expression, scope: Scope): Reader {
  if (expression.kind === "variable") return scope.reader(expression.name);
  if (!("args" in expression)) {
    const value = expression.kind === "literal" ? expression.value : scope.constant(expression);
    return () => value;
  }
  const args = expression.args.map((each) => compileExpression(each, scope));
  const [first, second] = args as [Reader, Reader];
  switch (expression.kind) {
    case "list":
      return (variables) => args.map((read) => read(variables) ?? null);
    case "member":
      return (variables) => memberOf(first(variables), second(variables));
    case "not":
      return (variables) => !isTruthy(first(variables));
    case "operator":
      return OPERATORS[expression.operator](first, second);
    case "call":
      return compileCall(IMPLEMENTATIONS[expression.name], args);
  }
}

function compileCall(implementation: (...args: unknown[]) => unknown, args: readonly Reader[]): Reader {
  const [only] = args;
  return (variables) => {
    try {
      const result =
        args.length === 1 ? implementation(only!(variables)) : implementation(...args.map((read) => read(variables)));
      return typeof result === "string" && result.length > MAX_RESULT_CHARS ? undefined : result;
    } catch (error) {
      // V8 throws a RangeError for a string that is too long and for JSON that is nested too deeply.
      if (error instanceof RangeError) return undefined;
      throw error;
    }
  };
}

/** Returns true if an expression has the same value throughout a run. */
export function isConstant(expression: Expression): boolean {
  return !generates(expression) && referencesOf(expression).every(({ kind }) => kind !== "variable");
}

function generates(expression: Expression): boolean {
  if (expression.kind === "call" && GENERATORS.has(expression.name)) return true;
  return "args" in expression && expression.args.some(generates);
}
