// Tests that the watchdog tells a thread that computes endlessly from one that waits for a core.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { PULSE_BYTES, Watchdog } from "../../../node/engine/threads/watchdog.ts";

for (const [what, cpuMsPerSecond, expectedSeconds] of [
  ["has a whole core", 1000, 5],
  ["has a tenth of a core", 100, 31],
  ["is blocked in a native call", null, 60],
])
  test(`a silent thread that ${what} counts as hung after ${expectedSeconds} s`, async (t) => {
    t.mock.timers.enable({ apis: ["setInterval"] });
    let seconds = -1;
    const hung = t.mock.fn();
    const cpuMs = () => (cpuMsPerSecond === null ? new Promise(() => {}) : Promise.resolve(seconds * cpuMsPerSecond));
    new Watchdog().watch({ pulse: new SharedArrayBuffer(PULSE_BYTES), isUp: true, cpuMs, hung });
    while (hung.mock.callCount() === 0 && seconds < 100) {
      seconds++;
      t.mock.timers.tick(1000);
      await nextTurn();
    }
    assert.deepEqual([seconds, hung.mock.callCount()], [expectedSeconds, 1]);
  });
