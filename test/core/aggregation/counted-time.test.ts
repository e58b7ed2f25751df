// Tests by which time a count is divided to give its rate.

import assert from "node:assert/strict";
import { it } from "node:test";
import { rateSecondsOf } from "../../../node/core/aggregation/counted-time.ts";
import { Readings } from "../../../node/core/aggregation/readings.ts";
import { COUNTED_UNTIL, PHASE_TIME } from "../../../node/metrics/series/series.ts";
import { plan } from "../support.ts";

const [scenario] = plan(1, 1).scenarios;
const scenarios = [
  { ...scenario, name: "seed", startTimeMs: 0 },
  { ...scenario, name: "load", startTimeMs: 4000 },
];
const LATE = { metric: COUNTED_UNTIL, tags: [], value: { type: "gauge", value: 8000, min: 8000, max: 8000, atMs: 0 } };
const SETUP = { metric: PHASE_TIME, tags: [], value: { type: "counter", sum: 2000 } };

for (const [name, { series = [], lengthsMs = [4000, 3000], loadMs = 7000, warmUpMs, options }, expected] of [
  ["each scenario has its own time", {}, [7, 4, 3]],
  ["one that has not started has none", { lengthsMs: [2000, 0], loadMs: 2000 }, [2, 2, 0]],
  ["the warm-up is taken off where it falls", { warmUpMs: 5000 }, [2, 0, 2]],
  ["the graceful stop counts for the scenario that ends last", { series: [LATE] }, [8, 4, 4]],
  ["the setup counts for no scenario", { series: [SETUP] }, [9, 4, 3]],
  ["k6 divides by the whole run", { series: [SETUP], options: { ratesAsK6: true } }, [9, 9, 9]],
])
  it(name, () => {
    const of = { ...plan(1, 1), scenarios, ...(options && { script: { options } }) };
    const secondsOf = rateSecondsOf(of, new Readings(series), lengthsMs, loadMs, warmUpMs);
    assert.deepEqual([{}, { scenario: "seed" }, { scenario: "load" }].map(secondsOf), expected);
  });
