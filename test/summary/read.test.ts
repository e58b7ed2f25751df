// Tests that a JSON summary is read back unchanged, and that other input is rejected with the name of the invalid
// field.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withOutcome } from "../../node/summary/judging/judge.ts";
import { readSummary } from "../../node/summary/read.ts";
import { fullSummary } from "./summaries.ts";

test("a summary written as JSON is read back unchanged", () => {
  const summary = fullSummary();
  summary.series[0]!.generator = "strained";
  summary.generator.unmet = 1;
  const odd = fullSummary({ checks: { constructor: { passes: 1, fails: 0 } } });
  for (const one of [fullSummary(), summary, odd].map((each) => withOutcome(each)))
    assert.deepEqual(readSummary(JSON.stringify(one), "a.json"), one);
});

const { steps, ...without } = fullSummary();
const WRONG: readonly (readonly [string, string, RegExp])[] = [
  ["invalid JSON", "{", /^a\.json is not a run summary: it is not JSON$/],
  ["null", "null", /the top-level object is missing or invalid$/],
  ["an unrelated document", "{}", /schema is missing or invalid$/],
  [
    "a later schema version",
    JSON.stringify({ ...fullSummary(), schema: "loadswarm.summary/2" }),
    /schema is missing or invalid$/,
  ],
  ["a summary with a missing section", JSON.stringify(without), /steps is missing or invalid$/],
  [
    "a string in place of a number",
    JSON.stringify({ ...without, steps: { a: { ...steps["search"], failed: "<b>" } } }),
    /steps\.a\.failed is missing or invalid$/,
  ],
  ...Object.entries({
    vuTime: { plannedSeconds: 1, lostSeconds: -1 },
    changes: [{ atSeconds: 1, factor: "2" }],
    refusals: [{ agent: "a" }],
    failedCaptures: { a: null },
    failures: [{ name: "a", status: 503, kind: "status", reason: "", count: 1, sample: 7 }],
    overflow: { tag: 1 },
    metrics: { orders: { type: "counter", count: 1 } },
    steps: { a: { ...steps["search"], protocol: 1 } },
    thresholds: [{ ...without.thresholds[0], noData: "yes" }],
    partial: "no",
    noQuorum: 1,
    series: [{ ...without.series[0], lostVUs: "1" }],
  }).map(([field, value]) => [
    `an invalid field ${field}`,
    JSON.stringify({ ...fullSummary(), [field]: value }),
    new RegExp(`: ${field}\\S* is missing or invalid$`),
  ]),
];

for (const [name, text, message] of WRONG) {
  test(`${name} is rejected`, () =>
    assert.throws(() => readSummary(text, "a.json"), { code: "SUMMARY_INVALID", message }));
}
