// Gathering among members that are far from each other: what is under way is waited for, and nobody is asked for it twice.

import assert from "node:assert/strict";
import { it } from "node:test";
import { DIAL_ROUND_TRIPS, GATHER_TIMEOUT_MS, TIMEOUT_ROUND_TRIPS } from "../../../node/core/limits.ts";
import { forSeeds } from "../../support/random.ts";
import { GatherNet, isComplete, reported } from "./query-network.ts";

for (const [name, knownMs, missing] of [
  ["known to be far is waited for", 600, 0],
  ["not known to be far is not", 0, 1],
] as const) {
  it(`whoever is ${name}, for a bounded time`, () => {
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
  it(`${100 * losses} % of the frames come late from afar: all ${size} are in it, and nobody is asked for what is under way`, () => {
    let [tookMs, frames] = [0, 0];
    const seeds = size > 1000 ? 2 : 8;
    forSeeds(seeds, (random, seed) => {
      const net = new GatherNet(size, seed);
      const started = reported(net, () => 1);
      Object.assign(net, { farMs: 75, roundTripMs: 160, losses, lossMs: 600 });
      const answer = net.gather(random.pick(net.ids));
      isComplete(answer.summary, size, started);
      tookMs += answer.tookMs;
      frames += net.sent.length;
    });
    assert.ok(tookMs <= seeds * withinMs, `${tookMs / seeds} ms, on average`);
    // A question and an answer for each, and some answers in parts.
    assert.ok(frames <= 2.5 * seeds * size, `${frames / seeds / size} frames for each`);
  });
}

it("of those behind a neighbour that hangs a few are dialled nearby, and many from afar, where hops cost more", () => {
  const dials = [
    [0, 3],
    [75, 160],
  ].map(([farMs, roundTripMs]) => {
    const net = new GatherNet(500, 1);
    const started = reported(net, () => 1);
    Object.assign(net, { farMs, roundTripMs });
    const asker = net.ids[0]!;
    net.pause([...net.of(asker).out.links].sort()[0]!);
    isComplete(net.gather(asker).summary, 500, started);
    return net.dials;
  });
  assert.ok(dials[0]! <= 20 && dials[1]! >= 60, `${dials.join(" and ")} dials`);
});

const LOSSY = [
  // If the earlier of two sums is kept, 6 % are missing.
  {
    name: "late sums are not lost for the few in them who have answered a second time",
    size: 1000,
    losses: 0.2,
    lossMs: 300,
    most: 0.02,
  },
  // With 0.2 s less 6 % are, and 3.8 % if later askings dial no more than the first.
  {
    name: "who is still missing after being dialled is asked once more, in full and by more dials",
    size: 500,
    losses: 0.1,
    lossMs: 700,
    most: 0.025,
  },
];

for (const { name, size, losses, lossMs, most } of LOSSY) {
  it(`${name}; nobody is counted twice, and it takes less than 2 s`, () => {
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
    assert.ok(missing <= most * asked, `${missing} of ${asked} are missing`);
  });
}
