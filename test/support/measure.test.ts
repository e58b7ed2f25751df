// Process: its own, because it stops that process.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { it } from "node:test";
import { measure } from "./measure.ts";
import { detectStalls, longestStallMs } from "./stall-detector.ts";
import { until } from "./until.ts";

await detectStalls();
const stalled = { fromMs: Date.now() - 1000, toMs: Date.now() + 60_000 };
await until("the detector has seen a stall", () => {
  execFileSync("sh", ["-c", "kill -STOP $PPID; sleep 0.1; kill -CONT $PPID"]);
  return longestStallMs(stalled.fromMs, stalled.toMs) > 50;
});
const calm = { fromMs: stalled.fromMs - 9000, toMs: stalled.fromMs - 8000 };

for (const [what, attempt, outcome, voids] of [
  ["is repeated after a stall", (timed, n) => timed(() => assert.equal(n, 2), stalled), "passed", 1],
  ["fails if it is late every time", (timed) => timed(assert.fail, stalled), "failed", 2],
  ["fails at once without a stall in its period", (timed) => timed(assert.fail, calm), "failed", 0],
  ["fails at once for what no stall explains", (timed) => [timed(() => {}, stalled), assert.fail()], "failed", 0],
])
  it(`a measurement ${what}`, async (t) => {
    const { mock } = t.mock.method(console, "log", () => {});
    let attempts = 0;
    const ended = await measure(async (timed) => attempt(timed, ++attempts)).then(
      () => "passed",
      () => "failed",
    );
    assert.deepEqual([ended, mock.callCount(), attempts], [outcome, voids, voids + 1]);
  });
