// Tests the text and JUnit forms of a summary against the fixtures.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { wantsColour } from "../../node/common/io.ts";
import { bytes, duration, percent } from "../../node/summary/format.ts";
import { exitCode } from "../../node/summary/judging/judge.ts";
import { junit } from "../../node/summary/rendering/junit.ts";
import { summaryText, supplementText } from "../../node/summary/rendering/text.ts";
import { runMaker } from "./noisy-runs.ts";
import { fullSummary } from "./summaries.ts";

const fixture = (name: string): string => readFileSync(new URL(`fixtures/${name}`, import.meta.url), "utf8");

test("a full summary matches the golden file", () => {
  assert.equal(summaryText(fullSummary(), { mode: "full" }), fixture("summary.txt"));
});

test("coloured output differs from plain output only by colour codes", () => {
  const coloured = summaryText(fullSummary(), { mode: "full", colour: true });
  assert.match(coloured, /\u001b\[31m✗\u001b\[39m 'p\(99\)<90'/);
  assert.equal(coloured.replace(/\u001b\[\d+m/g, ""), fixture("summary.txt"));
});

test("colours are used only on a terminal and without NO_COLOR", () => {
  assert.equal(wantsColour({ isTTY: true }, {}), true);
  assert.equal(wantsColour({ isTTY: true }, { NO_COLOR: "1" }), false);
  assert.equal(wantsColour({}, {}), false);
});

test("the summary of an empty run omits the empty sections", () => {
  const text = summaryText(
    fullSummary({
      durationSeconds: 0,
      iterations: { scheduled: 0, started: 0, completed: 0, dropped: { late: 0 }, lost: 0 },
      requests: { total: 0, failed: 0, unanswered: 0, rate: 0, bytesSent: 0, bytesReceived: 0 },
      metrics: {},
      steps: {},
      checks: {},
      status: {},
      errors: [],
      thresholds: [],
    }),
    { mode: "full" },
  );
  assert.doesNotMatch(text, /NaN|Infinity|undefined|THRESHOLDS|errors|checks_total/);
  assert.match(text, /scheduled 0 = started 0 \+ dropped 0 \+ lost 0/);
});

test("thresholds and checks become JUnit test cases", () => {
  assert.equal(junit(fullSummary()), fixture("summary.junit.xml"));
});

test("a check that never ran is skipped in JUnit and has no tick in the text", () => {
  const summary = fullSummary({ checks: { ran: { passes: 1, fails: 0 }, idle: { passes: 0, fails: 0 } } });
  const xml = junit(summary);
  assert.match(xml, /name="idle"><skipped message="never ran"\/><\/testcase>/);
  assert.match(xml, /name="ran"\/>/);
  assert.deepEqual(xml.match(/skipped="\d"/g), ['skipped="1"', 'skipped="1"']);
  const text = summaryText(summary, { mode: "full" });
  assert.match(text, /✓ ran\n {4}- idle {2}never ran\n/);
});

test("JUnit reports a failure exactly when the exit code is not 0", () => {
  const checks = { half: { passes: 1, fails: 1 } };
  const iterations = (lost: number) => ({
    scheduled: 100,
    started: 100 - lost,
    completed: 100 - lost,
    dropped: {},
    lost,
  });
  const held = { metric: "checks", expression: "rate>0.4", ok: true, value: 0.5 };
  for (const state of ["aborted", "stopped"] as const)
    assert.match(junit(fullSummary({ state, thresholds: [] })), / failures="1"/);
  for (const [name, thresholds, lost, failures] of [
    ["a failed check without a threshold", [], 0, 0],
    ["a failed check within its threshold", [held], 0, 0],
    ["a failed check beyond its threshold", [{ ...held, expression: "rate>0.6", ok: false }], 0, 2],
    ["a rate that was not met", [], 10, 1],
  ] as const) {
    const summary = fullSummary({ checks, thresholds: [...thresholds], iterations: iterations(lost) });
    const found = / failures="(\d+)"/.exec(junit(summary))?.[1];
    assert.equal(Number(found), failures, name);
    assert.equal(exitCode(summary) !== 0, failures > 0, name);
  }
});

test("names cannot break out of the XML", () => {
  const xml = junit(fullSummary({ plan: 'a"><b>&', checks: { "x\u0000<y>": { passes: 1, fails: 0 } } }));
  assert.match(xml, /name="a&quot;&gt;&lt;b&gt;&amp;"/);
  assert.match(xml, /name="x\\u0000&lt;y&gt;"/);
});

test("durations, sizes and percentages are formatted in k6's notation", () => {
  const durations: [number, string][] = [
    [0, "0s"],
    [0.0005, "500ns"],
    [0.3456, "345.6µs"],
    [117.424, "117.42ms"],
    [1500, "1.5s"],
    [123_000, "2m3s"],
    [3_723_000, "1h2m3s"],
  ];
  for (const [ms, text] of durations) assert.equal(duration(ms), text);
  assert.deepEqual([0, 999, 1234, 5e9, 5e12].map(bytes), ["0 B", "999 B", "1.23 kB", "5 GB", "5 TB"]);
  assert.deepEqual([0, 0.5, 0.99999, 1].map(percent), ["0.00%", "50.00%", "99.99%", "100.00%"]);
});

test("an error that a change to the plan can avoid comes with advice", () => {
  const text = summaryText(
    fullSummary({
      errors: [
        { kind: "version", count: 3 },
        { kind: "reset", count: 5 },
      ],
    }),
    { mode: "full" },
  );
  assert.match(text, /errors {2}reset: 5 {3}version: 3\n +version: the target offers only HTTP\/1\.1; .*version: auto/);
});

test("control characters in names do not reach the terminal", () => {
  const text = summaryText(fullSummary({ plan: "a\u001b[2J\u009b", checks: { "b\u0007": { passes: 1, fails: 0 } } }), {
    mode: "full",
    colour: true,
  });
  assert.match(text, /plan a\\u001b\[2J\\u009b /);
  assert.match(text, /\u001b\[32m✓\u001b\[39m b\\u0007/);
});

test("the supplement to another tool's summary says who has stopped the run", () => {
  const actions = [{ kind: "stopped", by: "bob (name not verified)", atSeconds: 5 }];
  assert.match(supplementText(fullSummary({ actions }), {}), /stopped after 5s by bob \(name not verified\)/);
});

test("the verdict blames no threshold for a backend header that never came", () => {
  const [headline] = summaryText({ ...runMaker(0)(), addresses: [] }).split("\n");
  assert.match(headline, /^PASSED: .*no response had the backend header/);
});

test("the supplement to another tool's summary lists the instances, or says that their header never came", () => {
  const { duration: times } = Object.values(fullSummary().steps)[0];
  const addresses = [{ name: "pod\u0007", origin: "http://shop", requests: 12, failed: 0, duration: times }];
  assert.match(supplementText(fullSummary({ addresses }), {}), /INSTANCES.*\n\s*pod\\u0007 +12 /);
  assert.match(supplementText(fullSummary({ addresses: [] }), {}), /no response had the header/);
});

test("a cause that several steps share is printed once, without what follows from it", () => {
  const names = ["a", "b", "c", "d", "e"];
  const failure = (name, kind, status, reason) => ({ name, kind, status, reason, count: 3, sample: "denied" });
  const summary = fullSummary({
    failures: [
      failure("next", "capture", 0, "not sent: {{ id }} has no value"),
      ...names.flatMap((name) => [
        failure(name, "status", 401, "Unauthorized"),
        failure(name, "missing_capture", 401, "id"),
      ]),
      failure("other", "check", 200, "other: has a cart"),
    ],
    errors: [{ kind: "capture", count: 3 }],
    failedCaptures: Object.fromEntries(names.map((name) => [`${name}: id`, 3])),
    checks: Object.fromEntries(
      [...names.map((name) => `${name}: status is 200`), "other: has a cart"].map((name) => [
        name,
        { passes: 0, fails: 3 },
      ]),
    ),
  });
  const text = summaryText(summary);
  assert.match(text, /a, b, c and 2 more\n +✗ status 401 Unauthorized, 15 times/);
  assert.match(text, /✗ other: has a cart[^]*check failed: other: has a cart/);
  assert.doesNotMatch(text, /capture|status is 200/);
  assert.equal(summaryText(summary, { listsAll: true }).match(/✗ status 401/g).length, 5);
});
