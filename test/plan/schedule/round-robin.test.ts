// Tests that round-robin VUs each get their own arrivals, and all get equally many.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RoundRobinWalk, usersOf } from "../../../node/plan/schedule/round-robin.ts";
import { cut, owns } from "../../../node/plan/schedule/stripe.ts";
import { forSeeds } from "../../support/random.ts";

test("each arrival belongs to the owner of its VU and to no other, whatever the shares", () => {
  forSeeds(200, (random) => {
    const users = random.integer(1, 300);
    const stripes = cut([random.next(), random.integer(0, 1), random.next(), 0.001]);
    const from = random.integer(0, 1000);
    const found = stripes.flatMap((stripe) => {
      const walk = new RoundRobinWalk(stripe, users);
      const own: number[] = [];
      for (let k = walk.seek(from); k < from + 3 * users; k = walk.next()) own.push(k);
      assert.deepEqual(
        own,
        own.toSorted((a, b) => a - b),
      );
      assert.ok(own.every((k) => owns(stripe, k % users)));
      assert.equal(own.length, 3 * usersOf(stripe, users).length);
      return own;
    });
    assert.deepEqual(
      found.sort((a, b) => a - b),
      Array.from({ length: 3 * users }, (_, i) => from + i),
    );
  });
});

test("a stripe without VUs has no arrivals", () => {
  const walk = new RoundRobinWalk({ low: 1, width: 1 }, 5);
  assert.deepEqual(
    [walk.seek(0), walk.next(), walk.seek(7)],
    [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY],
  );
});
