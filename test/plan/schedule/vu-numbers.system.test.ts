// Tests the allocation of VU numbers while VUs come and go and the stripe changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { cut, ownedBelow, owns, type Stripe } from "../../../node/plan/schedule/stripe.ts";
import { VuNumbers } from "../../../node/plan/schedule/vu-numbers.ts";
import { ALL } from "../../engine/support.ts";
import { forSeeds } from "../../support/random.ts";

test("active VUs have distinct numbers, and a new number is in the stripe and below the limit if one is free", () => {
  const maxVus = 200;
  forSeeds(200, (random) => {
    const numbers = new VuNumbers();
    const inUse: number[] = [];
    let stripe: Stripe = ALL;
    for (let i = 0; i < 1_000; i++) {
      if (random.next() < 0.02) {
        stripe = random.pick(cut([random.next(), random.next(), random.next()]));
        numbers.follow(stripe, () => inUse);
      }
      if (inUse.length < ownedBelow(stripe, maxVus) && random.next() < 0.6) {
        const vu = numbers.take();
        assert.ok(!inUse.includes(vu) && owns(stripe, vu) && vu < maxVus, `${vu} beside ${inUse}`);
        inUse.push(vu);
      } else if (inUse.length > 0) numbers.release(inUse.splice(Math.floor(random.next() * inUse.length), 1)[0]!);
    }
  });
});

test("a worker with an empty stripe can still allocate VU numbers", () => {
  const numbers = new VuNumbers();
  numbers.follow({ low: 7, width: 0 }, () => []);
  assert.deepEqual([numbers.take(), numbers.take()], [0, 1]);
});

test("a VU whose number leaves the stripe is reported as gone once it is idle", () => {
  const gone = [];
  const numbers = new VuNumbers({ onGone: (vus) => gone.push(...vus) });
  const taken = Array.from({ length: 20 }, () => numbers.take());
  const [idle, busy] = [taken.slice(0, 10), taken.slice(10)];
  for (const vu of idle) numbers.release(vu);
  const half = { low: 0, width: 2 ** 31 };
  numbers.follow(half, () => busy);
  const moved = (vus) => vus.filter((vu) => !owns(half, vu));
  assert.ok(gone.length > 0);
  assert.deepEqual(gone, moved(idle));
  for (const vu of busy) numbers.release(vu);
  assert.deepEqual(gone, moved(taken));
});
