// Numbers of virtual users, while they come and go and the stripe changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { VuNumbers } from "../../../node/load/executors/vu-numbers.ts";
import { cut, ownedBelow, owns, type Stripe } from "../../../node/plan/schedule/stripe.ts";
import { forSeeds } from "../../support/random.ts";
import { ALL } from "../support.ts";

test("no two users that live here have one number; a new one is the stripe's, and below the bound if there is room", () => {
  const most = 200;
  forSeeds(200, (random) => {
    const numbers = new VuNumbers();
    const living: number[] = [];
    let stripe: Stripe = ALL;
    for (let i = 0; i < 1_000; i++) {
      if (random.next() < 0.02) {
        stripe = random.pick(cut([random.next(), random.next(), random.next()]));
        numbers.follow(stripe, () => living);
      }
      if (living.length < ownedBelow(stripe, most) && random.next() < 0.6) {
        const vu = numbers.take();
        assert.ok(!living.includes(vu) && owns(stripe, vu) && vu < most, `${vu} beside ${living}`);
        living.push(vu);
      } else if (living.length > 0) numbers.release(living.splice(Math.floor(random.next() * living.length), 1)[0]!);
    }
  });
});

test("who has no stripe any more, or none yet, numbers its last users all the same", () => {
  const numbers = new VuNumbers();
  numbers.follow({ low: 7, width: 0 }, () => []);
  assert.deepEqual([numbers.take(), numbers.take()], [0, 1]);
});
