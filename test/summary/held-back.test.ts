// Tests when the load that ceilings have held back makes a run incomplete.

import assert from "node:assert/strict";
import { it } from "node:test";
import { littleHeldBack, muchHeldBack } from "../../node/summary/judging/held-back.ts";

const iterations = { scheduled: 1000, completed: 1000 };
const held = (kind, missedIterations, count = 0) => {
  return { kind, limit: 1000, agent: "a", vuSeconds: 500, missedIterations, iterations: count };
};

for (const [name, heldBack, expected] of [
  ["nothing", undefined, [0, 0]],
  ["long waits that have cost no iteration", [held("rate", 0)], [0, 1]],
  ["waits that have cost 1 % of the iterations", [held("rate", 10)], [0, 1]],
  ["waits that have cost more", [held("rate", 11)], [1, 0]],
  ["1 % of the iterations", [held("duration", 0, 10)], [0, 1]],
  ["more iterations", [held("vus", 0, 11)], [1, 0]],
  ["two ceilings that together take too much", [held("rate", 6), held("duration", 0, 6)], [2, 0]],
])
  it(`judges ${name}`, () => {
    const summary = { heldBack, iterations, scenarios: { one: {} }, agents: { reported: 1 } };
    assert.deepEqual([muchHeldBack(summary).length, littleHeldBack(summary).length], expected);
  });

it("names gracefulStop only if scenarios may overlap", () => {
  const textOf = (scenarios) => muchHeldBack({ heldBack: [held("vus", 50)], iterations, scenarios })[0].text;
  assert.match(textOf({ one: {}, two: {} }), /gracefulStop/);
  assert.doesNotMatch(textOf({ one: {} }), /gracefulStop/);
});

it("says that a ceiling on the rate is divided only if the run had several agents", () => {
  const textOf = (reported) =>
    muchHeldBack({ heldBack: [held("rate", 50)], iterations, scenarios: {}, agents: { reported } })[0].text;
  assert.match(textOf(3), /each agent has as much of the ceiling as of the VUs/);
  assert.doesNotMatch(textOf(1), /each agent/);
});
