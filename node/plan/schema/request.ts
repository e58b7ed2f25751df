// Defines the schema of an HTTP request step, and the parts that steps of other protocols reuse.

import { LIMITS } from "../defaults.ts";
import { HEADER_VALUE_PATTERN, REFUSED_HEADERS } from "../syntax/headers.ts";
import { type Read, bad, shown } from "../syntax/read-result.ts";
import {
  type Schema,
  dictionary,
  exactlyOne,
  leaf,
  optional,
  present,
  readMatch,
  readScalar,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { nearest } from "../syntax/suggest.ts";
import { type TemplatePart, parseTemplate } from "../syntax/template.ts";
import { CAPTURE, EXPECT, TOKEN, positiveDuration, scalarJson } from "./expect.ts";
import { STEP_TAGS } from "./tags.ts";

export const METHODS = ["get", "post", "put", "patch", "delete", "head", "options"] as const;
const BODIES = ["json", "body", "form"];
/**
 * These headers frame the message. The generator sets them, because a wrong value could desynchronise the connection.
 */
const FRAMING_HEADERS = ["content-length", "connection", "te", "trailer"];

function readTemplate(max: number): (input: unknown) => Read<unknown> {
  return (input) => {
    const text = readText(max)(input);
    return text.ok ? parseTemplate(text.value) : text;
  };
}

export function template(description: string, max: number): Schema {
  return leaf(readTemplate(max), { type: "string", minLength: 1, maxLength: max }, description);
}

/** Reads a string, number or boolean and parses its text as a single-line template. */
function readScalarTemplate(input: unknown): Read<TemplatePart[]> {
  const scalar = readScalar(input);
  if (!scalar.ok) return scalar;
  const text = String(scalar.value);
  return /[\r\n\0]/.test(text) ? bad("must be on one line") : parseTemplate(text);
}

/** Validates the literal text of a header value. The values of variables are checked when the request is sent. */
function readHeaderValue(input: unknown): Read<unknown> {
  const read = readScalarTemplate(input);
  if (!read.ok) return read;
  const literal = read.value.filter((part) => typeof part === "string").join("");
  const forbidden = [...literal].find((character) => !HEADER_VALUE_PATTERN.test(character));
  if (forbidden === undefined) return read;
  return bad(
    `has the character ${shown(forbidden)}, which is not allowed in a header; encode it as the target expects`,
  );
}

export function readTemplatesWithin(input: unknown): Read<unknown> {
  const read = parseTemplate(JSON.stringify(input));
  return read.ok ? read : bad(read.message.replaceAll('\\"', '"'));
}

export function readHeaderName(input: unknown): Read<unknown> {
  const name = readMatch(TOKEN, "a header name")(input);
  if (!name.ok) return name;
  const key = name.value.toLowerCase();
  if (!FRAMING_HEADERS.includes(key) && !REFUSED_HEADERS.has(key)) return name;
  return bad(`is set by the generator itself; leave ${name.value} out`);
}

const METHOD_ENTRIES = Object.fromEntries(
  METHODS.map((method) => {
    const url = template(
      `The URL to request with ${method.toUpperCase()}, as a template: a path on the first target, or an absolute URL on ` +
        "any target. Variable values are percent-encoded, except at the very start of the URL and in its origin.",
      8_192,
    );
    return [method, optional(url)];
  }),
);

export function nameOfStep(otherwise: string): Schema {
  const json = { type: "string", minLength: 1, maxLength: LIMITS.nameLength };
  return leaf(
    readText(LIMITS.nameLength),
    json,
    `The name of the step in results, metrics and thresholds. It must be unique in the plan. Default: ${otherwise}.`,
  );
}

export const TIMEOUT = positiveDuration(
  "The time after which the step fails with a timeout, counted from its start to the last byte. Default: `30s`.",
);

const HEADER_VALUE = leaf(
  readHeaderValue,
  scalarJson,
  "The header value, as a template. If a variable inserts a line break, NUL or another character that is not " +
    "allowed in a header, the request is not sent and fails with an error of kind `other`.",
);

export function headers(description: string, readName = readHeaderName): Schema {
  return dictionary(description, readName, HEADER_VALUE, { max: 100 });
}

const REQUEST_ENTRIES = {
  ...METHOD_ENTRIES,
  name: optional(nameOfStep("the method and the URL, with credentials masked")),
  headers: optional(headers("The request headers. The values are templates.")),
  json: optional(
    leaf(
      readTemplatesWithin,
      {},
      "A request body of any shape, sent as `application/json`. Its strings are templates, in which variable values " +
        "are JSON-escaped.",
    ),
  ),
  body: optional(
    template(
      "The request body as a text template. Variable values are JSON-escaped inside the strings of a JSON body, " +
        "percent-encoded in an `application/x-www-form-urlencoded` body, and inserted unchanged elsewhere.",
      LIMITS.textBytes,
    ),
  ),
  form: optional(
    dictionary(
      "Form fields, sent as `application/x-www-form-urlencoded`. Names and values are templates.",
      readTemplate(LIMITS.nameLength),
      leaf(readScalarTemplate, scalarJson, "The field value, as a template. Variable values are percent-encoded."),
      { min: 1, max: 100 },
    ),
  ),
  expect: optional(EXPECT),
  capture: optional(CAPTURE),
  timeout: optional(TIMEOUT),
  tags: optional(STEP_TAGS),
};

export const REQUEST = struct(
  `An HTTP request. It has exactly one of ${METHODS.join(", ")}.`,
  REQUEST_ENTRIES,
  (input) => {
    const errors = exactlyOne(METHODS)(input);
    // A misspelt method is already reported as an unknown key, so the missing method is not reported as well.
    const known = Object.keys(REQUEST_ENTRIES);
    const misspelt = Object.keys(input).some(
      (key) => !known.includes(key) && METHODS.includes(nearest(key, known) as "get"),
    );
    const bodies = present(input, BODIES);
    return [
      ...(misspelt && present(input, METHODS).length === 0 ? [] : errors),
      ...(bodies.length > 1 ? [`must have at most one of json, body, form, but has ${bodies.join(" and ")}`] : []),
    ];
  },
);
