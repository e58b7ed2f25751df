// Summaries are read back as they were written; what is none is refused, with the place.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readSummary } from "../../node/summary/read.ts";
import { fullSummary } from "./summaries.ts";

test("what was written is read back", () => {
  const summary = fullSummary();
  summary.series[0]!.generator = "strained";
  summary.generator.unmet = 1;
  const odd = fullSummary({ checks: { constructor: { passes: 1, fails: 0 } } });
  for (const one of [fullSummary(), summary, odd]) assert.deepEqual(readSummary(JSON.stringify(one), "a.json"), one);
});

const { steps, ...without } = fullSummary();
const WRONG: readonly (readonly [string, string, RegExp])[] = [
  ["no JSON", "{", /^a\.json is no summary of a run: it is not JSON$/],
  ["nothing", "null", /all of it is missing or wrong$/],
  ["another document", "{}", /schema is missing or wrong$/],
  [
    "a later version",
    JSON.stringify({ ...fullSummary(), schema: "loadswarm.summary/2" }),
    /schema is missing or wrong$/,
  ],
  ["a part missing", JSON.stringify(without), /steps is missing or wrong$/],
  [
    "text for a number",
    JSON.stringify({ ...without, steps: { a: { ...steps["search"], failed: "<b>" } } }),
    /steps\.a\.failed is missing or wrong$/,
  ],
];

for (const [name, text, message] of WRONG) {
  test(`${name} is refused`, () =>
    assert.throws(() => readSummary(text, "a.json"), { code: "SUMMARY_INVALID", message }));
}
