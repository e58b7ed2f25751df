// Tests that the dealer meets any weights, and that the choices of different steps do not follow each other.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Dealer } from "../../../../node/engine/data/dealer.ts";
import { forSeeds } from "../../../support/random.ts";

test("any 2,000 consecutive visits meet any weights within half a percentage point", () => {
  forSeeds(150, (random) => {
    const draw = random.pick([() => random.integer(0, 9), () => random.integer(1, 1000), () => random.next()]);
    const weights = [1, ...Array.from({ length: random.integer(1, 8) }, draw)];
    const total = weights.reduce((a, b) => a + b);
    const dealer = new Dealer(weights, random.integer(0, 20), random.integer(0, 1000));
    const counts = weights.map(() => 0);
    const first = random.integer(0, 1e12);
    for (let visit = first; visit < first + 2000; visit++) counts[dealer.branchOf(visit)]++;
    for (const [i, weight] of weights.entries())
      assert.ok(Math.abs(counts[i] - (2000 * weight) / total) <= (weight === 0 ? 0 : 10), `${weights}: ${counts}`);
  });
});

test("the visits of a branch are numbered without gaps", () => {
  const dealer = new Dealer([5, 3, 2], 0);
  const visits = Array.from({ length: 100 }, (_, visit) => visit).filter((visit) => dealer.branchOf(visit) === 1);
  const ranks = visits.map((visit) => dealer.rankOf(visit, 1)).sort((a, b) => a - b);
  assert.deepEqual(ranks, [...Array(30).keys()]);
});

test("a choice is independent of the other steps' choices and of the rows of a table", () => {
  for (const weights of [
    [1, 1],
    [51, 49],
    [0.500123, 0.499877],
  ]) {
    const dealers = Array.from({ length: 14 }, (_, step) => new Dealer(weights, step));
    for (const other of [
      (visit) => visit % 2,
      ...dealers.slice(1).map((dealer) => (visit) => dealer.branchOf(visit)),
    ]) {
      let same = 0;
      for (let visit = 0; visit < 20_000; visit++) if (dealers[0].branchOf(visit) === other(visit)) same++;
      assert.ok(Math.abs(same / 20_000 - 0.5) < 0.06, `${weights}: ${same}`);
    }
  }
});
