// Tests the key `window` of a threshold, and the flag that sets it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { overrideAbortWindow } from "../../node/loader/abort-window.ts";
import { parseOrThrow } from "../../node/loader/files/plan-file.ts";
import "../../node/tools/table.ts";

const documentOf = (...list) => ({
  name: "p",
  target: "http://127.0.0.1:9",
  scenarios: { s: { executor: "constant-vus", vus: 1, duration: "1m", flow: [{ get: "/" }] } },
  thresholds: { http_req_duration: list },
});
const planOf = (document) => parseOrThrow(JSON.stringify(document), "p.json", null).plan;
const aborting = (threshold, more = {}) => ({ threshold, abortOnFail: true, ...more });

for (const [threshold, message] of [
  [{ threshold: "avg<1", window: "5s" }, /needs abortOnFail/],
  [aborting("max<1", { window: "5s" }), /min, max or value/],
  [aborting(" min > 1", { window: "5s" }), /min, max or value/],
  [aborting("avg<1", { window: "1s" }), /at least 2s/],
])
  it(`refuses ${JSON.stringify(threshold)}`, () =>
    assert.throws(
      () => planOf(documentOf(threshold)),
      (error) => message.test(JSON.stringify(error.faults)),
    ));

it("the flag sets the window of each threshold that can take one, and names the others", () => {
  const document = documentOf("avg<9", aborting("p(95)<1", { window: "5s" }), aborting("max<1"), aborting("med<1"));
  assert.match(overrideAbortWindow(document, 30_000), /does not apply to http_req_duration max<1,/);
  const plan = planOf(document);
  assert.deepEqual(
    plan.thresholds.map(({ windowMs }) => windowMs),
    [undefined, 30_000, undefined, 30_000],
  );
});

it("the flag is refused if it would change nothing", () =>
  assert.throws(() => overrideAbortWindow(documentOf("avg<9"), 30_000), /needs a threshold with abortOnFail/));
