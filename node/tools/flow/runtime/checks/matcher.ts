// Compiles the tests of a check, such as comparisons and lengths, into one function.

import type { Matcher } from "../../../../plan/types.ts";
import { compileValue } from "../values/template.ts";
import { areEqual, compare, contains, lengthOf, textOf } from "../values/values.ts";
import type { Scope, Variables } from "../values/variables.ts";

/** `value` is undefined if it is missing from the response. */
export type Test = (value: unknown, variables: Variables) => boolean;

export interface Subject {
  /** True for a JSON value, which equals a literal only if the types match. For other values, "1" also equals 1. */
  readonly isTyped: boolean;
  /** True if the value is a list of all matches. A test such as `gt` must then hold for each, and fails on an empty list. */
  readonly isMany: boolean;
}

type Relation = (value: unknown, operand: unknown) => boolean;

/** Strict equality, except that an integer too large for a double is compared with `expected` as a digit string. */
export function isSameJson(value: unknown, expected: unknown): boolean {
  return (JSON.isRawJSON(value) ? value.rawJSON : value) === expected;
}

function ofText(test: (text: string, part: string) => boolean): Relation {
  return (value, operand) => value !== null && operand !== null && test(textOf(value) ?? "", textOf(operand) ?? "");
}

const RELATIONS = {
  gt: (value, bound) => compare(value, bound) > 0,
  gte: (value, bound) => compare(value, bound) >= 0,
  lt: (value, bound) => compare(value, bound) < 0,
  lte: (value, bound) => compare(value, bound) <= 0,
  prefix: ofText((text, part) => text.startsWith(part)),
  suffix: ofText((text, part) => text.endsWith(part)),
} as const satisfies Record<string, Relation>;

export function compileMatcher(matcher: Matcher, subject: Subject, scope: Scope): Test {
  const { exists, type, length, not, contains: part } = matcher;
  const { isTyped, isMany } = subject;
  const tests = valueTests(matcher, isTyped, scope).map((test): Test => {
    if (!isMany) return (value, variables) => value !== undefined && test(value, variables);
    return (list, variables) => Array.isArray(list) && list.length > 0 && list.every((value) => test(value, variables));
  });
  if (exists !== undefined)
    tests.push((value) => (value !== undefined && !(isMany && lengthOf(value) === 0)) === exists);
  if (type !== undefined) tests.push((value) => typeOf(value) === type);
  if (part !== undefined) {
    const equals = equalityFor(part, isTyped);
    tests.push(against(part, scope, (value, operand) => contains(value, operand, equals)));
  }
  if (length !== undefined) {
    const test = compileMatcher(asMatcher(length), { isTyped: false, isMany: false }, scope);
    tests.push((value, variables) => test(lengthOf(value), variables));
  }
  if (not !== undefined) {
    const test = compileMatcher(asMatcher(not), subject, scope);
    tests.push((value, variables) => !test(value, variables));
  }
  return tests.length === 1 ? tests[0]! : (value, variables) => tests.every((test) => test(value, variables));
}

/** Returns the tests that look at a single value. */
function valueTests(matcher: Matcher, isTyped: boolean, scope: Scope): Test[] {
  const { eq, ne, regex, flags } = matcher;
  const equalTo = (expected: unknown): Test => against(expected, scope, equalityFor(expected, isTyped));
  const tests = Object.entries(RELATIONS).flatMap(([key, relation]) => {
    const operand = matcher[key as keyof typeof RELATIONS];
    return operand === undefined ? [] : against(operand, scope, relation);
  });
  if (eq !== undefined) tests.push(equalTo(eq));
  if (ne !== undefined) tests.push(against(ne, scope, (value, other) => !equalityFor(ne, isTyped)(value, other)));
  const options = matcher.in?.map(equalTo);
  if (options !== undefined) tests.push((value, variables) => options.some((test) => test(value, variables)));
  const pattern = regex === undefined ? null : new RegExp(regex, flags);
  if (pattern !== null) tests.push((value) => value !== null && isFound(pattern, textOf(value) ?? ""));
  return tests;
}

/** If `expected` is a template, compares loosely, because a variable may hold a number as text. */
function equalityFor(expected: unknown, isTyped: boolean): Relation {
  return isTyped && !(typeof expected === "string" && expected.includes("{{")) ? isSameJson : areEqual;
}

/** Builds a test that compares a value with `operand`. It fails if `operand` is a template with no value. */
function against(operand: unknown, scope: Scope, relation: Relation): Test {
  const read = compileValue(operand, scope);
  return (value, variables) => {
    const other = read(variables);
    return other !== undefined && relation(value, other);
  };
}

function asMatcher(written: NonNullable<Matcher["not"]> | null): Matcher {
  return typeof written === "object" && written !== null ? written : { eq: written };
}

function typeOf(value: unknown): string {
  return value === null ? "null" : Array.isArray(value) ? "array" : JSON.isRawJSON(value) ? "number" : typeof value;
}

/** Tests `pattern`. A regex group that repeats very often overflows V8's stack, which is treated as no match. */
function isFound(pattern: RegExp, text: string): boolean {
  try {
    return pattern.test(text);
  } catch {
    return false;
  }
}
