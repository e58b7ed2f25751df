// Defines the schema of checks (`expect`) and captures, and the value types that the steps of all protocols share.

import { LIMITS } from "../defaults.ts";
import { JSON_PATH_HELP, parseJsonPath } from "../syntax/json-path.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import {
  type Schema,
  choice,
  dictionary,
  exactlyOne,
  isMap,
  leaf,
  list,
  optional,
  readInteger,
  readMatch,
  readScalar,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { DURATION_PATTERN, readDuration, readPositiveDuration } from "../syntax/units.ts";

export const TOKEN = /^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,100}$/;
const IDENTIFIER = /^[A-Za-z_][A-Za-z0-9_]{0,63}$/;

export const readIdentifier = readMatch(IDENTIFIER, "letters, digits and _ (at most 64, not starting with a digit)");

const durationJson = {
  anyOf: [
    { type: "string", pattern: DURATION_PATTERN },
    { type: "number", minimum: 0 },
  ],
};

export function duration(description: string): Schema {
  return leaf((input) => readDuration(input), durationJson, description);
}

export function positiveDuration(description: string): Schema {
  return leaf((input) => readPositiveDuration(input), durationJson, description);
}

export const anyHeaderName = readMatch(TOKEN, "a header name");
export const scalarJson = { type: ["string", "number", "boolean"] };

/** Defines the expected value of a check. Variables are not expanded in expected values, so a template is rejected. */
function literal(read: (input: unknown) => Read<unknown>, json: object, description: string): Schema {
  const check = (input: unknown): Read<unknown> => {
    const outcome = read(input);
    if (!outcome.ok || typeof input !== "string" || !input.includes("{{")) return outcome;
    return bad(`must be literal, because variables are not expanded in checks, but is ${shown(input)}`);
  };
  return leaf(check, json, description);
}

function readJsonPath(input: unknown): Read<unknown> {
  const path = typeof input === "string" ? parseJsonPath(input) : null;
  return path === null ? bad(`must be ${JSON_PATH_HELP}, but is ${shown(input)}`) : good(path);
}

function readRegex(input: unknown): Read<unknown> {
  const text = readText(LIMITS.regexLength)(input);
  if (!text.ok) return text;
  try {
    return good(new RegExp(text.value));
  } catch (error) {
    return bad(`must be a regular expression: ${error instanceof Error ? error.message : String(error)}`);
  }
}

const readExpected = (input: unknown): Read<unknown> => (input === null ? good(input) : readScalar(input));
const readStatus = readInteger(100, 599);
const statusJson = { type: "integer", minimum: 100, maximum: 599 };
const statusCode = leaf(readStatus, statusJson, "An HTTP status code.");
const statusCodes = list("A list of accepted HTTP status codes.", statusCode, 1, 100);
const contains = literal(
  readText(10_000),
  { type: "string", minLength: 1 },
  "Text that the response body must contain.",
);
const containsMap = struct("The long form of the body check.", { contains });

/** The checks that several protocols have in common. */
export const CHECKS = {
  body: optional(
    choice("Text that the response body must contain.", [contains, containsMap], (input) =>
      isMap(input) ? containsMap : contains,
    ),
  ),
  json: optional(
    dictionary(
      "Maps a JSON path to the value that the response body must have at that path.",
      readJsonPath,
      literal(
        readExpected,
        { type: ["string", "number", "boolean", "null"] },
        "The expected value: text, a number, true, false or null.",
      ),
      { min: 1, max: 100 },
    ),
  ),
  headers: optional(
    dictionary(
      "Maps a response header name to the exact value that the header must have.",
      anyHeaderName,
      literal(readScalar, scalarJson, "The expected value of the header."),
      {
        min: 1,
        max: 100,
      },
    ),
  ),
  maxDuration: optional(
    positiveDuration("The maximum time from the start of the request to the last byte of the response."),
  ),
};

export const EXPECT = struct("Checks on the response. Each entry is counted as a separate check.", {
  status: optional(
    choice(
      "The expected status code, or a list of accepted codes. Any other status also fails the request.",
      [statusCode, statusCodes],
      (input) => (Array.isArray(input) ? statusCodes : statusCode),
    ),
  ),
  json: CHECKS.json,
  body: CHECKS.body,
  headers: CHECKS.headers,
  maxDuration: CHECKS.maxDuration,
});

const SOURCES = {
  json: optional(leaf(readJsonPath, { type: "string" }, `The value in the JSON body at ${JSON_PATH_HELP}.`)),
  header: optional(leaf(anyHeaderName, { type: "string" }, "The name of a response header.")),
  regex: optional(
    leaf(
      readRegex,
      { type: "string", maxLength: LIMITS.regexLength },
      "A regular expression that searches the body. The value is its first group, or the whole match if it has no " +
        "group.",
    ),
  ),
};

/** Defines the `capture` key for a protocol whose responses offer the given `sources`. */
export function captures(sources: readonly (keyof typeof SOURCES)[]): Schema {
  const entries = Object.fromEntries(sources.map((source) => [source, SOURCES[source]]));
  return dictionary(
    "Maps a variable name to the part of the response that sets it. Later steps use it as `{{ name }}`.",
    readIdentifier,
    struct(`The source of the value: exactly one of ${sources.join(", ")}.`, entries, exactlyOne(sources)),
    { min: 1, max: 100 },
  );
}

export const CAPTURE = captures(["json", "header", "regex"]);
