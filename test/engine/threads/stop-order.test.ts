// Tests that a stop ends a thread that computes without end, but spares one that only waits for a core.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isStuck } from "../../../node/engine/threads/stop-order.ts";

for (const [what, userShare, systemShare, reactsAtMs, expected] of [
  ["computes is soon stuck", 1, 0, Infinity, [true, 300]],
  ["computes in the kernel is soon stuck", 0, 1, Infinity, [true, 300]],
  ["is blocked is stuck after three seconds", 0, 0, Infinity, [true, 3_000]],
  ["waits for a core is not stuck", 0.05, 0, 2_000, [false, 2_000]],
]) {
  test(`a thread that ${what}`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
    const cpuUsage = async () => ({
      user: 1e9 + 1_000 * userShare * Date.now(),
      system: 1_000 * systemShare * Date.now(),
    });
    let verdict;
    void isStuck({ cpuUsage }, () => Date.now() >= reactsAtMs).then((result) => (verdict = [result, Date.now()]));
    while (Date.now() < 4_000) {
      await Promise.resolve();
      t.mock.timers.tick(100);
    }
    assert.deepEqual(verdict, expected);
  });
}
