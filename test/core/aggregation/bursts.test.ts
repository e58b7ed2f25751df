// Tests the counts per second and the search for bursts in them, with seeded noise.

import assert from "node:assert/strict";
import { it } from "node:test";
import { burstsOf } from "../../../node/core/aggregation/bursts.ts";
import { countsOf, seriesOfSlots, slotAt, startMsOf } from "../../../node/metrics/series/per-second.ts";
import { forSeeds } from "../../support/random.ts";

function noisy(random, seconds, rate, shareAt) {
  const failed = (second) => Array.from({ length: rate }).filter(() => random.next() < shareAt(second)).length;
  const counts = new Map(Array.from({ length: seconds }, (_, second) => [second, failed(second)]));
  return burstsOf(
    Array.from({ length: seconds }, (_, slot) => counts.get(slot) ?? 0),
    new Array(seconds).fill(rate),
  );
}

it("a steady share of failures is no burst, however large it is", () => {
  forSeeds(100, (random) => {
    const share = random.pick([0.001, 0.02, 0.1, 0.5, 1]);
    assert.deepEqual(
      noisy(random, random.pick([20, 600]), random.pick([1, 10, 50]), () => share),
      [],
    );
  });
});

it("a burst is dated to the second among steady failures, also if it fills nearly the whole run", () => {
  forSeeds(100, (random) => {
    const [from, until, usual] = [random.pick([5, 100]), random.pick([110, 300]), random.pick([0, 0.01, 0.1])];
    const found = noisy(random, 300, 40, (second) => (second >= from && second < until ? 0.9 : usual));
    assert.equal(found.length, 1);
    const offS = [found[0].fromMs / 1000 - from, found[0].untilMs / 1000 - until];
    assert.ok(
      offS.every((off) => Math.abs(off) < 1),
      `${offS} s off from ${from} to ${until}, at ${usual}`,
    );
  });
});

it("each moment of a run of any length lies in its slot, and slots survive their series", () => {
  forSeeds(200, (random) => {
    const runMs = Math.floor(2 ** (38 * random.next()));
    const slot = slotAt(runMs);
    assert.ok(startMsOf(slot) <= runMs && runMs < startMsOf(slot + 1));
    assert.ok(startMsOf(slot + 1) - startMsOf(slot) <= Math.max(1000, runMs / 7200));
    const slots = Array.from({ length: 700 }, (_, i) => [slot + i, 1]);
    assert.deepEqual([...countsOf(seriesOfSlots("m", slot, slot + 699))], slots);
  });
});
