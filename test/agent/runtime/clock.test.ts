// Tests which clock provides the timestamps of metric samples, and that a step of the wall clock is noticed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SwarmClock } from "../../../node/agent/runtime/clock.ts";

const HOUR_MS = 3_600_000;
const OFFSET_MS = 300_000;

const CASES: readonly [what: string, wallStepMs: number, correctionMs: number, aheadMs: number][] = [
  ["swarm time by default", 0, 0, OFFSET_MS],
  ["swarm time if only this machine's clock has jumped ahead", HOUR_MS, 0, OFFSET_MS],
  ["the time of most clocks after their machines have slept", HOUR_MS, HOUR_MS, HOUR_MS + OFFSET_MS],
  ["swarm time if most clocks are set back", -HOUR_MS, -HOUR_MS, OFFSET_MS],
];

// The comparisons are rounded to minutes, because the monotonic clock keeps running during a test.
for (const [what, wallStepMs, correctionMs, aheadMs] of CASES) {
  test(`samples use ${what}`, (t) => {
    const clock = new SwarmClock();
    const startMs = clock.localMs();
    t.mock.timers.enable({ apis: ["Date"], now: startMs + wallStepMs });
    clock.setOffset(OFFSET_MS);
    assert.equal(Math.round(Math.abs(clock.sampleMs(correctionMs) - startMs - aheadMs) / 60_000), 0);
  });
}

test("a step of the wall clock is reported once", (t) => {
  const clock = new SwarmClock();
  t.mock.method(Date, "now", () => clock.localMs() - HOUR_MS);
  assert.deepEqual([Math.round(clock.takeWallStep() / 60_000), clock.takeWallStep()], [-60, null]);
});
