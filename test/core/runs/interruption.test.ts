// Tests that the order to interrupt a run's iterations is neither lost nor postponed.

import assert from "node:assert/strict";
import { it } from "node:test";
import { amended, mergeControl, mergeRivals, sameControl, stoppedByNow } from "../../../node/core/runs/run-record.ts";
import { NOW, plan, runOf } from "../support.ts";

const stopped = (interruptedAtMs, author = "a") =>
  amended(runOf(plan(1, 60), NOW), { stopAtMs: NOW, stopReason: "stopped", interruptedAtMs }, author);

it("keeps the earliest interruption in any merge, and counts it as news", () => {
  for (const other of [stopped(undefined, "b"), stopped(NOW + 1, "b")])
    for (const [a, b] of [
      [stopped(NOW), other],
      [other, stopped(NOW)],
    ])
      for (const merged of [mergeControl(a.control, b.control), mergeRivals(a, b).control])
        assert.deepEqual([merged.interruptedAtMs, sameControl(merged, other.control)], [NOW, false]);
});

it("interrupts now if the order comes from a clock that is ahead", () => {
  assert.equal(stoppedByNow(stopped(NOW + 600), NOW).control.interruptedAtMs, NOW);
});
