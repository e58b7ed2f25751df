// Defines the schema of the tags of steps and scenarios.

import { LIMITS } from "../defaults.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { type Schema, dictionary, leaf, readScalar, readText } from "../syntax/schema-kit.ts";
import { parseTemplate } from "../syntax/template.ts";
import { scalarJson } from "./matcher.ts";

/** The tags that results get automatically. Each maps to the hint in the error for a plan that tries to set it. */
export const BUILT_IN_TAGS: ReadonlyMap<string, string> = new Map([
  ["scenario", "it holds the name of the scenario"],
  ["name", "write name on the step itself, outside tags"],
  ["protocol", "it holds the protocol of the step"],
  ["method", "it holds the method of the step"],
  ["status", "it holds the status of the response"],
  ["expected_response", "list the expected statuses under expect.status"],
  ["check", "it holds the name of a check"],
]);

/** Prometheus reserves the label names that begin with two underscores. */
const NAME = /^(?!__)[A-Za-z_]\w*$/;

function readName(input: unknown): Read<unknown> {
  const name = readText(LIMITS.tagNameLength)(input);
  if (!name.ok) return name;
  const hint = BUILT_IN_TAGS.get(name.value);
  if (hint !== undefined) return bad(`is a built-in tag and cannot be set: ${hint}, or choose another name`);
  if (NAME.test(name.value)) return name;
  const valid = name.value
    .replace(/\W+/g, "_")
    .replace(/^_+/, "")
    .replace(/^\d|^$/, "tag_$&");
  return bad(`must be letters, digits and _, and not begin with a digit or __, as a Prometheus label; write ${valid}`);
}

export function readTagValue(input: unknown): Read<unknown> {
  const scalar = readScalar(input);
  const text = scalar.ok ? readText(LIMITS.tagValueLength)(String(scalar.value)) : scalar;
  if (!text.ok) return text;
  if (/\p{Cc}/u.test(text.value) || !text.value.isWellFormed())
    return bad(`must be printable text on one line, but is ${shown(input)}`);
  if (text.value === "__other__") return bad("must not be __other__, which stands for the values that did not fit");
  const parts = parseTemplate(text.value);
  return parts.ok ? good(input) : parts;
}

export function tags(description: string): Schema {
  const value = leaf(readTagValue, scalarJson, "The value of the tag, as a template.");
  return dictionary(description, readName, value, { min: 1, max: LIMITS.tags });
}
