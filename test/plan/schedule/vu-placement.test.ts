// Tests the places and ids that VUs get across the scenarios of a run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { vuIdsOf } from "../../../node/plan/schedule/vu-ids.ts";
import { PLACEMENT_LEVEL, planAtLevel } from "../../../node/plan/schedule/vu-placement.ts";
import { turnsOf } from "../../../node/plan/schedule/vu-turns.ts";
import { planOf, rate, scenario } from "../../engine/support.ts";

const vus = (count, more) => scenario({ kind: "constant-vus", vus: count, durationMs: 1000 }, [], more);
const arrivals = (maxVUs, preAllocatedVUs) => scenario({ ...rate(1, 1, 1000, maxVUs), preAllocatedVUs }, []);
const planWith = (...scenarios) => planOf("http://127.0.0.1", ...scenarios);
const placed = (plan) => planAtLevel(plan, PLACEMENT_LEVEL);
const placesOf = (plan) => placed(plan).scenarios.map(({ firstPlace }) => firstPlace);

test("a scenario's places follow the initial VUs of those that run beside it", () => {
  assert.deepEqual(placesOf(planWith(vus(3), arrivals(50, 2), vus(1), vus(1, { startTimeMs: 60_000 }))), [0, 3, 5, 0]);
});

test("places begin at 0 with zones, and for a rate without a limit on its VUs", () => {
  assert.deepEqual(placesOf({ ...planWith(vus(3), vus(1)), zones: { a: 1, b: 1 } }), [0, 0]);
  assert.deepEqual(placesOf(planWith(vus(3), arrivals(null))), [0, 0]);
});

test("a plan is placed once, and a lower level gives the parsed one back", () => {
  const plan = planWith(vus(1), vus(1));
  assert.equal(placed(placed(plan)), placed(plan));
  for (const level of [PLACEMENT_LEVEL - 1, undefined]) assert.equal(planAtLevel(placed(plan), level), plan);
});

test("the level changes neither a program nor a single scenario, except to divide a plan's maxVUs", () => {
  for (const plan of [planWith(vus(3)), planWith(arrivals(5, 2)), { ...planWith(vus(1), vus(1)), program: {} }])
    assert.equal(placed(plan), plan);
  const plan = planWith(arrivals(5));
  assert.deepEqual([turnsOf(plan, 0), turnsOf(placed(plan), 0).vus], [null, 5]);
});

test("spare VUs get their ids after all initial ones, unless an older agent shares the run", () => {
  const plan = planWith(arrivals(3, 1), arrivals(3, 2), vus(3));
  // The fourth VU of each scenario is beyond the plan.
  const idsIn = (one) => [0, 1, 2].map((index) => [0, 1, 2, 3].map(vuIdsOf(one, index)).join(" "));
  assert.deepEqual(idsIn(placed(plan)), ["1 7 8 10", "2 3 9 11", "4 5 6 12"]);
  assert.deepEqual(idsIn(plan), ["1 2 3 10", "4 5 6 11", "7 8 9 12"]);
});

test("a scenario that is written first but starts later reuses ids and places, unless an older agent shares the run", () => {
  const at = (startTimeMs, count) => vus(count, { startTimeMs, gracefulStopMs: 0 });
  const plan = planWith(at(0, 1), at(1700, 1), at(1000, 1), at(500, 1));
  const idsIn = (one) => [0, 1, 2, 3].map((index) => vuIdsOf(one, index)(0)).join(" ");
  assert.deepEqual([idsIn(placed(plan)), idsIn(plan)], ["1 2 1 2", "1 1 2 3"]);
  assert.deepEqual(placesOf(plan), [0, 1, 0, 1]);
});
