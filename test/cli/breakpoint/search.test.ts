// Tests which load a search tries next, which steps bound the limit, and why the search ends.

import assert from "node:assert/strict";
import { it } from "node:test";
import { boundsOf, endingOf, nextLoad, nextRate } from "../../../node/cli/breakpoint/search.ts";
import "../../../node/tools/table.ts";
import { forSeeds } from "../../support/random.ts";

function search(target, startRate, maxRate) {
  const steps = [];
  for (let rate; (rate = nextRate(steps, startRate, maxRate)) !== null; steps.push({ rate, ...target(rate) }))
    assert.ok(rate <= maxRate && steps.length < 20 && steps.every((step) => step.rate !== rate), JSON.stringify(steps));
  return { ...boundsOf(steps), count: steps.length };
}

for (const [what, servedRate, maxSteps] of [
  ["sheds what it cannot serve", (limit) => limit, 12],
  ["slows down and serves everything", (_, rate) => rate, 13],
  ["collapses", (limit) => limit / 3, 14],
])
  it(`finds the limit of a target that ${what} within 4 % in at most ${maxSteps} steps`, () =>
    forSeeds(300, (random) => {
      const limit = 20 * 2000 ** random.next();
      const target = (rate) => ({ passed: rate <= limit, servedRate: rate <= limit ? rate : servedRate(limit, rate) });
      const { sustainedRate, firstFailingRate, count } = search(target, 50, 50_000);
      assert.ok(sustainedRate <= limit && limit < firstFailingRate && sustainedRate >= 0.96 * firstFailingRate);
      assert.ok(count <= maxSteps, `${count} steps for ${limit}`);
    }));

it("stops at the maximum, and gives up on a target that is down", () => {
  assert.deepEqual(
    search((rate) => ({ passed: true, servedRate: rate }), 50, 333),
    { sustainedRate: 333, firstFailingRate: null, count: 4 },
  );
  assert.deepEqual(
    search(() => ({ passed: false, servedRate: 0 }), 64, 333),
    { sustainedRate: 0, firstFailingRate: 1, count: 4 },
  );
});

/** A rate with "+" has passed, one with "-" has failed, and one with "g" has failed because of the generator. */
function stepsOf(text, servedRate = 0) {
  return Array.from(text.matchAll(/([\d.]+)([-+g])/g), ([, rate, sign]) => {
    return { rate: Number(rate), passed: sign === "+", limitedBy: { "-": "target", g: "generator" }[sign], servedRate };
  });
}

for (const [name, steps, sustainedRate, firstFailingRate] of [
  ["one pass does not overrule a failure near it", "100+ 160- 200+", 100, 160],
  ["two passes overrule one failure", "100+ 180- 200+ 210+ 300-", 210, 300],
  ["a single failure far below a pass was a bad moment", "100+ 159- 200+", 200, null],
  ["two failures far below a pass stand", "50+ 100- 100- 200+", 50, 100],
  ["a failure of the generator stands until it has sent more", "100+ 200g", 100, 200],
  ["a failure of the generator is overruled once it has", "100+ 170- 170- 150g 160+ 180+", 160, 170],
  ["a rate that has both passed and failed is not sustained", "100+ 200- 200+", 100, 200],
])
  it(name, () => assert.deepEqual(boundsOf(stepsOf(steps)), { sustainedRate, firstFailingRate }));

const RANGE = { start: 100, max: 6400, maxSteps: 20 };
const USERS = { unit: "users", planned: 1, users: [1] };

// The expected value is the next load, or the reason for the end.
for (const [name, steps, expected, range, servedRate] of [
  ["a search begins at its start", "", 100],
  ["a pass at least doubles the load", "100+", 200, { max: 1000 }],
  ["six raises reach the maximum", "100+", 1000, { max: 100_000_000 }],
  ["a load within 4 % of the maximum becomes the maximum", "3080+", 6400],
  ["a load further below it does not", "3070+", 6140],
  ["a pass at the maximum ends the search", "6400+", "max-load"],
  ["the failure that ends the rise is repeated", "100+ 200-", 200],
  ["the search goes on above a load that has passed once", "100+ 200- 200+", 400],
  ["two failures begin the bisection, by the geometric mean", "100+ 400- 400-", 200],
  ["a quarter is tried if nothing has passed", "100- 100-", 25],
  ["a target that fails at a 64th of the start is down", "100- 100- 1.5- 1.5-", "min-load"],
  ["just below what the target served is tried first", "100+ 400- 400-", 294, {}, 300],
  ["just above it is tried next", "100+ 400- 400- 294+", 306, {}, 300],
  ["a guess within 4 % of a failure is not tried", "100+ 400- 400-", 200, {}, 392],
  ["a guess within 1 % of a pass is not tried", "100+ 400- 400-", 105, {}, 103],
  ["what the target served is no guide to users", "100+ 400- 400-", 200, USERS, 300],
  ["a gap of more than 4 % is bisected", "191+ 200- 200-", 195],
  ["at 4 %, the failing side is repeated", "192+ 400- 400- 200-", 200],
  ["the passing side is repeated after it", "192+ 200- 200-", 192],
  ["the search ends when both are confirmed", "192+ 200- 200- 192+", "precision"],
  ["the search ends when no whole user lies between", "4+ 5- 5- 4+", "whole-users", USERS],
  ["the gap below a load with both results is searched", "100+ 200- 200+ 205- 205-", 141],
  ["the last step gives the range an upper end", "100+ 200- 200+", 218, { maxSteps: 4 }],
  ["the last step goes on bisecting if the range has two ends", "100+ 400- 400-", 200, { maxSteps: 4 }],
  ["the search ends with its last step", "100+ 200+", "max-steps", { maxSteps: 2 }],
])
  it(name, () => {
    const known = [stepsOf(steps, servedRate), { ...RANGE, ...range }];
    assert.equal(nextLoad(...known) ?? endingOf(...known), expected);
  });
