// Provides the building blocks of the plan schema. They wrap valibot so that it reports every error, in the terms of a
// plan.

import * as v from "valibot";
import { isMap } from "./is-map.ts";
import { type Read, bad, good, shown } from "./read-result.ts";

export type Schema = v.GenericSchema<unknown, unknown>;
/** Validates one value. A schema uses only the verdict, and leaves the value as it was written. */
export type Reader = (input: unknown) => Read<unknown>;
export type Entries = Readonly<Record<string, Schema>>;

/** Defines a single value that `read` validates. `json` expresses the same rule, as far as JSON Schema can. */
export function leaf(read: Reader, json: object, description: string): Schema {
  return v.pipe(v.unknown(), checkOf(read), v.metadata({ ...json }), v.description(description));
}

function checkOf<T>(read: Reader): v.RawCheckAction<T> {
  return v.rawCheck<T>(({ dataset, addIssue }) => {
    const outcome = read(dataset.value);
    if (!outcome.ok) addIssue({ message: outcome.message });
  });
}

export function flag(description: string): Schema {
  const read = (input: unknown): Read<unknown> =>
    typeof input === "boolean" ? good(input) : bad(`must be true or false, but is ${shown(input)}`);
  return leaf(read, { type: "boolean" }, description);
}

/**
 * Defines a map that allows only the given keys. `check` returns additional error messages, and runs even if some
 * entries are invalid.
 */
export function struct(
  description: string,
  entries: Entries,
  check?: (input: Record<string, unknown>) => string[],
): Schema {
  // The object has no prototype, so that a key such as `toString` is also reported as unknown.
  const own = Object.assign(Object.create(null) as Entries, entries);
  const message = (issue: { expected: string | null; input: unknown }): string => {
    if (issue.expected === "Object") return `must be a map, but is ${shown(issue.input)}`;
    const key = JSON.parse(issue.expected ?? '""') as string;
    return `is missing. ${describe(entries[key])}`;
  };
  const map = v.objectWithRest(own, v.never(Object.keys(entries).join(" ")), message);
  return v.pipe(map as Schema, mapCheck(check), v.description(description));
}

function mapCheck(check: ((input: Record<string, unknown>) => string[]) | undefined): v.RawCheckAction<unknown> {
  return v.rawCheck<unknown>(({ dataset, addIssue }) => {
    if (check === undefined || !isMap(dataset.value)) return;
    for (const message of check(dataset.value)) addIssue({ message });
  });
}

/** Defines a map whose keys are validated by `readKey` and whose values all have the same schema. */
export function dictionary(
  description: string,
  readKey: Reader,
  value: Schema,
  limits: { readonly min?: number; readonly max: number },
): Schema {
  const key = v.pipe(v.string(), checkOf<string>(readKey));
  const map = v.record(key, value, (issue) => `must be a map, but is ${shown(issue.input)}`);
  const size = mapCheck((input) => {
    const count = Object.keys(input).length;
    if (count < (limits.min ?? 0)) return [`must have at least ${limits.min} entry, but has none`];
    return count > limits.max ? [`must have at most ${limits.max} entries, but has ${count}`] : [];
  });
  const json = { ...(limits.min ? { minProperties: limits.min } : {}), maxProperties: limits.max };
  return v.pipe(map as Schema, size, v.metadata(json), v.description(description));
}

export function list(description: string, item: Schema, min: number, max: number): Schema {
  const items = v.array(item, (issue) => `must be a list, but is ${shown(issue.input)}`);
  return v.pipe(
    items,
    v.minLength(min, `must have at least ${min} item${min === 1 ? "" : "s"}`),
    v.maxLength(max, (issue) => `must have at most ${max} items, but has ${issue.received}`),
    v.description(description),
  ) as Schema;
}

/**
 * Defines a value with several possible shapes. `pick` selects the shape from the input, so that errors refer to the
 * shape that the user meant.
 */
export function choice(
  description: string,
  options: readonly Schema[] | (() => readonly Schema[]),
  pick: (input: unknown) => Schema,
): Schema {
  // The JSON Schema generator calls the getter with undefined, which never occurs in a document.
  const schema = v.lazy((input) =>
    input === undefined ? v.union([...(typeof options === "function" ? options() : options)]) : pick(input),
  );
  return v.pipe(schema, v.description(description)) as Schema;
}

/** Defines a value that is either `plain` or a map. */
export function orMap(description: string, plain: Schema, map: Schema): Schema {
  return choice(description, [plain, map], (input) => (isMap(input) ? map : plain));
}

/** Defines a value that is either `one` or a list. */
export function orList(description: string, one: Schema, many: Schema): Schema {
  return choice(description, [one, many], (input) => (Array.isArray(input) ? many : one));
}

/** Defines a key that may be left out. An empty value (null) is still an error, because it is never intended. */
export function optional(schema: Schema): Schema {
  return v.optional(schema) as Schema;
}

/** Returns the entries of `keys` that the map contains. */
export function present(input: Record<string, unknown>, keys: readonly string[]): string[] {
  return keys.filter((key) => Object.hasOwn(input, key));
}

/** Returns a check that reports an error unless the map has exactly one of `keys`. */
export function exactlyOne(keys: readonly string[]): (input: Record<string, unknown>) => string[] {
  return (input) => {
    const given = present(input, keys);
    if (given.length === 1) return [];
    return [
      `must have exactly one of ${keys.join(", ")}, but has ${given.length === 0 ? "none" : given.join(" and ")}`,
    ];
  };
}

function describe(schema: Schema | undefined): string {
  return (schema && v.getDescription(schema as Parameters<typeof v.getDescription>[0])) ?? "It is required.";
}

/** Returns a reader that accepts a string of `min` to `max` characters. */
export function readText(max: number, min = 1): (input: unknown) => Read<string> {
  return (input) => {
    if (typeof input !== "string") return bad(`must be text, but is ${shown(input)}`);
    if (input.length < min) return bad("must not be empty");
    return input.length > max ? bad(`must have at most ${max} characters, but has ${input.length}`) : good(input);
  };
}

/** Returns a reader that accepts a string which matches `pattern`. `help` describes the format in the error message. */
export function readMatch(pattern: RegExp, help: string): (input: unknown) => Read<string> {
  return (input) => {
    if (typeof input === "string" && pattern.test(input)) return good(input);
    const needsQuotes = (typeof input === "number" || typeof input === "boolean") && pattern.test(String(input));
    return bad(needsQuotes ? `must be text; write "${input}" in quotes` : `must be ${help}, but is ${shown(input)}`);
  };
}

export function readInteger(min: number, max: number): (input: unknown) => Read<number> {
  return (input) =>
    typeof input === "number" && Number.isInteger(input) && input >= min && input <= max
      ? good(input)
      : bad(`must be a whole number from ${min} to ${max}, but is ${shown(input)}`);
}

export function readNumber(min: number, max: number): (input: unknown) => Read<number> {
  return (input) =>
    typeof input === "number" && input >= min && input <= max
      ? good(input)
      : bad(`must be a number from ${min} to ${max}, but is ${shown(input)}`);
}

/** Defines one of a few values that are not all words. `help` lists them in the error message. */
export function oneOfValues(values: readonly unknown[], help: string, description: string): Schema {
  const read: Reader = (input) =>
    values.includes(input) ? good(input) : bad(`must be ${help}, but is ${shown(input)}`);
  return leaf(read, { enum: values }, description);
}

/** Accepts a string, a number or a boolean, which are the values that have an obvious text form. */
export function readScalar(input: unknown): Read<string | number | boolean> {
  if (typeof input === "string" || typeof input === "number" || typeof input === "boolean") return good(input);
  return bad(`must be text, a number or true/false, but is ${shown(input)}`);
}

export function oneOf(words: readonly string[], description: string): Schema {
  return leaf(readMatch(new RegExp(`^(${words.join("|")})$`), words.join(" or ")), { enum: words }, description);
}

export function integer(description: string, min: number, max: number): Schema {
  return leaf(readInteger(min, max), { type: "integer", minimum: min, maximum: max }, description);
}

/** Returns a check that reports an error if the map has more than one of `keys`. */
export function atMostOne(keys: readonly string[]): (input: Record<string, unknown>) => string[] {
  return (input) => {
    const given = present(input, keys);
    return given.length > 1 ? [`must have at most one of ${keys.join(", ")}, but has ${given.join(" and ")}`] : [];
  };
}

/** Refers lazily to a schema that is not defined yet, such as a step inside a step. */
export function recursive(description: string, schemaOf: () => Schema): Schema {
  return v.pipe(v.lazy(schemaOf), v.description(description)) as Schema;
}
