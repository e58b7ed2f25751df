// Runs a table of cases whose rows name only the fields that their rule decides.

import assert from "node:assert/strict";
import { describe, it } from "node:test";

const TOLERANCE = 1e-6;

/** Reduces a value to what `expected` names. Lists keep their length, and an empty object must be empty. */
function reduced(actual, expected) {
  if (expected instanceof RegExp) return typeof actual === "string" && expected.test(actual) ? expected : actual;
  if (typeof expected === "number" && typeof actual === "number")
    return Math.abs(actual - expected) < TOLERANCE ? expected : actual;
  if (Array.isArray(actual)) return actual.map((one, i) => reduced(one, expected?.[i]));
  const fields = typeof expected === "object" ? Object.keys(expected ?? {}) : [];
  if (fields.length === 0 || typeof actual !== "object" || actual === null) return actual;
  return Object.fromEntries(fields.map((field) => [field, reduced(actual[field], expected[field])]));
}

/** Each row has a name, the arguments of `run`, and what it must return. A field that must be absent is `undefined`. */
export function cases(title, run, rows) {
  describe(title, () => {
    for (const [name, ...rest] of rows)
      it(name, () => assert.deepEqual(reduced(run(...rest.slice(0, -1)), rest.at(-1)), rest.at(-1)));
  });
}
