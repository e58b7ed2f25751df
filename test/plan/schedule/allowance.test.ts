// Tests how the ceilings on the rate and on the VUs are divided among agents.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import { allowedUntilMs, catchUpSpeed, rateAllowance, vuAllowance } from "../../../node/plan/schedule/allowance.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import "../../../node/tools/table.ts";

const rate = (rate, more) => ({ executor: "constant-arrival-rate", rate, duration: "20s", ...more });
const vus = (vus, more) => ({ executor: "constant-vus", vus, duration: "20s", ...more });
const fixed = (vus) => ({ executor: "per-vu-iterations", vus, iterations: 1 });
const ramp = { executor: "ramping-vus", startVUs: 0, stages: [{ duration: "20s", target: 20 }] };

/** Returns the part of each agent after ten seconds. Of two agents, the first has the VUs 0, 2, 4, 5, 7 and 10. */
function partsOf(allowance, limit, scenarios, agents, factors = []) {
  const named = scenarios.map((scenario, i) => [`s${i}`, { ...scenario, flow: [{ get: `/${i}` }] }]);
  const { plan } = parsePlan(
    JSON.stringify({ name: "p", target: "http://127.0.0.1:1", scenarios: Object.fromEntries(named) }),
  );
  return cut(new Array(agents).fill(1)).map((stripe) => allowance(limit, { plan, factors, stripe, elapsedMs: 10_000 }));
}

for (const [name, scenarios, expected, factors] of [
  ["one agent gets all", [vus(3)], [66]],
  ["an agent with the only VU gets all", [fixed(1)], [66, 66]],
  ["the parts follow the VUs", [vus(3)], [44, 22]],
  ["an arrival rate comes first", [vus(3), rate(6)], [40, 20]],
  ["a factor changes both", [vus(3), rate(3)], [40, 20], [{ fromMs: 0, factor: 2 }]],
  ["arrivals that have just ended still count", [vus(3), rate(6, { duration: "9.5s" })], [63]],
  [
    "scenarios at other times do not count",
    [vus(3), vus(9, { duration: "5s" }), rate(9, { startTime: "15s" })],
    [44, 22],
  ],
  ["a ramp leaves room for the next second's VUs", [ramp], [30, 30]],
  ["arrivals may leave nothing", [vus(3), rate(66)], [0]],
  [
    "a falling ramp leaves room for the last second's VUs",
    [{ ...ramp, startVUs: 20, stages: [{ duration: "20s", target: 0 }] }],
    [30, 30],
  ],
  ["VUs with fixed iterations have their parts too", [fixed(3)], [44, 22]],
  ["VUs that begin in a second have room", [vus(3), vus(8, { startTime: "11s" })], [12, 6]],
  [
    "VUs that come and go within the next second have room",
    [vus(3), vus(8, { startTime: "10.2s", duration: "0.5s" })],
    [12, 6],
  ],
  ["VUs that come and go later have none", [vus(3), vus(8, { startTime: "11.2s", duration: "0.5s" })], [44, 22]],
  ["VUs that ended a second ago have none", [vus(3), vus(8, { duration: "9s" })], [44, 22]],
  ["arrivals count from the start of their scenario", [vus(3), rate(6, { startTime: "10s", duration: "2s" })], [60]],
  ["arrivals above the ceiling leave nothing", [vus(3), rate(70)], [0]],
])
  it(`of 66 iterations a second, ${name}`, () => {
    assert.deepEqual(partsOf(rateAllowance, 66, scenarios, expected.length, factors), expected);
  });

for (const [name, scenarios, expected] of [
  ["a plan that cannot have more needs no limit", [vus(3), rate(9, { maxVUs: 4 })], [Infinity, Infinity]],
  ["one agent gets all", [rate(9)], [7]],
  ["arrivals divide them evenly", [rate(9, { maxVUs: 100 })], [4, 3]],
  ["an agent keeps its looping VUs", [vus(3), rate(9)], [4, 3]],
  ["a later scenario comes first", [fixed(7), vus(6, { startTime: "5s" })], [5, 2]],
  ["every agent gets one", [rate(9)], [1, 1, 1, 1, 1, 1, 1, 1]],
  ["a scenario counts from its start", [vus(3), vus(5, { startTime: "10s" })], [7]],
  ["a scenario does not count before its start", [vus(3), vus(5, { startTime: "10.001s" })], [Infinity]],
  ["a scenario counts during its graceful stop", [vus(3), vus(5, { duration: "5s", gracefulStop: "5.001s" })], [7]],
  ["a scenario does not count after that", [vus(3), vus(5, { duration: "5s", gracefulStop: "5s" })], [Infinity]],
])
  it(`of 7 VUs, ${name}`, () => {
    assert.deepEqual(partsOf(vuAllowance, 7, scenarios, expected.length), expected);
  });

const falling = {
  executor: "ramping-arrival-rate",
  startRate: 30,
  stages: [
    { duration: "9s", target: 30 },
    { duration: "0s", target: 10 },
    { duration: "9s", target: 10 },
  ],
};

for (const [name, scenarios, expected] of [
  ["arrivals may use all of the ceiling", [rate(10), rate(5)], 4],
  ["arrivals are never slowed", [rate(120)], 1],
  ["the higher rate of a moment ago counts", [falling], 2],
  ["looping VUs have the rest", [rate(10), vus(1, { startTime: "10s" })], 1],
  ["VUs that have ended leave it", [rate(10), { ...fixed(1), maxDuration: "10s" }], 6],
  ["VUs that come later leave it", [rate(10), { ...fixed(1), startTime: "11s" }], 6],
  ["a ramp without VUs leaves it", [rate(10), { ...ramp, startTime: "10s" }], 6],
])
  it(`in catching up under a ceiling of 60 a second, ${name}`, () => {
    assert.deepEqual(partsOf(catchUpSpeed, 60, scenarios, 1), [expected]);
  });

it("a ceiling on the duration counts from the start of the run", () => {
  const endsMs = [{ duration: 500 }, { rate: 5 }, undefined].map((allowed) =>
    allowedUntilMs({ startAtMs: 1000, allowed }),
  );
  assert.deepEqual(endsMs, [1500, Infinity, Infinity]);
});
