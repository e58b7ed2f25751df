// Tests the numbers of the iterations of constant or ramping VUs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { timedNumber } from "../../../node/engine/executors/timed-numbers.ts";
import { MAX_FACTOR } from "../../../node/plan/schedule/scaling.ts";

test("no two VUs or ticks share a number, up to the highest factor", () => {
  for (const planned of [1, 3]) {
    const [vus, ticks, numbers] = [planned * MAX_FACTOR + 1, 40, new Set()];
    for (let vu = 0; vu < vus; vu++)
      for (let tick = 0; tick < ticks; tick++) numbers.add(timedNumber(vu, planned, tick));
    assert.equal(numbers.size, vus * ticks);
  }
});
