// Defines the parts of a step's schema that several protocols share.

import { LIMITS } from "../defaults.ts";
import { HEADER_VALUE_PATTERN, REFUSED_HEADERS } from "../syntax/headers.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import {
  type Schema,
  dictionary,
  leaf,
  list,
  oneOf,
  optional,
  orList,
  readMatch,
  readScalar,
  readText,
} from "../syntax/schema-kit.ts";
import { type TemplatePart, parseTemplate, stringsIn } from "../syntax/template.ts";
import { TOKEN, positiveDuration } from "./expect.ts";
import { scalarJson } from "./matcher.ts";
import { tags } from "./tags.ts";

/** These headers frame the HTTP message. Only the client sets them, since a wrong value could corrupt the connection. */
const FRAMING_HEADERS = ["content-length", "connection", "te", "trailer"];

export function readTemplate(max: number): (input: unknown) => Read<TemplatePart[]> {
  return (input) => {
    const text = readText(max)(input);
    return text.ok ? parseTemplate(text.value) : text;
  };
}

export function template(description: string, max: number): Schema {
  return leaf(readTemplate(max), { type: "string", minLength: 1, maxLength: max }, description);
}

/** Reads a string, number or boolean and parses its text as a single-line template. */
export function readScalarTemplate(input: unknown): Read<TemplatePart[]> {
  const scalar = readScalar(input);
  if (!scalar.ok) return scalar;
  const text = String(scalar.value);
  return /[\r\n\0]/.test(text) ? bad("must be on one line") : parseTemplate(text);
}

/** Validates the literal text of a header value. The values of variables are checked when the request is sent. */
export function readHeaderValue(input: unknown): Read<unknown> {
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
  return (
    stringsIn(input)
      .values()
      .map(parseTemplate)
      .find(({ ok }) => !ok) ?? good(input)
  );
}

export function readHeaderName(input: unknown): Read<unknown> {
  const name = readMatch(TOKEN, "a header name")(input);
  if (!name.ok) return name;
  const key = name.value.toLowerCase();
  if (!FRAMING_HEADERS.includes(key) && !REFUSED_HEADERS.has(key)) return name;
  return bad(`is set by the generator itself; leave ${name.value} out`);
}

export function nameOfStep(otherwise: string): Schema {
  const json = { type: "string", minLength: 1, maxLength: LIMITS.nameLength };
  return leaf(
    readText(LIMITS.nameLength),
    json,
    `The name of the step in results, metrics and thresholds. It must be unique in the plan. Default: ${otherwise}.`,
  );
}

const TIMEOUT = positiveDuration(
  "The time after which the step fails with a timeout, counted from its start to the last byte. Default: `30s`.",
);

const FAILURE = oneOf(["error", "status", "check", "capture"], "One kind of failure.");
const FAILURES = list("A list of kinds of failure.", FAILURE, 1, 4);
const ONE_FAILURE = oneOf(
  ["any", "none", "error", "status", "check", "capture"],
  "One kind of failure, or all or none.",
);
const FAIL_ON = orList(
  "The failures that end the iteration as failed: `error`, `status`, `check`, `capture`, a list of these, `any` or " +
    "`none`. Default: `none`, but `any` in `setup`, `vuSetup` and `teardown`.",
  ONE_FAILURE,
  FAILURES,
);

/** The steps of every protocol end with these keys. */
export const COMMON_KEYS = {
  timeout: optional(TIMEOUT),
  failOn: optional(FAIL_ON),
  tags: optional(tags("Tags for the results of the step. The values are templates.")),
};

const HEADER_VALUE = leaf(
  readHeaderValue,
  scalarJson,
  "The header value, as a template. If a variable inserts a line break, NUL or another character that is not " +
    "allowed in a header, the request is not sent and fails with an error of kind `other`.",
);

export function headers(description: string, readName = readHeaderName): Schema {
  return dictionary(description, readName, HEADER_VALUE, { max: 100 });
}
