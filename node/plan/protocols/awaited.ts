// Converts the conditions that select which message or event a step waits for.

import { isMap } from "../syntax/is-map.ts";
import type { RequestStep } from "../types.ts";
import { checksOf, type ExpectOptions } from "./checks.ts";
import type { PlacedTemplate, Written } from "./protocol.ts";

/** Converts the `json` and `body` keys of `tests` into checks on a message. They have the same syntax as in `expect`. */
export function awaitedOf(name: string, tests: unknown): Pick<RequestStep, "awaited"> {
  const { json, body } = (isMap(tests) ? tests : {}) as ExpectOptions;
  const awaited = checksOf(name, { ...(json && { json }), ...(body && { body }) });
  return awaited.length === 0 ? {} : { awaited };
}

/** Returns the templates in the conditions under `key`. Regular expressions are skipped, as they are not templates. */
export function templatesOfAwaited(step: Written, key: string): PlacedTemplate[] {
  const within = (value: unknown): string[] => {
    if (typeof value !== "object" || value === null) return typeof value === "string" ? [value] : [];
    return Object.entries(value).flatMap(([name, each]) => (name === "regex" ? [] : within(each)));
  };
  const tests = isMap(step[key]) ? step[key] : {};
  return ["json", "body"].flatMap((part) => within(tests[part]).map((text): PlacedTemplate => [[key, part], text]));
}
