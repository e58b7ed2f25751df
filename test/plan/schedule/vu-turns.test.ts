// Tests that threads which follow their VUs' arrivals use the VUs as one k6 does.

import assert from "node:assert/strict";
import { test } from "node:test";
import { curveOf } from "../../../node/plan/schedule/curve.ts";
import { OwnArrivals } from "../../../node/plan/schedule/schedule.ts";
import { CIRCLE, cut } from "../../../node/plan/schedule/stripe.ts";
import { VuNumbers } from "../../../node/plan/schedule/vu-numbers.ts";
import { maySpread, ownsVu, turnsOf, vusIn, walkOfTurns } from "../../../node/plan/schedule/vu-turns.ts";
import { planOf, rate, scenario, step } from "../../engine/support.ts";
import { forSeeds } from "../../support/random.ts";

const scriptOf = (perSecond, preAllocatedVUs, maxVUs) =>
  planOf("http://127.0.0.1", scenario({ ...rate(perSecond, perSecond, 1000, maxVUs), preAllocatedVUs }, [step("/")]));

/** Returns the VU of each arrival, or null for a drop, if an iteration lasts until `busy` further arrivals are due. */
function vusOfArrivals(plan, weights, busy, total) {
  const turns = turnsOf(plan, 0);
  const taken = new Array(total);
  for (const stripe of cut(weights)) {
    const numbers = new VuNumbers({ turns, preAllocatedVUs: plan.scenarios[0].executor.preAllocatedVUs });
    numbers.follow(stripe, () => []);
    const walk = walkOfTurns(turns)(stripe);
    const running = [];
    for (let k = walk.seek(0); k < total; k = walk.next()) {
      while (running[0] + busy <= k) numbers.release(taken[running.shift()]);
      assert.equal(taken[k], undefined);
      taken[k] = numbers.stateFor() === "free" ? numbers.take() : null;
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
  assert.equal(turnsOf(scriptOf(50_000, 10, 2000), 0).groups, 500);
});

const zoned = (plan, weights) => ({ ...plan, zones: weights.map((weight, i) => ({ name: `z${i}`, weight })) });

test("zones keep their weights, and drop nothing while maxVUs is enough", () => {
  forSeeds(100, (random) => {
    const maxVUs = 200 + Math.floor(random.next() * 200);
    const weights = Array.from({ length: 2 + random.next() * 2 }, () => 1 + random.next());
    const plan = zoned(scriptOf(10, 1 + Math.floor(random.next() * maxVUs), maxVUs), weights);
    assert.ok(vusOfArrivals(plan, new Array(30).fill(1), maxVUs, 1000).every(Number.isInteger));
    for (const zone of cut(weights)) {
      const walk = walkOfTurns(turnsOf(plan, 0))(zone);
      let count = 0;
      for (let k = walk.seek(maxVUs); k < 2 * maxVUs; k = walk.next()) count++;
      assert.ok(Math.abs(count / maxVUs / (zone.width / CIRCLE) - 1) <= 0.05);
    }
  });
});

test("plans, and runs with too few VUs for their zones, keep the division by arrivals", () => {
  const plans = [
    scriptOf(10, 5, 5),
    scriptOf(10, undefined, 5),
    zoned(scriptOf(10, 10, 10), [70, 20, 10]),
    zoned(scriptOf(10, 5, 5), [1, 1]),
  ];
  assert.deepEqual(
    plans.map((plan) => turnsOf(plan, 0) !== null),
    [true, false, true, false],
  );
});

test("a run may spread only if its VUs form groups", () => {
  assert.equal(maySpread(scriptOf(10, 1, 50)), true);
  assert.equal(maySpread(scriptOf(10, 50, 50)), false);
});

test("the VUs of the example in vu-ownership.ts are on two agents at first, and on all three once the run has spread", () => {
  const turns = turnsOf(scriptOf(10, 2, 6), 0);
  const vusOf = (isSpread) => cut([1, 1, 1]).map((stripe) => vusIn({ ...stripe, isSpread }, turns).join());
  assert.deepEqual(vusOf(false), ["0,2,4", "1,3,5", ""]);
  assert.deepEqual(vusOf(true), ["0,2,5", "1,4", "3"]);
});

test("small scenarios that run at the same time share no place once the run has spread", () => {
  const thrice = (plan, gapMs = 0) => ({
    ...plan,
    scenarios: [0, 1, 2].map((i) => ({ ...plan.scenarios[0], name: `s${i}`, startTimeMs: i * gapMs })),
  });
  const mostVusOfThread = (plan, isSpread) => {
    const vusOf = (stripe) => [0, 1, 2].flatMap((i) => vusIn({ ...stripe, isSpread }, turnsOf(plan, i)));
    return Math.max(...cut(new Array(16).fill(1)).map((stripe) => vusOf(stripe).length));
  };
  for (const plan of [thrice(scriptOf(10, 1, 1)), thrice(zoned(scriptOf(10, 2, 2), [1, 1]))]) {
    assert.equal(maySpread(plan), true);
    assert.equal(mostVusOfThread(plan, false), 3);
    assert.equal(mostVusOfThread(plan, true), 1);
  }
  assert.equal(maySpread(thrice(scriptOf(10, 1, 1), 60_000)), false);
  assert.equal(maySpread(thrice(scriptOf(10, 500, 500))), false);
});

test("each arrival has one owner while a run spreads, which from then on owns the arrival's VU", () => {
  forSeeds(50, (random) => {
    const maxVUs = random.integer(100, 300);
    const script = scriptOf(1000, random.integer(0, 20), maxVUs);
    const plan = random.pick([script, zoned(script, [2, 1])]);
    const turns = turnsOf(plan, 0);
    const ks = cut(new Array(random.integer(1, 40)).fill(1)).flatMap((stripe) => {
      const spread = { ...stripe, isSpread: true };
      const segments = [
        { fromMs: 0, stripe },
        { fromMs: 400, stripe: spread },
      ];
      const arrivals = new OwnArrivals(curveOf(plan.scenarios[0].executor), 0, segments, 0, walkOfTurns(turns));
      const own = [];
      for (let next; (next = arrivals.peek()) !== null; arrivals.advance()) own.push(next.k);
      for (const k of own.filter((one) => one >= 400)) assert.ok(ownsVu(spread, k % maxVUs, turns));
      return own;
    });
    assert.deepEqual(
      ks.toSorted((a, b) => a - b),
      Array.from({ length: 1000 }, (_, k) => k),
    );
  });
});

test("after waiting for its new VUs, a thread again uses only the preallocated ones, and then the lowest", () => {
  let isConfirmed = false;
  const options = { turns: { vus: 50, groups: 2 }, preAllocatedVUs: 2, maxVUs: 50, mayStart: () => isConfirmed };
  const numbers = new VuNumbers(options);
  numbers.follow(cut([1])[0], () => []);
  assert.equal(numbers.stateFor(), "elsewhere");
  isConfirmed = true;
  numbers.recheck();
  for (const expected of [0, 1, 0, 1, 0]) {
    assert.equal(numbers.take(), expected);
    numbers.release(expected);
  }
  const all = Array.from({ length: 50 }, () => numbers.take());
  assert.deepEqual(all, [1, 0, ...Array.from({ length: 48 }, (_, i) => i + 2)]);
  assert.equal(numbers.stateFor(), "busy");
});
