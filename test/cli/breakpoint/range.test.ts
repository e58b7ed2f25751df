// Tests the loads that a search tries for tests with rates, users or both, against a target with a known limit.

import assert from "node:assert/strict";
import { it } from "node:test";
import { afterPass, nearestLoad, rangeOf, withinCeilings } from "../../../node/cli/breakpoint/range.ts";
import { boundsOf, endingOf, nextLoad } from "../../../node/cli/breakpoint/search.ts";
import { StepPlan } from "../../../node/cli/breakpoint/step-plan.ts";
import { parseOrThrow } from "../../../node/loader/files/plan-file.ts";
import { limitRangeOf } from "../../../node/summary/search-range.ts";
import "../../../node/tools/table.ts";
import { forSeeds } from "../../support/random.ts";

const FLAGS = { factor: null, rate: null, vus: null, "max-vus": null, "max-rate": 50_000, "max-steps": 10 };
const rate = (rate) => ({ executor: "constant-arrival-rate", rate, duration: "10s", flow: [{ get: "/" }] });
const users = (vus) => ({ executor: "constant-vus", vus, duration: "10s", flow: [{ get: "/" }] });
const parsed = (all) => {
  const scenarios = Object.fromEntries(all.map((one, i) => [`s${i}`, one]));
  return parseOrThrow(JSON.stringify({ name: "p", target: "http://127.0.0.1:9", scenarios }), "test", null);
};
const rangeFor = (scenarios, flags = {}, warn = assert.fail) =>
  rangeOf(parsed(scenarios).plan, { ...FLAGS, ...flags }, warn);

function search(range, limit) {
  const steps = [];
  for (let rate; (rate = nextLoad(steps, range)) !== null;)
    steps.push({ rate, passed: rate <= limit, servedRate: rate });
  return { steps, limits: limitRangeOf(steps, boundsOf(steps)), ending: endingOf(steps, range) };
}

it("every step keeps the mix within 5 %, and ten steps have the limit in their range", () =>
  forSeeds(500, (random) => {
    const draw = () => (random.next() < 0.4 ? rate(random.integer(1, 200)) : users(random.pick([1, 2, 3, 7, 16, 70])));
    const scenarios = Array.from({ length: random.integer(2, 5) }, draw);
    const [range, { plan, document }] = [rangeFor(scenarios), parsed(scenarios)];
    const limit = range.planned * 0.2 * 100 ** random.next();
    const { steps, limits, ending } = search(range, limit);
    for (const step of steps) {
      const written = JSON.parse(new StepPlan(plan, document, () => false).at(step.rate, range, 1000)).scenarios;
      const factors = scenarios.map((one, i) =>
        one.vus ? written[`s${i}`].vus / one.vus : written[`s${i}`].rate / one.rate,
      );
      assert.ok(Math.max(...factors) / Math.min(...factors) < 1.05 && step.rate <= range.max, `${factors}`);
    }
    const [from, to] = limits;
    if (ending === "precision") assert.ok(to <= 1.2 * from, `${from} to ${to}`);
    // No step can bound a limit that is near the maximum.
    const isBounded = to === null ? range.max < 1.1 * limit : limit < to;
    assert.ok(steps.length <= 10 && from <= limit && isBounded, `${from} to ${to} for ${limit}`);
  }));

it("has a narrow range if the limit is just above a step of the rise", () => {
  const [from, to] = search(rangeFor([rate(1)]), 502).limits;
  assert.ok(from > 450 && from <= 502 && to > 502 && to < 600, `${from} to ${to}`);
});

it("says what has ended a search", () => {
  const ending = (scenarios, limit, flags) => search(rangeFor(scenarios, flags), limit).ending;
  assert.equal(ending([rate(1)], 700, { "max-steps": 30 }), "precision");
  assert.equal(ending([rate(1)], 700, { "max-steps": 2 }), "max-steps");
  assert.equal(ending([rate(1)], 700, { "max-rate": 100 }), "max-load");
  assert.equal(ending([rate(1)], 0), "min-load");
  assert.equal(ending([rate(10), users(1)], 1.5), "whole-users");
});

it("searches a single scenario of users by its rate, unless a flag asks for users", () => {
  const units = [{}, { vus: 5 }, { factor: 2 }].map((flags) => rangeFor([users(3)], flags));
  assert.deepEqual(
    units.map(({ unit, start }) => [unit, start]),
    [
      [undefined, 50],
      ["users", 5],
      ["users", 6],
    ],
  );
});

it("bounds a factor by the flags, the ceilings and the iterations that users have started", () => {
  const range = rangeFor([rate(10), users(2)], { "max-rate": 100 });
  const bounds = [
    range,
    rangeFor([rate(10), users(2)], { "max-vus": 8 }),
    withinCeilings(range, [{ kind: "vus", limit: 6, agent: "a" }]),
    afterPass(range, 1, 50),
  ];
  assert.deepEqual(
    bounds.map(({ max, ceiling }) => [max, ceiling]),
    [
      [10, undefined],
      [4, "--max-vus"],
      [3, "--allow-vus 6 on the agent a"],
      [2, undefined],
    ],
  );
});

it("moves a start that would change the mix with a warning, and refuses flags that contradict", () => {
  const warnings = [];
  assert.equal(rangeFor([users(3), users(1)], { vus: 5 }, (text) => warnings.push(text)).start, 4);
  assert.match(warnings.join(), /starts at 0.8 times --vus/);
  assert.throws(() => rangeFor([users(30), users(1)], { "max-vus": 10 }), /--max-vus is too low to keep the mix/);
  assert.throws(() => rangeFor([rate(5)], { rate: 9, factor: 2 }), /--factor and --rate both/);
  assert.throws(() => rangeFor([rate(5)], { rate: 9, "max-rate": 8 }), /--max-rate is below --rate/);
  assert.throws(() => rangeFor([rate(5)], { vus: 9 }), /only for a test with users/);
});

const MIXED = [rate(10), users(2)];
const CROWD = [users(3), users(2)];

for (const [name, scenarios, flags, expected] of [
  ["a test of rates starts at 50 a second", [rate(5), rate(3)], {}, [undefined, 50, 50_000]],
  ["a lower maximum lowers that start", [rate(5)], { "max-rate": 20 }, [undefined, 20, 20]],
  ["a search may start at its maximum", [rate(5)], { rate: 20, "max-rate": 20 }, [undefined, 20, 20]],
  ["--factor multiplies the sum of the rates", [rate(5), rate(3)], { factor: 3 }, [undefined, 24, 50_000]],
  ["a test of users goes from 10 to 10,000", CROWD, {}, ["users", 10, 10_000]],
  ["a higher --vus raises that maximum", CROWD, { vus: 20_000 }, ["users", 20_000, 20_000]],
  ["--max-vus asks for users", [users(3)], { "max-vus": 50 }, ["users", 10, 50]],
  ["a mixed test starts as it is written", MIXED, {}, ["factor", 1, 5000]],
  ["--rate gives a mixed test its factor", MIXED, { rate: 30 }, ["factor", 3, 5000]],
  ["--vus gives a mixed test its factor", MIXED, { vus: 8 }, ["factor", 4, 5000]],
])
  it(name, () => {
    const { unit, start, max } = rangeFor(scenarios, flags);
    assert.deepEqual([unit, start, max], expected);
  });

it("warns that --rate does nothing for a test of users", () => {
  const warnings = [];
  assert.equal(rangeFor(CROWD, { rate: 99 }, (text) => warnings.push(text)).start, 10);
  assert.match(warnings.join(), /^--rate is ignored/);
});

const RATES = { "max-rate": 100 };

for (const [name, scenarios, kind, limit, expected] of [
  ["a ceiling on the rate ends a search", [rate(5)], "rate", 80, [80, "--allow-rate 80 on the agent a"]],
  ["a ceiling at the flag's value is not blamed", [rate(5)], "rate", 100, [100, undefined]],
  ["a start above a ceiling stays", [rate(5)], "rate", 20, [50, "--allow-rate 20 on the agent a"]],
  ["a ceiling on the rate bounds a factor", MIXED, "rate", 80, [8, "--allow-rate 80 on the agent a"]],
  ["a ceiling on the VUs does not bound a rate", [rate(5)], "vus", 5, [100, undefined]],
  ["a ceiling on the duration bounds no load", [rate(5)], "duration", 5, [100, undefined]],
])
  it(name, () => {
    const { max, ceiling } = withinCeilings(rangeFor(scenarios, RATES), [{ kind, limit, agent: "a" }]);
    assert.deepEqual([max, ceiling], expected);
  });

it("the iterations of a pass bound users by the lowest rate that is allowed, but never below that pass", () => {
  const under = (limit) => withinCeilings(rangeFor(CROWD, RATES), [{ kind: "rate", limit, agent: "a" }]);
  const ranges = [afterPass(under(80), 20, 40), afterPass(under(200), 20, 40), afterPass(under(80), 20, 400)];
  assert.deepEqual(
    [...ranges, afterPass(rangeFor([rate(5)], RATES), 50, 400)].map(({ max }) => max),
    [40, 50, 20, 100],
  );
});

// Users in the mix 1 : 1 come in pairs.
for (const [name, scenarios, wanted, low, high, expected] of [
  ["the nearest load that keeps the mix is chosen, and the lower of two", [users(1), users(1)], 7, 0, 100, 6],
  ["a load at the lower bound is not chosen", [users(1), users(1)], 7, 6, 8, 8],
  ["a load above the upper bound is not chosen", [users(1), users(1)], 8, 6, 7, null],
  ["a factor has three digits", [rate(1), users(100)], 1.23456, 0, 100, 1.23],
  ["a rate is taken as it is", [rate(1)], 1.23456, 0, 100, 1.23456],
])
  it(name, () => assert.equal(nearestLoad(rangeFor(scenarios), wanted, low, high), expected));
