// Converts the conditions that select which message or event a step waits for.

import { mapOrEmpty } from "../syntax/is-map.ts";
import type { RequestStep } from "../types.ts";
import { checksOf, type ExpectOptions } from "./checks.ts";
import { type PlacedTemplate, type Written, operandsOf } from "./protocol.ts";

/** Converts the `json` and `body` keys of `tests` into checks on a message. They have the same syntax as in `expect`. */
export function awaitedOf(name: string, tests: unknown): Pick<RequestStep, "awaited"> {
  const { json, body } = mapOrEmpty(tests) as ExpectOptions;
  const awaited = checksOf(name, { ...(json && { json }), ...(body && { body }) });
  return awaited.length === 0 ? {} : { awaited };
}

/** Returns the templates in the conditions under `key`. */
export function templatesOfAwaited(step: Written, key: string): PlacedTemplate[] {
  const tests = mapOrEmpty(step[key]);
  return ["json", "body"].flatMap((part) => operandsOf(tests[part], [key, part]));
}
