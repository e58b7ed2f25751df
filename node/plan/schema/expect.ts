// Schema of what an answer must be and what is taken from it; and the kinds of values that steps of all protocols have.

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

export const readIdentifier = readMatch(IDENTIFIER, "letters, digits and _ (at most 64, no digit first)");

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

/** What a check compares with. It is literal: a template in it would be compared as it stands, so it is refused. */
function literal(read: (input: unknown) => Read<unknown>, json: object, description: string): Schema {
  const check = (input: unknown): Read<unknown> => {
    const outcome = read(input);
    if (!outcome.ok || typeof input !== "string" || !input.includes("{{")) return outcome;
    return bad(`must be literal: variables are not filled in here, but it is ${shown(input)}`);
  };
  return leaf(check, json, description);
}

function readJsonPath(input: unknown): Read<unknown> {
  const path = typeof input === "string" ? parseJsonPath(input) : null;
  return path === null ? bad(`must be ${JSON_PATH_HELP}, is ${shown(input)}`) : good(path);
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
const statusCode = leaf(readStatus, statusJson, "a status code");
const statusCodes = list("status codes", statusCode, 1, 100);
const contains = literal(readText(10_000), { type: "string", minLength: 1 }, "text that the body must contain");
const containsMap = struct("what the body must be", { contains });

/** Checks that answers of several protocols may have. */
export const CHECKS = {
  body: optional(
    choice("text that the body must contain", [contains, containsMap], (input) =>
      isMap(input) ? containsMap : contains,
    ),
  ),
  json: optional(
    dictionary(
      "JSON path -> value that must stand there",
      readJsonPath,
      literal(readExpected, { type: ["string", "number", "boolean", "null"] }, "text, number, true/false or null"),
      { least: 1, most: 100 },
    ),
  ),
  headers: optional(
    dictionary("header name -> its value", anyHeaderName, literal(readScalar, scalarJson, "the value"), {
      least: 1,
      most: 100,
    }),
  ),
  maxDuration: optional(
    positiveDuration("longest time from the start of the request to the last byte of the response"),
  ),
};

export const EXPECT = struct("what the response must be; each entry is a check", {
  status: optional(
    choice("status code, or a list of codes of which it must be one", [statusCode, statusCodes], (input) =>
      Array.isArray(input) ? statusCodes : statusCode,
    ),
  ),
  json: CHECKS.json,
  body: CHECKS.body,
  headers: CHECKS.headers,
  maxDuration: CHECKS.maxDuration,
});

const SOURCES = {
  json: optional(leaf(readJsonPath, { type: "string" }, `${JSON_PATH_HELP}`)),
  header: optional(leaf(anyHeaderName, { type: "string" }, "name of a response header")),
  regex: optional(
    leaf(
      readRegex,
      { type: "string", maxLength: LIMITS.regexLength },
      "regular expression; its first group, or the whole match",
    ),
  ),
};

/** `sources`: what answers of the protocol have. */
export function captures(sources: readonly (keyof typeof SOURCES)[]): Schema {
  const entries = Object.fromEntries(sources.map((source) => [source, SOURCES[source]]));
  return dictionary(
    "variable -> where in the response its value comes from; later steps use it as {{ variable }}",
    readIdentifier,
    struct(`exactly one of ${sources.join(", ")}`, entries, exactlyOne(sources)),
    { least: 1, most: 100 },
  );
}

export const CAPTURE = captures(["json", "header", "regex"]);
