import assert from "node:assert/strict";
import { it } from "node:test";
import { boundsOf, nextRate } from "../../../node/cli/breakpoint/search.ts";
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
