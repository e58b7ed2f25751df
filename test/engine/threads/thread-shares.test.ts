// Tests that no arrival is sent twice or left out when an agent's threads learn late of a new share.

import assert from "node:assert/strict";
import { test } from "node:test";
import { threadShares } from "../../../node/engine/threads/thread-shares.ts";
import { RateCurve } from "../../../node/plan/schedule/curve.ts";
import { OwnArrivals, stripeAt } from "../../../node/plan/schedule/schedule.ts";
import { CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { Random } from "../../support/random.ts";

const CURVE = new RateCurve({ startPerSecond: 1000, stages: [{ durationMs: 4000, targetPerSecond: 1000 }] });
const stripeOf = (from, to) => ({
  low: Math.round(from * CIRCLE),
  width: Math.round(to * CIRCLE) - Math.round(from * CIRCLE),
});

function take(arrivals, untilMs) {
  const ks = [];
  for (; arrivals.peek()?.atMs < untilMs; arrivals.advance()) ks.push(arrivals.peek().k);
  return ks;
}

/** The share changes at 1 s. Each thread has got to another time between 0.5 and 2 s when it learns of that. */
function sentWith(seed, keptUntilMs) {
  const random = new Random(seed);
  const count = random.integer(2, 5);
  const first = [{ fromMs: 0, stripe: stripeOf(0.3, 0.6) }];
  const next = [...first, { fromMs: 1000, stripe: stripeOf(0.4 * random.next(), 0.5 + 0.5 * random.next()) }];
  const known = threadShares(first, count);
  const shares = threadShares(next, count, known, keptUntilMs);
  const ks = known.flatMap((segments, thread) => {
    const arrivals = new OwnArrivals(CURVE, 0, segments, 0);
    const early = take(arrivals, random.integer(500, 2000));
    arrivals.retarget(shares[thread]);
    return [...early, ...take(arrivals, 4000)];
  });
  return { ks, next, shares, count };
}

const SEEDS = Array.from({ length: 30 }, (_, seed) => seed + 1);

test("threads that learn late of a new share send no arrival twice, which they do if the borders move at once", () => {
  const isRepeated = ({ ks }) => new Set(ks).size < ks.length;
  assert.deepEqual(
    SEEDS.filter((seed) => isRepeated(sentWith(seed, 2000))),
    [],
  );
  assert.ok(SEEDS.filter((seed) => isRepeated(sentWith(seed, -Infinity))).length > 15);
});

test("the threads' shares always add up to the agent's, and end up even", () => {
  for (const seed of SEEDS) {
    const { next, shares, count } = sentWith(seed, 2000);
    for (const atMs of [0, 1000, 1999, 2000]) {
      const { low, width } = stripeAt(next, atMs);
      let end = low;
      for (const part of shares.map((own) => stripeAt(own, atMs))) {
        assert.equal(part.low, end);
        assert.ok(part.width >= 0, `seed ${seed}: a border lies outside the share`);
        end += part.width;
      }
      assert.equal(end, low + width);
    }
    assert.deepEqual(
      shares.map((own) => own.at(-1).stripe),
      threadShares(next, count).map((own) => own.at(-1).stripe),
    );
  }
});

test("a share that is announced in time, or given again, adds no segment", () => {
  const first = [{ fromMs: 0, stripe: stripeOf(0, 0.5) }];
  const next = [...first, { fromMs: 2500, stripe: stripeOf(0, 1) }];
  const shares = threadShares(next, 3, threadShares(first, 3), 2000);
  assert.deepEqual(shares, threadShares(next, 3));
  assert.deepEqual(threadShares(next, 3, shares, 3000), shares);
});

test("a later assignment keeps a move of the borders that a thread may already have made", () => {
  for (const seed of SEEDS) {
    const { next, shares, count } = sentWith(seed, 2000);
    const stripesOf = (all) => [500, 1500, 2500].map((atMs) => all.map((own) => stripeAt(own, atMs)));
    assert.deepEqual(stripesOf(threadShares(next, count, shares, 3100)), stripesOf(shares));
  }
});
