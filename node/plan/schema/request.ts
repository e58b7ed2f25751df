// Schema of an HTTP request; and what it has in common with calls of other protocols.

import { LIMITS } from "../defaults.ts";
import { IS_VALUE, REFUSED_HEADERS } from "../syntax/headers.ts";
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

export const METHODS = ["get", "post", "put", "patch", "delete", "head", "options"] as const;
const BODIES = ["json", "body", "form"];
/** They frame the message: the generator writes them, and a plan that did could desynchronise the connection. */
const FRAMING_HEADERS = ["content-length", "connection", "te", "trailer"];

function readTemplate(most: number): (input: unknown) => Read<unknown> {
  return (input) => {
    const text = readText(most)(input);
    return text.ok ? parseTemplate(text.value) : text;
  };
}

export function template(description: string, most: number): Schema {
  return leaf(readTemplate(most), { type: "string", minLength: 1, maxLength: most }, description);
}

/** A scalar whose text form is a template. */
function readScalarTemplate(input: unknown): Read<TemplatePart[]> {
  const scalar = readScalar(input);
  if (!scalar.ok) return scalar;
  const text = String(scalar.value);
  return /[\r\n\0]/.test(text) ? bad("must be on one line") : parseTemplate(text);
}

/** What variables bring in is known, and judged, only when the request is made. */
function readHeaderValue(input: unknown): Read<unknown> {
  const read = readScalarTemplate(input);
  if (!read.ok) return read;
  const literal = read.value.filter((part) => typeof part === "string").join("");
  const stranger = [...literal].find((character) => !IS_VALUE.test(character));
  if (stranger === undefined) return read;
  return bad(`has ${shown(stranger)}, which no header can carry; encode it as the target expects`);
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
  return bad(`is up to the generator itself; leave ${name.value} out`);
}

const METHOD_ENTRIES = Object.fromEntries(
  METHODS.map((method) => {
    const url = template(
      `URL of a ${method.toUpperCase()} request: /path on the first target, or absolute on any target. Values of ` +
        "{{ variables }} are percent-encoded: in the path all but letters, digits, - . _ ~ and /, after ? as " +
        "encodeURIComponent does. At its very beginning or in its origin a variable is inserted as it is, so that it " +
        "can hold an absolute URL; a URL that leads to no target of the plan is not requested",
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
    `what summaries call the request, unique in the plan; default: ${otherwise}`,
  );
}

export const TIMEOUT = positiveDuration("longest time from the start of the request to the last byte; default 30s");

const HEADER_VALUE = leaf(
  readHeaderValue,
  scalarJson,
  "value of the header, a template; where a variable brings in a line break, NUL or another character that a " +
    "header cannot carry, the request is not sent and counts as failed, with an error of kind other",
);

export function headers(description: string, readName = readHeaderName): Schema {
  return dictionary(description, readName, HEADER_VALUE, { most: 100 });
}

const REQUEST_ENTRIES = {
  ...METHOD_ENTRIES,
  name: optional(nameOfStep("METHOD url")),
  headers: optional(headers("request headers")),
  json: optional(
    leaf(
      readTemplatesWithin,
      {},
      "any value: sent as JSON, with content-type application/json; its texts are templates, in which values of " +
        "{{ variables }} are escaped as inside a JSON string",
    ),
  ),
  body: optional(
    template(
      "text of the request body, a template. With a JSON content-type values of {{ variables }} are escaped as " +
        "inside a JSON string (numbers, true and false stay as they are, and need no quotes around them), with " +
        "application/x-www-form-urlencoded they are percent-encoded, else they are inserted as they are",
      LIMITS.textBytes,
    ),
  ),
  form: optional(
    dictionary(
      "fields, sent as application/x-www-form-urlencoded; their names are templates too",
      readTemplate(LIMITS.nameLength),
      leaf(
        readScalarTemplate,
        scalarJson,
        "value of the field, a template; values of {{ variables }} are percent-encoded",
      ),
      { least: 1, most: 100 },
    ),
  ),
  expect: optional(EXPECT),
  capture: optional(CAPTURE),
  timeout: optional(TIMEOUT),
};

export const REQUEST = struct(`a request: exactly one of ${METHODS.join(", ")}`, REQUEST_ENTRIES, (input) => {
  const faults = exactlyOne(METHODS)(input);
  // A misspelt method is reported as an unknown key already.
  const known = Object.keys(REQUEST_ENTRIES);
  const misspelt = Object.keys(input).some(
    (key) => !known.includes(key) && METHODS.includes(nearest(key, known) as "get"),
  );
  const bodies = present(input, BODIES);
  return [
    ...(misspelt && present(input, METHODS).length === 0 ? [] : faults),
    ...(bodies.length > 1 ? [`must have at most one of json, body, form; has ${bodies.join(" and ")}`] : []),
  ];
});
