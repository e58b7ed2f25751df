// Tests which runs wait for the last readings of their queries, and for how long.

import assert from "node:assert/strict";
import { it } from "node:test";
import { mayAwaitQueries, observedUntilMs } from "../../../node/core/runs/query-wait.ts";
import { plan, runOf, threshold } from "../support.ts";

/** Returns a run that ends at 10,000 by its plan. */
function runWith(control, isQueried = true) {
  const run = runOf(plan(1, 10, { thresholds: [threshold("max<1", "cpu", { isQueried })] }), 0);
  return { ...run, control: { ...run.control, ...control } };
}

for (const [name, run, untilMs] of [
  ["a run with a threshold on a query waits for two minutes", runWith({}), 130_000],
  ["a run that has finished early waits too", runWith({ stopAtMs: 5000, stopReason: "finished" }), 125_000],
  ["a run without such a threshold does not wait", runWith({}, false), 10_000],
  ["a run that was aborted does not wait", runWith({ stopAtMs: 5000, stopReason: "aborted" }), 5000],
  ["a run that was interrupted does not wait", runWith({ interruptedAtMs: 11_000 }), 10_000],
  ["a run that never started does not wait", runWith({ startAtMs: null, stopAtMs: 5000 }), 5000],
])
  it(name, () => assert.equal(observedUntilMs(run), untilMs));

it("the wait begins with the end of the load", () => {
  const waits = [9999, 10_000, 129_999, 130_000].map((nowMs) => mayAwaitQueries(runWith({}), nowMs));
  assert.deepEqual(waits, [false, true, true, false]);
});
