// Tests when the load that ceilings have held back makes a run incomplete.

import assert from "node:assert/strict";
import { it } from "node:test";
import { littleHeldBack, muchHeldBack } from "../../node/summary/judging/held-back.ts";

const iterations = { scheduled: 1000, completed: 1000 };
const held = (kind, vuSeconds, count = 0) => ({ kind, limit: 1000, agent: "a", vuSeconds, iterations: count });

// The iterations of each run have taken 99 s in all.
for (const [name, heldBack, expected, plannedSeconds] of [
  ["nothing", undefined, [0, 0]],
  ["waits of 1 % of the VUs' time", [held("rate", 1)], [0, 1]],
  ["longer waits", [held("rate", 1.1)], [1, 0]],
  ["the same waits of VUs that were idle otherwise", [held("rate", 1.1)], [0, 1], 200],
  ["1 % of the iterations", [held("duration", 0, 10)], [0, 1]],
  ["more iterations", [held("vus", 0, 11)], [1, 0]],
  ["two ceilings that together take too much", [held("rate", 0.6), held("duration", 0, 6)], [2, 0]],
])
  it(`judges ${name}`, () => {
    const scenarios = { one: { iterations, iteration_duration: { avg: 99 } } };
    const summary = { heldBack, iterations, scenarios, vuTime: plannedSeconds && { plannedSeconds } };
    assert.deepEqual([muchHeldBack(summary).length, littleHeldBack(summary).length], expected);
  });
