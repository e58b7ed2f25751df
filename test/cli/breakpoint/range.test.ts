// Tests the loads that a search tries for tests with rates, users or both, against a target with a known limit.

import assert from "node:assert/strict";
import { it } from "node:test";
import { afterPass, rangeOf, withinCeilings } from "../../../node/cli/breakpoint/range.ts";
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
