// Tests the Markdown report, above all that the texts of users stay text in it.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { Random } from "../../sim/base/random.ts";
import { fullSummary } from "./summaries.ts";

const PIECES = [
  "`",
  "``",
  "|",
  "\\",
  " ",
  "\n",
  "<img src=x>",
  "[a](b)",
  "@all",
  "#1",
  "**",
  ":tada:",
  "$x$",
  "&lt;",
  "/close",
];

/** Returns a summary in which every text that a user or a target supplies is `text`. */
function summaryWith(text) {
  const { steps } = fullSummary();
  return fullSummary({
    plan: text,
    run: text,
    steps: { [text]: Object.values(steps)[0] },
    checks: { [text]: { passes: 1, fails: 1 } },
    metrics: { [text]: { type: "counter", count: 1, rate: 1 } },
    thresholds: [{ metric: `orders{a:${text}}`, expression: `count>1 ${text}`, ok: false, value: 1, level: "warn" }],
    failures: [{ name: text, status: 500, kind: "status", reason: text, count: 1, sample: "private" }],
    unready: [{ agent: text, reason: text }],
    setup: { outcome: "passed", agent: text, attempts: 1, durationSeconds: 1 },
  });
}

/** Splits table rows into cells, and then empties the code spans, as GitHub Flavored Markdown reads them. */
function structureOf(report) {
  const withoutCode = (text) => text.replace(/(?<!`)(`+)(?!`).+?(?<!`)\1(?!`)/g, "CODE");
  return report.split("\n").map((line) => (line.startsWith("|") ? line.split(/(?<!\\)\|/) : [line]).map(withoutCode));
}

describe("the Markdown report", () => {
  it("has the outcome, the thresholds and the requests, and no samples", () => {
    const report = markdown(fullSummary());
    assert.match(
      report,
      /^## ❌ FAILED: `threshold http_req_duration p\(99\)<90 crossed [^]*\*\*plan\*\* `movies-baseline`/,
    );
    assert.match(report, /^\| ❌ \| `http_req_duration` \| `p\(99\)<90` \| 97\.13ms \|$/m);
    assert.match(report, /^\| `search` \| 44890 \|/m);
    assert.doesNotMatch(markdown(summaryWith("x")), /private/);
  });

  it("has the same structure whatever the texts in it are", () => {
    const random = new Random(1);
    const expected = structureOf(markdown(summaryWith("x")));
    for (let i = 0; i < 300; i++) {
      const text = Array.from({ length: 1 + random.below(6) }, () => random.pick(PIECES)).join("");
      assert.deepEqual(structureOf(markdown(summaryWith(text))), expected, JSON.stringify(text));
    }
  });

  it("stays below GitHub's limit for a large plan with long names", () => {
    const names = Array.from({ length: 500 }, (_, i) => `${i}${"😀".repeat(400)}`);
    const one = summaryWith("x");
    const each = (value) => Object.fromEntries(names.map((name) => [name, value]));
    const thresholds = names.map((metric) => ({ ...one.thresholds[0], metric, expression: metric }));
    const report = markdown({
      ...one,
      thresholds,
      steps: each(one.steps.x),
      checks: each(one.checks.x),
      metrics: each(one.metrics.x),
    });
    assert.ok(Buffer.byteLength(report) < 1024 * 1024);
    assert.match(report, /… and 470 more/);
  });
});
