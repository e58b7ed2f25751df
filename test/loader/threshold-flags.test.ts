// Tests the flags that add thresholds to a test.

import assert from "node:assert/strict";
import { it } from "node:test";
import { load } from "../../node/loader/load.ts";
import "../../node/tools/table.ts";

const URL = "http://127.0.0.1:9/";

it("--threshold adds to the thresholds of a file, with their options", async () => {
  const file = "examples/model-serving/baseline.yaml";
  const threshold = ["target_cpu=avg<=5", "http_req_duration{status:200}=p(95)<1, abortOnFail,delayAbortEval=5s"];
  const [before, after] = [await load(file, {}), await load(file, { threshold, "abort-window": 30_000 })];
  const known = before.plan.thresholds.map(({ expression }) => expression);
  const added = after.plan.thresholds.filter(({ expression }) => !known.includes(expression));
  assert.equal(after.plan.thresholds.length, known.length + 2);
  assert.deepEqual(added.map(({ expression }) => expression).sort(), ["avg<=5", "p(95)<1"]);
  const { tags, delayAbortEvalMs, windowMs } = added.find(({ abortOnFail }) => abortOnFail);
  assert.deepEqual([tags, delayAbortEvalMs, windowMs], [{ status: "200" }, 5000, 30_000]);
});

for (const [options, message] of [
  [{ threshold: ["p(95)<1"] }, /^--threshold p\(95\)<1 is not METRIC=EXPRESSION/],
  [{ threshold: ["http_req_durtion=avg<1"] }, /^--threshold http_req_durtion: must be one of .*http_req_duration/],
  [{ threshold: ["http_reqs=avg<1"] }, /^--threshold http_reqs: http_reqs is a counter/],
  [{ threshold: ["http_reqs=count<1,abort"] }, /^--threshold http_reqs.abort: /],
  [{ threshold: ["http_reqs{name:other}=count<1"] }, /^--threshold .*other/],
])
  it(`refuses ${JSON.stringify(options)}`, async () => {
    const { ok, diagnostics } = await load(URL, options);
    assert.equal(ok, false);
    assert.match(diagnostics.at(-1).message, message);
  });
