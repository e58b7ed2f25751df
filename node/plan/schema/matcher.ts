// Defines the schema of a check's tests, and of the selectors that pick a value: JSONPath, CSS, XPath and regex.

import { createRequire } from "node:module";
import { LIMITS } from "../defaults.ts";
import { parseExpression } from "../syntax/expression.ts";
import { isMap } from "../syntax/is-map.ts";
import { compileJsonPath, parseJsonPath } from "../syntax/json-path.ts";
import { type Read, attempt, bad, good, shown } from "../syntax/read-result.ts";
import {
  type Schema,
  choice,
  flag,
  integer,
  leaf,
  list,
  oneOf,
  optional,
  orList,
  readMatch,
  readScalar,
  readText,
  recursive,
  struct,
} from "../syntax/schema-kit.ts";
import { parseTemplate } from "../syntax/template.ts";

const require = createRequire(import.meta.url);

export const scalarJson = { type: ["string", "number", "boolean"] };

export function readExpression(input: unknown): Read<unknown> {
  const text = readText(LIMITS.expressionLength)(input);
  return text.ok ? parseExpression(text.value) : text;
}

export function expression(description: string): Schema {
  return leaf(readExpression, { type: "string", minLength: 1 }, description);
}

export function readJsonPath(input: unknown): Read<unknown> {
  return typeof input === "string" && parseJsonPath(input) !== null ? good(input) : compileJsonPath(input);
}

export function readSelector(input: unknown): Read<unknown> {
  const text = readText(LIMITS.regexLength)(input);
  if (!text.ok) return text;
  return attempt("must be a CSS selector", () =>
    (require("css-select") as typeof import("css-select")).compile(text.value),
  );
}

export function readXPath(input: unknown): Read<unknown> {
  const text = readText(LIMITS.regexLength)(input);
  return text.ok ? (require("../syntax/xpath.ts") as typeof import("../syntax/xpath.ts")).parseXPath(text.value) : text;
}

export function readRegex(input: unknown, flags = ""): Read<RegExp> {
  const text = readText(LIMITS.regexLength)(input);
  return text.ok ? attempt("must be a regular expression", () => new RegExp(text.value, flags)) : text;
}

export const readFlags = readMatch(/^(?!.*(.).*\1)[imsu]{1,4}$/, "some of the letters i, m, s and u");
export const FLAGS = optional(
  leaf(readFlags, { type: "string" }, "The flags of `regex`: some of `i`, `m`, `s` and `u`, as in JavaScript."),
);

/** Checks `regex` together with its `flags`, because the flag `u` makes some patterns invalid. */
export function flagErrors({ regex, flags }: Readonly<Record<string, unknown>>): string[] {
  if (flags === undefined || !readFlags(flags).ok) return [];
  if (regex === undefined) return ["has flags, but no regex"];
  const read = readRegex(regex).ok ? readRegex(regex, flags as string) : null;
  return read?.ok === false ? [`has flags with which regex ${read.message}`] : [];
}

/** Defines a value that a check compares with. If it is text, it is a template. */
export function operand(read: (input: unknown) => Read<unknown>, json: object, description: string): Schema {
  const check = (input: unknown): Read<unknown> => {
    const outcome = read(input);
    return outcome.ok && typeof input === "string" ? parseTemplate(input) : outcome;
  };
  return leaf(check, json, description);
}

export const readExpected = (input: unknown): Read<unknown> => (input === null ? good(input) : readScalar(input));

function readBound(input: unknown): Read<unknown> {
  const isValid = typeof input === "number" || (typeof input === "string" && input !== "");
  return isValid ? good(input) : bad(`must be a number or text, but is ${shown(input)}`);
}

const value = (description: string): Schema =>
  operand(readExpected, { type: ["string", "number", "boolean", "null"] }, description);
const bound = (words: string): Schema =>
  optional(operand(readBound, { type: ["number", "string"] }, `The value is ${words} this.`));
const text = (description: string): Schema => optional(operand(readText(10_000), { type: "string" }, description));

const NESTED = recursive("A map of tests.", () => TESTS);
const LENGTH = integer("The exact length.", 0, Number.MAX_SAFE_INTEGER);
const OTHER = value("A value.");

const ENTRIES = {
  eq: optional(value("The value equals this.")),
  ne: optional(value("The value exists and differs from this.")),
  gt: bound("greater than"),
  gte: bound("at least"),
  lt: bound("less than"),
  lte: bound("at most"),
  in: optional(list("The value equals one of these.", OTHER, 1, 1_000)),
  prefix: text("The text begins with this."),
  suffix: text("The text ends with this."),
  contains: optional(
    operand(
      (input) => (typeof input === "string" ? readText(10_000)(input) : readScalar(input)),
      scalarJson,
      "The text contains this, the list has this element, or the object has this member.",
    ),
  ),
  regex: optional(leaf(readRegex, { type: "string" }, "This regular expression finds a match in the text.")),
  flags: FLAGS,
  exists: optional(flag("The value is there, even if it is `null`. With `false` it must be absent.")),
  type: optional(
    oneOf(
      ["string", "number", "boolean", "null", "array", "object"],
      "The JSON type of the value: `string`, `number`, `boolean`, `null`, `array` or `object`.",
    ),
  ),
  length: optional(
    choice("The number of characters, elements or members, or a map of tests for it.", [LENGTH, NESTED], (input) =>
      isMap(input) ? TESTS : LENGTH,
    ),
  ),
  not: optional(
    choice("A value or a map of tests that must not match. An absent value passes.", [OTHER, NESTED], (input) =>
      isMap(input) ? TESTS : OTHER,
    ),
  ),
};

function checkTests(input: Record<string, unknown>): string[] {
  const hasTest = Object.keys(input).some((key) => key !== "strict");
  return hasTest ? flagErrors(input) : ["must have at least one test, such as eq, gte, contains or exists"];
}

const TESTS: Schema = struct("Tests that must all pass.", ENTRIES, checkTests);

export const STRICT = optional(
  flag("If true, a failure ends the iteration as failed, and if false it does not. Default: as `failOn` says."),
);

export const MATCHER = struct("Tests that must all pass.", { ...ENTRIES, strict: STRICT }, checkTests);

const CODE = integer("An HTTP status code.", 100, 599);
const CODES = list("A list of HTTP status codes.", CODE, 1, 100);

export const STATUS_MATCHER = struct(
  "The bounds of the accepted status codes, and those that are not accepted.",
  {
    ...Object.fromEntries(["gt", "gte", "lt", "lte"].map((key) => [key, optional(integer("A bound.", 100, 600))])),
    not: optional(orList("The codes that fail.", CODE, CODES)),
  },
  (input) => (Object.keys(input).length > 0 ? [] : ["must have at least one of gt, gte, lt, lte and not"]),
);
