// Tests which clock provides the timestamps of metric samples.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SwarmClock } from "../../../node/agent/runtime/clock.ts";

const HOUR_MS = 3_600_000;
const OFFSET_MS = 300_000;

const CASES: readonly [what: string, sleptMs: number, offsetMs: number, aheadMs: number][] = [
  ["swarm time by default", 0, OFFSET_MS, OFFSET_MS],
  ["swarm time if this machine's clock was wrong from the start", 0, -HOUR_MS, -HOUR_MS],
  ["the wall clock after the machine has slept", HOUR_MS, 0, HOUR_MS],
  [
    "swarm time after the machine has slept, once peers have corrected it",
    HOUR_MS,
    HOUR_MS + OFFSET_MS,
    HOUR_MS + OFFSET_MS,
  ],
  ["swarm time if the wall clock is set back", -HOUR_MS, 0, 0],
];

for (const [what, sleptMs, offsetMs, aheadMs] of CASES) {
  test(`samples use ${what}`, (t) => {
    const clock = new SwarmClock();
    const startMs = clock.localMs();
    t.mock.timers.enable({ apis: ["Date"], now: startMs + sleptMs });
    clock.setOffset(offsetMs);
    // The comparison is rounded to minutes, because the monotonic clock keeps running during the test.
    assert.equal(Math.round((clock.sampleMs() - startMs - aheadMs) / 60_000), 0);
  });
}
