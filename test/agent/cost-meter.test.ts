// Tests which seconds of a run give its cost.

import assert from "node:assert/strict";
import { it } from "node:test";
import { CostMeter } from "../../node/agent/cost-meter.ts";
import { COST } from "../../node/metrics/series/series.ts";

/** Reports each second's iterations and CPU time, and returns the cost of an iteration in each report. */
function costs(seconds, meter = new CostMeter(), run = "a", ends = true, stepMs = 1000) {
  const usage = { loadMs: 0, baseMs: 0, memoryBytes: 1 };
  let started = 0;
  return seconds.map(([iterations, loadMs], i) => {
    started += iterations;
    usage.loadMs += loadMs;
    const snapshot = {
      run,
      atMs: stepMs * i,
      done: ends && i === seconds.length - 1,
      totals: { scenarios: [{ started }] },
    };
    const { series } = meter.addTo(snapshot, usage, 1).totals;
    const sum = (part) => series.find(({ metric }) => metric === COST + part).value.sum;
    return series && sum("loadMs") / sum("iterations");
  });
}
const times = (length, second) => Array.from({ length }, () => second);

it("leaves out the warm-up, follows the last seconds, and ends with the cost at the peak", () => {
  const all = costs([...times(5, [100, 900]), ...times(20, [100, 200]), ...times(20, [1, 20])]);
  assert.deepEqual([all[9], all[10], all.at(-2), Math.round(all.at(-1))], [undefined, 2, 20, 2]);
});

it("measures a short run as a whole, and no run beside another", () => {
  const meter = new CostMeter();
  assert.equal(costs(times(3, [10, 50]), meter).at(-1), 5);
  costs([[1, 1]], meter, "other", false);
  assert.equal(costs(times(20, [10, 50]), meter, "b").at(-1), undefined);
});

it("measures a run whose reports are further apart than a window", () => {
  assert.equal(costs(times(3, [10, 50]), new CostMeter(), "a", true, 15_000).at(-1), 5);
});
