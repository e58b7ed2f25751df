// Tests the measurements of the chaos tests on synthetic logs whose results are known.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { lastAfter, recovery, twice, worstSecond } from "./figures.ts";
import type { Hit } from "./nginx-log.ts";

const RATE = 100;
const SCHEDULE = { startMs: 0, rate: RATE, agents: 12 };
const calm = () => 0;
const stalled = (ms: number) => () => ms;

/**
 * Builds a log of ten seconds at the planned rate. `change` returns the times at which arrival k was actually received.
 */
function log(change: (k: number, atMs: number) => readonly number[] = (_, atMs) => [atMs]): Hit[] {
  const times = Array.from({ length: 10 * RATE }, (_, k) => change(k, k * 10 + 1));
  return times.flatMap((each, k) => each.map((atMs) => ({ atMs, from: "a", k }))).sort((a, b) => a.atMs - b.atMs);
}
const due = (fromMs: number, toMs: number, atMs: number) => atMs > fromMs && atMs <= toMs;

describe("the busiest second", () => {
  const doubled = log((_, atMs) => (due(4000, 6000, atMs) ? [atMs, atMs] : [atMs]));
  const burst = log((_, atMs) => [due(4000, 4100, atMs) ? 4101 : atMs]);
  const rows = [
    { name: "equals the rate in a run that follows the plan", hits: log(), stall: calm, ratio: 1, excused: 1 },
    { name: "is twice the rate if the load is doubled", hits: doubled, stall: calm, ratio: 2, excused: 2 },
    {
      name: "includes the burst after an unexplained pause of 100 ms",
      hits: burst,
      stall: calm,
      ratio: 1.1,
      excused: 1.1,
    },
    {
      name: "is excused for the burst after a host stall of 100 ms",
      hits: burst,
      stall: stalled(100),
      ratio: 1.1,
      excused: 1,
    },
  ];
  for (const { name, hits, stall, ratio, excused } of rows) {
    it(name, () => {
      const worst = worstSecond(hits, 1000, 9000, RATE, stall);
      assert.equal(Math.round(worst.ratio * 1000) / 1000, ratio);
      assert.equal(Math.round(worst.excused * 1000) / 1000, excused);
    });
  }

  it("is searched for only within the given interval", () => {
    assert.equal(worstSecond(doubled, 8000, 9000, RATE, calm).ratio, 1);
  });
});

describe("arrivals sent twice", () => {
  it("are counted at the time of the duplicate", () => {
    const hits = log((k, atMs) => (k === 300 ? [atMs, atMs + 2000] : [atMs]));
    assert.deepEqual([twice(hits, 0, 4000), twice(hits, 4000, 9000)], [0, 1]);
  });
});

describe("recovery", () => {
  const without = (fromMs: number, toMs: number) => log((_, atMs) => (due(fromMs, toMs, atMs) ? [] : [atMs]));
  const halved = log((k, atMs) => (due(3000, 5000, atMs) && k % 2 === 0 ? [] : [atMs]));
  const late = log((_, atMs) => [due(3000, 5000, atMs) ? atMs + 3000 : atMs]);
  const twiceOfSome = log((k, atMs) => (due(3000, 5000, atMs) ? (k % 2 === 0 ? [] : [atMs, atMs]) : [atMs]));
  const rows = [
    { name: "takes no time in a run that follows the plan", hits: log(), stall: calm, ms: 0, lowest: 1 },
    { name: "takes two seconds after two empty seconds", hits: without(3000, 5000), stall: calm, ms: 1990, lowest: 0 },
    { name: "takes two seconds after two seconds at half the rate", hits: halved, stall: calm, ms: 1970, lowest: 0.5 },
    { name: "does not count late requests", hits: late, stall: calm, ms: 1990, lowest: 0 },
    {
      name: "does not count duplicates in place of missing arrivals",
      hits: twiceOfSome,
      stall: calm,
      ms: 1970,
      lowest: 0.5,
    },
    { name: "is null if the rate never returns", hits: without(3000, 9999), stall: calm, ms: null, lowest: 0 },
    {
      name: "takes no time if a host stall explains the whole gap",
      hits: without(3000, 3040),
      stall: stalled(40),
      ms: 0,
      lowest: 0.96,
    },
    {
      name: "takes time if the gap is longer than the host stall",
      hits: without(3000, 3040),
      stall: stalled(20),
      ms: 10,
      lowest: 0.96,
    },
    { name: "excuses at most 5 % of a second", hits: without(3000, 3200), stall: stalled(200), ms: 140, lowest: 0.8 },
  ];
  for (const { name, hits, stall, ms, lowest } of rows) {
    it(name, () => {
      assert.deepEqual(recovery(hits, 3000, 9000, SCHEDULE, stall), { ms, lowest });
    });
  }

  for (const agents of [8, 12, 20, 40]) {
    it(`is null if the share of one of ${agents} agents is not taken over, however long the rest wait for a core`, () => {
      const hits = log((k, atMs) => (atMs > 3000 && k % agents === 0 ? [] : [atMs]));
      assert.equal(recovery(hits, 3000, 9000, { ...SCHEDULE, agents }, stalled(1000)).ms, null);
    });
  }
});

describe("the last request after a stop", () => {
  it("is at 0 ms if all requests came before the stop", () => assert.equal(lastAfter(log(), 20_000), 0));
  it("is measured from the time of the stop", () => assert.equal(lastAfter(log(), 9000), 991));
});
