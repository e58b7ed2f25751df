// Tests gathers on high-latency networks: responses in flight are awaited, and their members are not queried twice.

import assert from "node:assert/strict";
import { it } from "node:test";
import { DIAL_ROUND_TRIPS, GATHER_TIMEOUT_MS, TIMEOUT_ROUND_TRIPS } from "../../../node/core/limits.ts";
import { forSeeds } from "../../support/random.ts";
import { GatherNet, assertComplete, reported } from "./query-network.ts";

for (const [name, knownMs, missing] of [
  ["known to be distant is awaited", 600, 0],
  ["not known to be distant is left out", 0, 1],
] as const) {
  it(`a member that is ${name}, and the gather takes a bounded time`, () => {
    const net = new GatherNet(200, 3);
    reported(net);
    net.farMs = 300;
    net.roundTripMs = knownMs;
    const { summary, tookMs } = net.gather(net.ids[0]!);
    assert.equal(Math.sign(summary.agents.planned - summary.agents.reported), missing);
    assert.ok(tookMs <= GATHER_TIMEOUT_MS + (TIMEOUT_ROUND_TRIPS + DIAL_ROUND_TRIPS) * knownMs, `${tookMs} ms`);
  });
}

for (const [losses, size, withinMs] of [
  [0.1, 200, 2500],
  [0.3, 200, 4000],
  [0.3, 500, 4500],
  [0.3, 1875, 5300],
] as const) {
  it(`with ${100 * losses} % of frames retransmitted at high latency, all ${size} members are included without redundant queries`, () => {
    let [tookMs, frames] = [0, 0];
    const seeds = size > 1000 ? 2 : 8;
    forSeeds(seeds, (random, seed) => {
      const net = new GatherNet(size, seed);
      const started = reported(net, () => 1);
      Object.assign(net, { farMs: 75, roundTripMs: 160, losses, lossMs: 600 });
      const result = net.gather(random.pick(net.ids));
      assertComplete(result.summary, size, started);
      tookMs += result.tookMs;
      frames += net.sent.length;
    });
    assert.ok(tookMs <= seeds * withinMs, `${tookMs / seeds} ms, on average`);
    // Each member costs one query and one response, and some responses come in several parts.
    assert.ok(frames <= 2.5 * seeds * size, `${frames / seeds / size} frames per member`);
  });
}

it("members behind a hung neighbour are reached with few dials at low latency and many at high latency", () => {
  const dials = [
    [0, 3],
    [75, 160],
  ].map(([farMs, roundTripMs]) => {
    const net = new GatherNet(500, 1);
    const started = reported(net, () => 1);
    Object.assign(net, { farMs, roundTripMs });
    const requester = net.ids[0]!;
    net.pause([...net.of(requester).out.links].sort()[0]!);
    assertComplete(net.gather(requester).summary, 500, started);
    return net.dials;
  });
  assert.ok(dials[0]! <= 20 && dials[1]! >= 60, `${dials.join(" and ")} dials`);
});

const LOSSY = [
  // Keeping the earlier of two overlapping sums instead of the larger would leave 6 % of the members missing.
  {
    name: "a late sum is kept even if a few of its members have responded a second time",
    size: 1000,
    losses: 0.2,
    lossMs: 300,
    maxMissing: 0.02,
  },
  // With a timeout 0.2 s shorter, 6 % would be missing; without the wider fan-out of later retries, 3.8 %.
  {
    name: "members still missing after a dial are retried with a full timeout and more dials",
    size: 500,
    losses: 0.1,
    lossMs: 700,
    maxMissing: 0.025,
  },
];

for (const { name, size, losses, lossMs, maxMissing } of LOSSY) {
  it(`${name}; no member is counted twice, and the gather takes less than 2 s`, () => {
    const asked = 8000;
    let missing = 0;
    forSeeds(asked / size, (random, seed) => {
      const net = new GatherNet(size, seed);
      reported(net, () => 1);
      Object.assign(net, { losses, lossMs });
      const { summary, tookMs } = net.gather(random.pick(net.ids));
      assert.equal(summary.iterations.started, summary.agents.reported);
      assert.ok(tookMs < 2000, `${tookMs} ms`);
      missing += size - summary.agents.reported;
    });
    assert.ok(missing <= maxMissing * asked, `${missing} of ${asked} are missing`);
  });
}
