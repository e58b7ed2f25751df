// Makes example values from the schemas of an API's description, and finds the ids in them.
//
// A schema may be circular, or ask for a billion elements, so every walk here has a budget.

import { sample } from "openapi-sampler";
import { isMap, mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { isIdName, subjectOf, wordsOf } from "./names.ts";
import type { Values } from "./recorded.ts";

const MAX_NODES = 300;
const MAX_DEPTH = 8;
const MAX_ITEMS = 3;
const MAX_CHARS = 1000;
const COPIED = [
  "type",
  "format",
  "readOnly",
  "minimum",
  "maximum",
  "exclusiveMinimum",
  "exclusiveMaximum",
  "maxLength",
];
/** These members of a response hold its content, and the others describe the page. */
const WRAPPER = /^(?:data|results?|items|content|values?|records|entries|payload|hits)$/i;
/** APIs call the same id differently in a path and in a response. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = { index: ["number"], username: ["login"], pk: ["id"] };

export const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);

/** Such a member tells one object from another, so it is sent even where it is optional. */
export const isLabel = (name: string): boolean => /^(?:name|title|label|slug|username)$/i.test(name);

/** Returns the value that a schema, a parameter or a media type gives as an example or a default, if any. */
export function statedValueOf(owner: unknown): unknown {
  const { example, examples, default: usual, const: fixed, enum: choices, "x-example": other } = mapOrEmpty(owner);
  const first = Array.isArray(examples) ? examples[0] : mapOrEmpty(Object.values(mapOrEmpty(examples))[0])["value"];
  return example ?? other ?? first ?? fixed ?? usual ?? listOf(choices)[0] ?? undefined;
}

/** Returns a value with only the required members and labels. Those that must match a pattern or be a file go into `unknown`. */
export function exampleOf(schema: unknown, unknown: Set<string>, name = "the body"): unknown {
  const options = { skipReadOnly: true, quiet: true, maxSampleDepth: 2 * MAX_DEPTH };
  try {
    return sample(bounded(schema, name, 0, { nodes: MAX_NODES, unknown }), options);
  } catch {
    unknown.add(name);
    return null;
  }
}

/** Copies as much of a schema as an example needs. */
function bounded(given: unknown, name: string, depth: number, left: { nodes: number; unknown: Set<string> }): Values {
  const schema = flattened(given);
  const stated = statedValueOf(schema);
  if (stated !== undefined) return { example: boundedValue(stated, left), readOnly: schema["readOnly"] };
  if (depth > MAX_DEPTH || --left.nodes < 0) return {};
  const isFile = schema["format"] === "binary" || schema["type"] === "file" || schema["contentMediaType"] !== undefined;
  if (given === null || isFile || schema["pattern"] !== undefined) left.unknown.add(name);
  const copy = Object.fromEntries(
    COPIED.flatMap((key) =>
      key in schema ? [[key, typeof schema[key] === "bigint" ? Number(schema[key]) : schema[key]]] : [],
    ),
  );
  copy["type"] = isFile ? "string" : [schema["type"]].flat().find((type) => type !== "null");
  if (schema["minLength"] !== undefined) copy["minLength"] = Math.min(Number(schema["minLength"]), MAX_CHARS);
  if (schema["minItems"] !== undefined) copy["minItems"] = Math.min(Number(schema["minItems"]), MAX_ITEMS);
  if (schema["items"] !== undefined) copy["items"] = bounded(schema["items"], name, depth + 1, left);
  const properties = Object.entries(mapOrEmpty(schema["properties"]));
  const required = properties.filter(
    ([key]) => listOf(schema["required"]).includes(key) || isLabel(key) || key === "data",
  );
  const members = required.map(([key, each]) => [key, bounded(each, key, depth + 1, left)]);
  return properties.length === 0 ? copy : { ...copy, type: "object", properties: Object.fromEntries(members) };
}

export function boundedValue(value: unknown, left = { nodes: MAX_NODES }, depth = 0): unknown {
  if (value instanceof Date) return value.toISOString();
  if (typeof value === "string") return value.slice(0, MAX_CHARS).toWellFormed();
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).filter(() => depth < MAX_DEPTH && left.nodes-- > 0);
  const copied = entries.map(([key, each]) => [key.slice(0, MAX_CHARS), boundedValue(each, left, depth + 1)]);
  return Array.isArray(value) ? copied.map(([, each]) => each) : Object.fromEntries(copied);
}

/** Merges the parts of `allOf` into a schema, and the first of its alternatives that is not `null`. */
export function flattened(given: unknown, seen = new Set<unknown>()): Values {
  if (!isMap(given) || seen.has(given) || seen.add(given).size > MAX_NODES) return {};
  const choice = listOf(given["oneOf"] ?? given["anyOf"]).find((each) => mapOrEmpty(each)["type"] !== "null");
  const parts = [...[...listOf(given["allOf"]), choice].map((part) => flattened(part, seen)), given];
  const properties = Object.fromEntries(parts.flatMap((part) => Object.entries(mapOrEmpty(part["properties"]))));
  const required = parts.flatMap((part) => listOf(part["required"]));
  return { ...Object.fromEntries(parts.flatMap((part) => Object.entries(part))), properties, required };
}

/**
 * Returns where a response has the value of a path's parameter, or null. `collection` is the segment before the
 * parameter. With `isList`, the response is a list of such things, and the first one is taken.
 */
export function idPathIn(
  schema: unknown,
  parameter: string,
  collection: string,
  isList: boolean,
  depth = 0,
): (string | number)[] | null {
  const { items, properties } = flattened(schema);
  const inner = (key: string | number, each: unknown, staysList: boolean): (string | number)[] | null => {
    const path = depth < MAX_ITEMS ? idPathIn(each, parameter, collection, staysList, depth + 1) : null;
    return path && [key, ...path];
  };
  if (items !== undefined) return isList ? inner(0, items, false) : null;
  const keys = Object.keys(mapOrEmpty(properties));
  // A member such as `owner` may hold a whole object, which cannot stand in a path.
  const isScalar = (key: string): boolean => flattened(mapOrEmpty(properties)[key])["type"] !== "object";
  const field = isList ? undefined : fieldFor(keys.filter(isScalar), parameter, collection);
  if (field !== undefined) return [field];
  const subject = subjectOf("", collection);
  const wrappers = keys.filter((key) => WRAPPER.test(key) || subjectOf(key, "") === subject).slice(0, MAX_ITEMS);
  return wrappers.map((key) => inner(key, mapOrEmpty(properties)[key], isList)).find((path) => path !== null) ?? null;
}

/** For `petId` that is `petId` or `id`, and for a parameter that is just called `pet` it may also be `name`. */
function fieldFor(keys: readonly string[], parameter: string, collection: string): string | undefined {
  const words = wordsOf(parameter);
  const last = words.at(-1) ?? "";
  const isSubject = !isIdName(parameter) && subjectOf(parameter, "") === subjectOf("", collection);
  const wanted = [
    words.join(""),
    last,
    subjectOf("", collection) + last,
    ...(Object.hasOwn(SYNONYMS, last) ? SYNONYMS[last]! : []),
  ];
  const all = [...wanted, ...(isSubject ? ["slug", "username", "name", "id"] : [])];
  return all.map((name) => keys.find((key) => wordsOf(key).join("") === name)).find((key) => key !== undefined);
}
