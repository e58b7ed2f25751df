// Defines the schema of checks (`expect`), and the value types that the steps of all protocols share.

import { isMap } from "../syntax/is-map.ts";
import {
  type Schema,
  choice,
  dictionary,
  integer,
  leaf,
  list,
  optional,
  orList,
  orMap,
  readMatch,
  readScalar,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { DURATION_PATTERN, readDuration, readPositiveDuration } from "../syntax/units.ts";
import {
  MATCHER,
  STATUS_MATCHER,
  expression,
  operand,
  readExpected,
  readJsonPath,
  readSelector,
  readXPath,
  scalarJson,
} from "./matcher.ts";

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
  return leaf(readDuration, durationJson, description);
}

export function positiveDuration(description: string): Schema {
  return leaf(readPositiveDuration, durationJson, description);
}

export const anyHeaderName = readMatch(TOKEN, "a header name");

const statusCode = integer("An HTTP status code.", 100, 599);
const statusCodes = list("A list of accepted HTTP status codes.", statusCode, 1, 100);
const EXPECTED = orMap(
  "The expected value, or a map of tests.",
  operand(readExpected, { type: ["string", "number", "boolean", "null"] }, "Text, a number, true, false or null."),
  MATCHER,
);
const EXPECTED_TEXT = orMap(
  "The expected text, or a map of tests.",
  operand(readScalar, scalarJson, "The text."),
  MATCHER,
);
const CONDITION = expression("A condition.");
const CONDITIONS = list("A list of conditions.", CONDITION, 1, 100);
const SOME = { min: 1, max: 100 };

/** The checks that several protocols have in common. */
export const CHECKS = {
  body: optional(
    orMap(
      "Text that the response body must contain, or a map of tests.",
      operand(readText(10_000), { type: "string", minLength: 1 }, "Text that the response body must contain."),
      MATCHER,
    ),
  ),
  bodySize: optional(
    orMap(
      "The number of bytes in the body after decompression, or a map of tests.",
      integer("The number of bytes.", 0, Number.MAX_SAFE_INTEGER),
      MATCHER,
    ),
  ),
  json: optional(
    dictionary(
      "Maps a JSON path to the value that the body must have there, or to a map of tests.",
      readJsonPath,
      EXPECTED,
      SOME,
    ),
  ),
  headers: optional(
    dictionary(
      "Maps a response header name to its exact value, or to a map of tests.",
      anyHeaderName,
      EXPECTED_TEXT,
      SOME,
    ),
  ),
  maxDuration: optional(
    positiveDuration("The maximum time from the start of the request to the last byte of the response."),
  ),
  that: optional(
    orList("A condition that must hold after the step's captures, or a list of them.", CONDITION, CONDITIONS),
  ),
};

export const EXPECTED_STATUS = optional(
  choice(
    "The expected status code, a list of accepted codes, or a map such as `{ lt: 400 }` or `{ not: 500 }`. Any " +
      "other status also fails the request.",
    [statusCode, statusCodes, STATUS_MATCHER],
    (input) => (Array.isArray(input) ? statusCodes : isMap(input) ? STATUS_MATCHER : statusCode),
  ),
);

const { json, body, bodySize, maxDuration, that } = CHECKS;
/** The checks on a reply that has no headers. */
export const REPLY_CHECKS = { json, body, bodySize, maxDuration, that };

export const EXPECT = struct("Checks on the response. Each entry is counted as a separate check.", {
  status: EXPECTED_STATUS,
  json,
  body,
  bodySize,
  headers: CHECKS.headers,
  contentType: optional(
    leaf(
      readMatch(
        /^(?:json|[\w.+-]{1,100}\/[\w.+-]{1,100})$/,
        "json, or a media type without parameters such as text/html",
      ),
      { type: "string" },
      "The media type of the response, whatever its parameters. `json` stands for every JSON type.",
    ),
  ),
  css: optional(
    dictionary(
      "Maps a CSS selector to the text of the first element that it finds, or to a map of tests.",
      readSelector,
      EXPECTED_TEXT,
      SOME,
    ),
  ),
  xpath: optional(
    dictionary(
      "Maps an XPath to the text of the first node that it finds in an XML body, or to a map of tests.",
      readXPath,
      EXPECTED_TEXT,
      SOME,
    ),
  ),
  maxDuration,
  that,
});
