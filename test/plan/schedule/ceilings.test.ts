// Tests which plans are certain to pass a ceiling.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import { plannedExcesses } from "../../../node/plan/schedule/ceilings.ts";
import { withStarts } from "../../../node/plan/schedule/sequence.ts";
import "../../../node/tools/table.ts";

const CEILINGS = Object.entries({ rate: 100, vus: 10, duration: 60_000 }).map(([kind, limit]) => ({
  kind,
  limit,
  agent: "a",
}));
const rate = (rate, more) => ({ executor: "constant-arrival-rate", rate, duration: "20s", ...more });
const ramp = (startRate, target) => ({
  executor: "ramping-arrival-rate",
  startRate,
  stages: [{ duration: "20s", target }],
});
const vus = (vus, more) => ({ executor: "constant-vus", vus, duration: "20s", ...more });
const fixed = (vus, iterations) => ({ executor: "shared-iterations", vus, iterations });

for (const [name, scenarios, expected, scaled, starts] of [
  ["a plan at all ceilings", [rate(100, { duration: "1m" }), vus(10)], []],
  ["rates that add up to the ceiling with a rounding error", Array(7).fill(rate(100 / 7)), []],
  ["scenarios side by side", [rate(60), rate(60, { startTime: "19s" })], ["120 iterations per second"]],
  ["scenarios in turn", [rate(60), rate(60, { startTime: "20s" }), vus(8), vus(8, { startTime: "20s" })], []],
  ["ramps that cross", [ramp(0, 100), ramp(100, 0)], []],
  ["the end of a ramp", [ramp(0, 101)], ["101 iterations per second"]],
  ["a dependent by itself", [fixed(1, 1), rate(200, { startAfter: "s0" })], ["200 iterations per second"]],
  ["a dependent whose start is unknown", [fixed(8, 8), vus(8, { startAfter: "s0" })], []],
  [
    "dependents whose starts are agreed",
    [fixed(1, 1), ...Array(2).fill(rate(60, { startAfter: "s0" }))],
    ["120 iterations per second"],
    undefined,
    [null, 5000, 5000],
  ],
  ["VUs that start together", [fixed(6, 100), vus(5)], ["11 VUs"]],
  ["a limit of VUs that may not be needed", [rate(1, { maxVUs: 1000 })], []],
  ["a late end", [rate(1, { startTime: "50s" })], ["1m10s"]],
  ["no end", [rate(1, { duration: "forever" })], []],
  ["a factor", [rate(20), vus(2)], ["200 iterations per second", "20 VUs"], { fromMs: 0, factor: 10 }],
  ["a factor after the peak", [ramp(100, 0)], [], { fromMs: 10_000, factor: 2 }],
  ["a ramp of VUs", [vus(2)], ["11 VUs"], { fromMs: 0, factor: 1, ramp: { scenarios: ["s0"], to: [11] } }],
])
  it(`judges ${name}`, () => {
    const named = scenarios.map((scenario, i) => [`s${i}`, { ...scenario, flow: [{ get: `/${i}` }] }]);
    const parsed = parsePlan(
      JSON.stringify({ name: "p", target: "http://127.0.0.1:1", scenarios: Object.fromEntries(named) }),
    );
    assert.ok(parsed.ok, JSON.stringify(parsed.faults));
    const figures = plannedExcesses(starts ? withStarts(parsed.plan, starts) : parsed.plan, CEILINGS, scaled).map(
      (text) => text.split(",")[0],
    );
    assert.deepEqual(figures, expected);
  });

it("does not count the VUs of shared iterations that stand for arrivals", () => {
  const scenarios = { one: { ...fixed(20, 100), flow: [{ get: "/" }] } };
  const { plan } = parsePlan(JSON.stringify({ name: "p", target: "http://127.0.0.1:1", scenarios }));
  assert.equal(plannedExcesses(plan, CEILINGS).length, 1);
  assert.deepEqual(plannedExcesses({ ...plan, hasArrivalsAsIterations: true }, CEILINGS), []);
});
