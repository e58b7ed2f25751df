// Tests the parts of `loadswarm artillery` that send no load.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it, mock } from "node:test";
import { trendBucketOf } from "../../../../node/metrics/series/trend.ts";
import { checksOf } from "../../../../node/tools/artillery/command/ensure.ts";
import { QUICK_FLAGS, RUN_FLAGS } from "../../../../node/tools/artillery/command/flags.ts";
import { Periods } from "../../../../node/tools/artillery/command/report.ts";
import { resultsOf } from "../../../../node/tools/artillery/runtime/conditions.ts";
import { periodOf } from "../../../../node/tools/artillery/runtime/period.ts";
import { FakeIo, runCli } from "../../../cli/fake-io.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-artillery-"));
after(() => rmSync(folder, { recursive: true }));

function write(name, text) {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** The values must be distinct and ascending. */
function totalsWith(counters, values) {
  const sum = values.reduce((a, b) => a + b);
  const sketch = {
    index: values.map(trendBucketOf),
    count: values.map(() => 1),
    sum,
    min: values[0],
    max: values.at(-1),
  };
  return { counters, rates: {}, histograms: { "http.response_time": sketch } };
}

it("has every flag in the manual", () => {
  const manual = readFileSync(new URL("../../../../docs/artillery.md", import.meta.url), "utf8");
  for (const { name } of [...RUN_FLAGS, ...QUICK_FLAGS]) assert.ok(manual.includes(`\`--${name}\``), name);
});

it("refuses what it cannot do, with Artillery's exit codes", async () => {
  const test = write("a.yml", "config: { target: 'http://127.0.0.1:1' }\nscenarios: [{ flow: [{ get: { url: / } }] }]");
  for (const [args, code, message] of [
    [["run"], 2, /needs a file/],
    [["run", test, "--outptu", "x"], 2, /Did you mean --output/],
    [["run-lambda", test], 2, /--to/],
    [["run", test, "--platform", "aws:lambda"], 1, /--to/],
    [["run", join(folder, "none.yml")], 1, /none\.yml/],
    [["run", write("test.ts", "export const other = {};")], 1, /exports neither config nor scenarios/],
    [
      ["run", write("inline.ts", "export const scenarios = [{ beforeRequest() {} }];")],
      1,
      /beforeRequest is a function/,
    ],
    [["run", test, "-o", test], 1, /would overwrite/],
    [["run", test, "--overrides", '{"config":{"engine":"socketio"}}'], 1, /socketio has no equivalent/],
    [["quick", "localhost"], 1, /is not an http/],
    [["quick", "-c", "0", "http://127.0.0.1:1"], 1, /--count must be/],
    [["report", test], 1, /is not JSON/],
    [["report", write("b.json", '{"aggregate":{}}')], 1, /aggregate\.counters is missing/],
  ]) {
    const result = await runCli(["artillery", ...args]);
    assert.deepEqual([result.code, message.test(result.err)], [code, true], `${args}: ${result.err}`);
  }
});

it("evaluates ensure on names with spaces, and fails a check on a metric that the run lacks", () => {
  const ensure = {
    p95: 1000,
    maxErrorRate: 10,
    thresholds: [{ "e./a b-c.codes.200": 3 }, { "http.codes.500": 1 }],
    conditions: [{ expression: "e./a b-c.codes.200 * 2 == 4 or apdex > 2" }, { expression: "1 <", strict: false }],
  };
  const checks = checksOf({ values: { config: { plugins: { ensure } } }, env: {} }, new FakeIo());
  const counters = { "e./a b-c.codes.200": 2, "vusers.created": 10, "vusers.completed": 8 };
  const results = resultsOf(checks, periodOf(totalsWith(counters, [5, 20]), 0, 1000));
  assert.deepEqual(
    results.map(({ isMet }) => isMet),
    [true, false, true, false, true, false],
  );
  assert.match(results[1].text, /the run has no http\.codes\.500/);
});

it("writes periods that add up to the run, and shows them as a page in which names stay text", async () => {
  using timers = mock.timers;
  timers.enable({ apis: ["setTimeout", "Date"], now: 1_000_004_000 });
  const summary = { state: "running", startedAt: new Date().toISOString(), endedAt: null };
  const [early, all] = [
    totalsWith({ "http.requests": 2 }, [5, 20]),
    totalsWith({ "http.requests": 3, "<i>": 1, "vusers.created": 1, "plugins.expect.failed": 1 }, [5, 20, 90]),
  ];
  const periods = new Periods(({ totals }) => totals);
  const companion = periods.follow({ summary: async () => ({ ...summary, totals: early }) });
  timers.tick(7000);
  await new Promise(setImmediate);
  companion.end();
  const intermediate = periods.end({ ...summary, totals: all });
  timers.reset();
  assert.deepEqual(
    intermediate.map(({ period, counters, summaries }) => [
      period,
      counters["http.requests"],
      summaries["http.response_time"].mean,
    ]),
    [
      ["1000000000", 2, 12.5],
      ["1000010000", 1, 90],
    ],
  );
  const file = write(
    "report.json",
    JSON.stringify({ aggregate: periodOf(all, 1_000_004_000, 1_000_011_000), intermediate }),
  );
  assert.equal((await runCli(["artillery", "report", file])).code, 0);
  const page = readFileSync(`${file}.html`, "utf8");
  assert.match(page, /FAILED[^]*<svg[^]*&(?:lt|#60);i/);
  assert.doesNotMatch(page, /<i>|NaN|undefined/);
});

it("the page of a report claims no pass, because the file does not say whether ensure held", async () => {
  const counters = { "vusers.created": 1, "vusers.completed": 1, "http.requests": 1 };
  const file = write("fine.json", JSON.stringify({ aggregate: { counters } }));
  assert.equal((await runCli(["artillery", "report", file])).code, 0);
  const page = readFileSync(`${file}.html`, "utf8");
  assert.match(page, /INCOMPLETE[^]*whether ensure held/);
  assert.doesNotMatch(page, /PASSED|class="badge (?:good|bad)"/);
});

it("finds the failures of each of 20,000 endpoints, also if its name looks like a counter's", async () => {
  const [counters, summaries] = [{}, {}];
  const add = (name, count, codes) => {
    summaries[`plugins.metrics-by-endpoint.response_time.${name}`] = { count };
    for (const [end, sum] of Object.entries(codes)) counters[`plugins.metrics-by-endpoint.${name}.${end}`] = sum;
  };
  for (let i = 0; i < 20_000; i++) add(`/item/${i}`, 1, { "codes.200": 1 });
  add("/a.codes.500", 710, { "codes.200": 400, "codes.404": 300, "codes.503": 10, "errors.ETIMEDOUT": 7 });
  add("/a", 613, { "codes.200": 613 });
  const file = write("many.json", JSON.stringify({ aggregate: { counters, summaries } }));
  assert.equal((await runCli(["artillery", "report", file])).code, 0);
  const text = readFileSync(`${file}.html`, "utf8").replace(/(?:<[^>]*>|\s)+/g, " ");
  assert.match(text, / \/a\.codes\.500 717 317 \(44\.\d+%\) /);
  assert.match(text, / \/a 613 – /);
});
