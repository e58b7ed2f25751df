// Tests the counts per second and the search for bursts in them, with seeded noise and at each limit.

import assert from "node:assert/strict";
import { it } from "node:test";
import { burstsOf, isUnusual, peaksOf } from "../../../node/core/aggregation/bursts.ts";
import { countsOf, seriesOfSlots, slotAt, startMsOf } from "../../../node/metrics/series/per-second.ts";
import { cases } from "../../support/cases.ts";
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

const spansOf = (bursts) => bursts.map(({ fromMs, untilMs }) => `${fromMs / 1000} to ${untilMs / 1000}`);
const QUIET = Array(30).fill(0);
const each = (events, count) => events.map(() => count);

cases("a burst among 1,000 requests a second", (events) => spansOf(burstsOf(events, each(events, 1000))), [
  ["has 2 % of them", [...QUIET, 20, 20], ["30 to 32"]],
  ["does not have fewer", [...QUIET, 19, 19], []],
  ["goes on after a second without events", [...QUIET, 500, 500, 0, 500, 500], ["30 to 35"]],
  ["ends at two such seconds", [...QUIET, 500, 500, 0, 0, 500, 500], ["30 to 32", "34 to 36"]],
]);

cases("a burst among five requests a second", (events) => burstsOf(events, each(events, 5)).length, [
  ["has five events", [...QUIET, 5], 1],
  ["does not have four, whatever happened at other times", [1, ...QUIET, 4], 0],
]);

cases("a peak among ten requests a second", (events) => spansOf(peaksOf(events, each(events, 10), 0.2)), [
  ["has three events", [0, 3, 0, 0, 0], ["1 to 2"]],
  ["does not have two", [0, 2, 0, 0, 0], []],
  ["takes the seconds that reach the least share", [0, 1, 2, 2, 1, 0, 0], ["2 to 4"]],
  ["takes only those that reach the share of the run", [4, 4, 4, 9, 4], ["3 to 4"]],
]);

const tally = (events, requests) => ({ events, requests });

cases("events are unusual", isUnusual, [
  ["if they are five", tally(5, 5), tally(0, 1000), true],
  ["but not four", tally(4, 4), tally(0, 1000), false],
  ["nor if they are rarer than elsewhere", tally(5, 1000), tally(500, 1000), false],
  // The G-statistic is 26.7 for 18 events and 25.2 for 17. With 200 requests it must reach 16 + 2 ln 200, which is 26.6.
  ["if 18 of 100 stand against none of 100", tally(18, 100), tally(0, 100), true],
  ["but not if 17 do", tally(17, 100), tally(0, 100), false],
  ["nor if they could have been picked in further ways", tally(18, 100), tally(0, 100), 1, false],
]);
