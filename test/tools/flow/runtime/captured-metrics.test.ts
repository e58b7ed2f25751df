// Tests the captures that are also metrics.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlan } from "../../../../node/plan/parse.ts";
import { runFlow } from "../../../protocols/ws/support.ts";
import { parsed, SCENARIO, startRecorder } from "./support.ts";

const documentOf = (captures, thresholds) => ({
  name: "x",
  target: "http://127.0.0.1:1",
  scenarios: { a: { ...SCENARIO, flow: captures.map((capture) => ({ get: "/", capture })) } },
  thresholds,
});
const TREND = { json: "$.n", metric: "trend" };

test("a capture records its number in each type of metric, and fails on anything else", async () => {
  await using target = await startRecorder({ "/": { n: 2.5, text: "4", hit: false, word: "many", list: [1] } });
  const capture = {
    queue: TREND,
    cost: { json: "$.text", metric: "counter" },
    depth: { json: "$.n", metric: "gauge" },
    cached: { json: "$.hit", metric: "rate" },
    word: { ...TREND, json: "$.word" },
    list: { ...TREND, json: "$.list" },
    absent: { ...TREND, json: "$.absent", default: 0 },
  };
  const { rows, total, failures } = await runFlow(target.url, [{ get: "/", capture }], { iterations: 2 });
  assert.deepEqual([rows("queue")[0].sketch.sum, total("cost"), total("depth", "value")], [5, 8, 2.5]);
  assert.deepEqual([total("cached", "hits"), total("cached", "total")], [0, 2]);
  assert.deepEqual(["word", "list", "absent"].flatMap(rows), []);
  assert.deepEqual(
    failures,
    ["list", "word"].map((name) => `2 missing_capture: ${name}, because its metric needs a number`),
  );
});

test("a threshold may name such a metric", () => {
  const plan = parsed(documentOf([{ queue: TREND }], { "queue{scenario:a}": ["p(95)<5"] }));
  assert.deepEqual(
    plan.thresholds.map(({ metric }) => metric),
    ["queue"],
  );
});

test("a built-in name, two types for one name and a selector that cannot match are refused", () => {
  for (const [document, expected] of [
    [documentOf([{ http_reqs: TREND }]), /http_reqs is built in/],
    [documentOf([{ queue: TREND }, { queue: { ...TREND, metric: "rate" } }]), /must be trend/],
    [documentOf([{ queue: TREND }], { "queue{status:200}": ["med<5"] }), /not counted by status/],
  ])
    assert.match(JSON.stringify(parsePlan(JSON.stringify(document))), expected);
});
