// Tests that threads which follow their VUs' arrivals use the VUs as one k6 does.

import assert from "node:assert/strict";
import { test } from "node:test";
import { arrivalOfRange, rangeOfArrival } from "../../../node/plan/schedule/late-pools.ts";
import { CIRCLE, cut, owns } from "../../../node/plan/schedule/stripe.ts";
import { VuNumbers } from "../../../node/plan/schedule/vu-numbers.ts";
import { takesTurns, turnsOf, VU_LEVEL, walkOfTurns } from "../../../node/plan/schedule/vu-turns.ts";
import { planOf, rate, scenario, step } from "../../engine/support.ts";
import { forSeeds } from "../../support/random.ts";

const scriptOf = (perSecond, preAllocatedVUs, maxVUs) =>
  planOf("http://127.0.0.1", scenario({ ...rate(perSecond, perSecond, 1000, maxVUs), preAllocatedVUs }, [step("/")]));

/** Returns the VU of each arrival, or null for a drop, if an iteration lasts until `busy` further arrivals are due. */
function vusOfArrivals(plan, weights, busy, total) {
  const turns = turnsOf(plan, 0, VU_LEVEL);
  const taken = new Array(total);
  for (const stripe of cut(weights)) {
    const numbers = new VuNumbers(undefined, { turns, preAllocatedVUs: plan.scenarios[0].executor.preAllocatedVUs });
    numbers.follow(stripe, () => []);
    const walk = walkOfTurns(turns)(stripe);
    const running = [];
    for (let k = walk.seek(0); k < total; k = walk.next()) {
      while (running[0] + busy <= k) numbers.release(taken[running.shift()]);
      assert.equal(taken[k], undefined);
      taken[k] = numbers.take();
      if (taken[k] !== null) running.push(k);
    }
  }
  return Array.from(taken);
}

test("the preallocated VUs take turns in k6's order on any number of threads, and no further VU is started", () => {
  forSeeds(100, (random) => {
    const preAllocated = 1 + Math.floor(random.next() * 60);
    const plan = scriptOf(10, preAllocated, preAllocated * (1 + Math.floor(random.next() * 10)));
    const weights = Array.from({ length: 1 + random.next() * 100 }, () => 1 + random.next());
    const vus = vusOfArrivals(plan, weights, Math.ceil(random.next() * preAllocated), 500);
    assert.deepEqual(
      vus,
      vus.map((_, k) => k % preAllocated),
    );
  });
});

test("with a constant duration nothing is dropped while maxVUs is enough, whatever is preallocated", () => {
  forSeeds(100, (random) => {
    const maxVUs = 1 + Math.floor(random.next() * 200);
    const plan = scriptOf(1 + random.next() * 5000, Math.floor(random.next() * maxVUs), maxVUs);
    const vus = vusOfArrivals(plan, new Array(1 + Math.floor(random.next() * 300)).fill(1), maxVUs, 1000);
    assert.ok(vus.every((vu) => Number.isInteger(vu) && vu < maxVUs));
  });
});

test("a high rate is spread over more threads than there are preallocated VUs", () => {
  assert.equal(turnsOf(scriptOf(50_000, 10, 2000), 0, VU_LEVEL).groups, 500);
});

const zoned = (plan, weights) => ({ ...plan, zones: weights.map((weight, i) => ({ name: `z${i}`, weight })) });

test("zones keep their weights, drop nothing while maxVUs is enough, and keep their late arrivals", () => {
  forSeeds(100, (random) => {
    const maxVUs = 200 + Math.floor(random.next() * 200);
    const weights = Array.from({ length: 2 + random.next() * 2 }, () => 1 + random.next());
    const plan = zoned(scriptOf(10, 1 + Math.floor(random.next() * maxVUs), maxVUs), weights);
    assert.ok(vusOfArrivals(plan, new Array(30).fill(1), maxVUs, 1000).every(Number.isInteger));
    for (const zone of cut(weights)) {
      const walk = walkOfTurns(turnsOf(plan, 0, VU_LEVEL))(zone);
      let count = 0;
      for (let k = walk.seek(maxVUs); k < 2 * maxVUs; k = walk.next()) {
        count++;
        const range = rangeOfArrival(plan, { scenario: 0, k }, VU_LEVEL);
        assert.deepEqual([owns(zone, range.vu), arrivalOfRange(plan, range, VU_LEVEL).k], [true, k]);
      }
      assert.ok(Math.abs(count / maxVUs / (zone.width / CIRCLE) - 1) <= 0.05);
    }
  });
});

test("plans, runs with too few VUs for their zones and runs of an older level keep the division by arrivals", () => {
  assert.equal(takesTurns(scriptOf(10, 5, 5)), true);
  assert.equal(takesTurns(scriptOf(10, undefined, 5)), false);
  assert.equal(takesTurns(zoned(scriptOf(10, 10, 10), [70, 20, 10])), true);
  assert.equal(takesTurns(zoned(scriptOf(10, 5, 5), [1, 1])), false);
  assert.equal(turnsOf(scriptOf(10, 5, 5), 0, VU_LEVEL - 1), null);
});

test("after waiting for its new VUs, a thread again uses only the preallocated ones, and then the lowest", () => {
  let isConfirmed = false;
  const options = { turns: { vus: 50, groups: 2 }, preAllocatedVUs: 2, maxVUs: 50, mayStart: () => isConfirmed };
  const numbers = new VuNumbers(undefined, options);
  numbers.follow(cut([1])[0], () => []);
  assert.deepEqual([numbers.take(), numbers.awaitsAny], [null, true]);
  isConfirmed = true;
  numbers.recheck();
  for (const expected of [0, 1, 0, 1, 0]) {
    assert.equal(numbers.take(), expected);
    numbers.release(expected);
  }
  const all = Array.from({ length: 50 }, () => numbers.isFreeFor() && numbers.take());
  assert.deepEqual(all, [1, 0, ...Array.from({ length: 48 }, (_, i) => i + 2)]);
  assert.equal(numbers.take(), null);
});
