// Tests the places and ids that VUs get across the scenarios of a run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { curveOf } from "../../../node/plan/schedule/curve.ts";
import { cut, ownedBelow, owns } from "../../../node/plan/schedule/stripe.ts";
import { vuIdsOf } from "../../../node/plan/schedule/vu-ids.ts";
import { placedPlan } from "../../../node/plan/schedule/vu-placement.ts";
import { turnsOf, walkOfTurns } from "../../../node/plan/schedule/vu-turns.ts";
import { stripesOfZones } from "../../../node/plan/schedule/zone-stripes.ts";
import { planOf, rate, scenario } from "../../engine/support.ts";

const vus = (count, more) => scenario({ kind: "constant-vus", vus: count, durationMs: 1000 }, [], more);
const arrivals = (maxVUs, preAllocatedVUs) => scenario({ ...rate(1, 1, 1000, maxVUs), preAllocatedVUs }, []);
const planWith = (...scenarios) => planOf("http://127.0.0.1", ...scenarios);
const placed = (plan) => placedPlan(plan);
const placesOf = (plan) => placed(plan).scenarios.map(({ firstPlace }) => firstPlace);

test("a scenario's places follow the initial VUs of those that run beside it", () => {
  assert.deepEqual(placesOf(planWith(vus(3), arrivals(50, 2), vus(1), vus(1, { startTimeMs: 60_000 }))), [0, 3, 5, 0]);
});

test("places begin at 0 for a rate without a limit on its VUs", () => {
  assert.deepEqual(placesOf(planWith(vus(3), arrivals(null))), [0, 0]);
});

test("a plan is placed once", () => {
  const plan = planWith(vus(1), vus(1));
  assert.equal(placed(placed(plan)), placed(plan));
});

test("placing changes neither scenarios that share their places nor a single scenario, except to divide a plan's maxVUs", () => {
  for (const plan of [planWith(vus(3)), planWith(arrivals(5, 2)), { ...planWith(vus(1), vus(1)), sharesPlaces: true }])
    assert.equal(placed(plan), plan);
  const plan = planWith(arrivals(5));
  assert.deepEqual([turnsOf(plan, 0), turnsOf(placed(plan), 0).vus], [null, 5]);
});

test("spare VUs get their ids after all initial ones", () => {
  const plan = planWith(arrivals(3, 1), arrivals(3, 2), vus(3));
  // The fourth VU of each scenario is beyond the plan.
  const idsIn = (one) => [0, 1, 2].map((index) => [0, 1, 2, 3].map(vuIdsOf(one, index)).join(" "));
  assert.deepEqual(idsIn(placed(plan)), ["1 7 8 10", "2 3 9 11", "4 5 6 12"]);
  assert.deepEqual(idsIn(plan), ["1 2 3 10", "4 5 6 11", "7 8 9 12"]);
});

test("a scenario that is written first but starts later reuses ids and places", () => {
  const at = (startTimeMs, count) => vus(count, { startTimeMs, gracefulStopMs: 0 });
  const plan = planWith(at(0, 1), at(1700, 1), at(1000, 1), at(500, 1));
  const idsIn = (one) => [0, 1, 2, 3].map((index) => vuIdsOf(one, index)(0)).join(" ");
  assert.deepEqual([idsIn(placed(plan)), idsIn(plan)], ["1 2 1 2", "1 1 2 3"]);
  assert.deepEqual(placesOf(plan), [0, 1, 0, 1]);
});

const zones = ["a", "b"].map((name) => ({ name, weight: 1 }));

test("small scenarios reach all agents of the zones, and each keeps the weights if it has the VUs for that", () => {
  for (const count of [1, 2, 4]) {
    const plan = { ...planWith(...Array.from({ length: 12 }, () => vus(count))), zones };
    const countsIn = (stripe) => placesOf(plan).map((first) => ownedBelow(stripe, count, first));
    for (const zone of stripesOfZones(plan).values()) {
      if (count > 1) assert.deepEqual(new Set(countsIn(zone)), new Set([count / 2]));
      for (const agent of cut([1, 1, 1], zone)) assert.ok(Math.max(...countsIn(agent)) > 0, `${count} VUs`);
    }
  }
});

test("with zones, a plan's arrivals follow its maxVUs unless those are too few", () => {
  const plan = placed({ ...planWith(arrivals(2), arrivals(1)), zones });
  assert.deepEqual([turnsOf(plan, 0).vus, turnsOf(plan, 1), placesOf(plan)], [2, null, [0, 0]]);
});

test("each arrival goes to a VU that its stage allows", () => {
  const limits = [3, null, 2];
  const stageVUs = limits.map((maxVUs, i) => ({ untilMs: 1000 * (i + 1), maxVUs }));
  const plan = placed(planWith(scenario({ ...rate(10, 10, 3000, null), stageVUs }, [])));
  const [{ executor }] = plan.scenarios;
  for (const stripe of cut([1, 1, 1, 1, 1])) {
    const walk = walkOfTurns(null, executor)(stripe, curveOf(executor));
    const found = [];
    for (let k = walk.seek(0); k < 30; k = walk.next()) found.push(k);
    const isOwn = (k) => owns(stripe, k % (limits[Math.floor(k / 10)] ?? Infinity));
    assert.deepEqual(found, [...Array(30).keys()].filter(isOwn));
  }
});
