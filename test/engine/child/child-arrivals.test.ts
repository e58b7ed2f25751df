// Tests that the arrivals of child processes start once, and are made up within the allowed excess.

import assert from "node:assert/strict";
import { test } from "node:test";
import { startsOf } from "../../../node/engine/child/child-arrivals.ts";
import { NumberBatches } from "../../../node/plan/number-batches.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import { ALL, iterations, planOf, scenario } from "../support.ts";

/** Asks for 100 of 400 arrivals. The agent has started none, so all before `first` are late. */
function startsIn(stripe, more) {
  const batches = new NumberBatches(planOf("http://127.0.0.1", scenario(iterations(2, 400), [])));
  batches.ranges.tables[0].deal(0, stripe);
  const timesMs = Array.from({ length: 100 }, (_, i) => 10 * i);
  return startsOf(batches, { pool: 0, first: 0, timesMs, peakRate: 100, spare: 0, wasDelayed: false, ...more });
}

for (const [what, more, starts, fetched, dropped] of [
  ["punctual agents start no arrival early", {}, 100, 100, 0],
  ["late arrivals add 4 % to the rate", { first: 100 }, 104, 104, 0],
  ["nothing is made up after a delay", { first: 100, wasDelayed: true }, 100, 100, 0],
  ["numbers that the process still has are used first", { first: 100, spare: 5 }, 104, 94, 0],
  ["what exceeds two seconds of arrivals is dropped", { first: 250 }, 104, 104, 50],
  ["the rest starts at the plain rate after the end", { first: 500 }, 100, 100, 200],
]) {
  test(what, () => {
    const [a, b] = cut([1, 1]).map((stripe) => startsIn(stripe, more));
    const numbers = new Set([...a.numbers, ...b.numbers].map(([, k]) => k));
    assert.deepEqual(
      [a.timesMs.length + b.timesMs.length, numbers.size, a.dropped + b.dropped],
      [starts, fetched, dropped],
    );
  });
}

test("only a low rate lets a start be more than 50 ms late", () => {
  assert.deepEqual(
    [1, 4, 21].map((peakRate) => startsIn(ALL, { peakRate }).limitMs),
    [1_000, 250, 50],
  );
});

test("--late-limit replaces that limit", () => {
  assert.deepEqual(
    [1, 21].map((peakRate) => startsIn(ALL, { peakRate, lateLimitMs: 2000 }).limitMs),
    [2000, 2000],
  );
});
