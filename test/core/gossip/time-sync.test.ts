// Tests swarm time: finding where most neighbours' intervals overlap, stepping or slewing to it, and knowing when it is
// accurate.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Neighbour, TimeSync } from "../../../node/core/gossip/time-sync.ts";
import {
  BEHIND_MS,
  CATCH_UP_MS,
  CAUGHT_UP_MS,
  DRIFT,
  ECHO_EVERY_MS,
  FIRST_ECHOES,
  FIRST_ECHO_EVERY_MS,
  SAMPLES_KEPT,
  SLEW_MS,
  STAMPS_KEPT,
  MAX_CLOCK_UNCERTAINTY_MS,
} from "../../../node/core/limits.ts";
import { NOW } from "../support.ts";

/**
 * Simulates a timestamp exchange with a neighbour whose swarm time is `aheadMs` ahead, with the given delay in each
 * direction.
 */
function exchange(
  time: TimeSync,
  neighbour: Neighbour,
  aheadMs: number,
  thereMs: number,
  backMs: number,
  localMs = NOW,
): void {
  const sentAtMs = time.stamp(localMs - thereMs - backMs);
  time.echoed(neighbour, { sentAtMs, heldMs: 0 }, time.swarmMs(localMs) - backMs + aheadMs, localMs);
}

/** Returns a `TimeSync` with one sample per neighbour, each with the given offset and round trip. */
function timeWith(...neighbours: readonly (readonly [aheadMs: number, roundTripMs: number])[]): TimeSync {
  const time = new TimeSync();
  for (const [aheadMs, roundTripMs] of neighbours) {
    exchange(time, time.linkUp(NOW), aheadMs, roundTripMs / 2, roundTripMs / 2);
  }
  return time;
}

const near = (actual: number, expected: number) =>
  assert.ok(Math.abs(actual - expected) < 0.01, `${actual}, not ${expected}`);

describe("the median round trip", () => {
  const rows: readonly [string, readonly number[], number][] = [
    ["is 0 without neighbours", [], 0],
    ["of one neighbour is that neighbour's round trip", [20], 20],
    ["of several neighbours is neither the shortest nor the longest", [500, 2, 20], 20],
  ];
  for (const [name, roundTripsMs, expected] of rows) {
    it(name, () => near(timeWith(...roundTripsMs.map((ms) => [0, ms] as const)).roundTripMs(), expected));
  }

  it("uses the shortest stored sample of each neighbour", () => {
    const time = new TimeSync();
    const neighbour = time.linkUp(NOW);
    for (const ms of [400, 30, 200]) exchange(time, neighbour, 0, ms / 2, ms / 2);
    near(time.roundTripMs(), 30);
  });
});

describe("an exchange of timestamps", () => {
  const ways: readonly [string, number, number][] = [
    ["with equal delays", 5, 5],
    ["with a longer outbound delay", 9, 1],
    ["with a longer return delay", 1, 9],
  ];
  for (const [name, thereMs, backMs] of ways) {
    it(`${name} gives the offset to within half the round trip`, () => {
      const time = new TimeSync();
      exchange(time, time.linkUp(NOW), 100, thereMs, backMs);
      assert.equal(time.follow(true, NOW), true);
      near(time.offsetMs, 100 + (thereMs - backMs) / 2);
      assert.ok(Math.abs(time.offsetMs - 100) <= 5);
    });
  }

  it("does not count the time for which the neighbour held the timestamp", () => {
    const time = new TimeSync();
    time.echoed(time.linkUp(NOW), { sentAtMs: time.stamp(NOW - 1010), heldMs: 1000 }, NOW + 95, NOW);
    time.follow(true, NOW);
    near(time.offsetMs, 100);
  });

  it("stays correct if swarm time has moved since the timestamp was issued", () => {
    const time = new TimeSync();
    const sentAtMs = time.stamp(NOW - 10);
    time.adopt(NOW + 1000, NOW);
    time.echoed(time.linkUp(NOW), { sentAtMs, heldMs: 0 }, NOW + 95, NOW);
    time.follow(true, NOW);
    near(time.offsetMs, 100);
  });

  const forged: readonly [string, number, number][] = [
    ["was never sent", NOW - 11, 0],
    ["was held for a negative time", NOW - 10, -5],
    ["was held for longer than the round trip", NOW - 10, 11],
    ["is not a number", NaN, 0],
  ];
  for (const [name, sentAtMs, heldMs] of forged) {
    it(`is ignored if the timestamp ${name}`, () => {
      const time = new TimeSync();
      time.stamp(NOW - 10);
      time.echoed(time.linkUp(NOW), { sentAtMs, heldMs }, NOW + 100, NOW);
      assert.deepEqual([time.follow(true, NOW), time.offsetMs, time.isSynchronised(NOW)], [false, 0, false]);
    });

    it(`does not override a valid sample if the timestamp ${name}`, () => {
      const time = new TimeSync();
      const neighbour = time.linkUp(NOW);
      exchange(time, neighbour, 50, 5, 5);
      time.echoed(neighbour, { sentAtMs, heldMs }, NOW + 100, NOW);
      time.follow(true, NOW);
      near(time.offsetMs, 50);
    });
  }

  it("is ignored if the timestamp is too old to be remembered", () => {
    const time = new TimeSync();
    const sentAtMs = time.stamp(NOW);
    for (let i = 1; i <= STAMPS_KEPT; i++) time.stamp(NOW + i);
    const laterMs = NOW + STAMPS_KEPT;
    time.echoed(time.linkUp(NOW), { sentAtMs, heldMs: 0 }, laterMs, laterMs);
    assert.equal(time.follow(true, laterMs), false);
  });
});

describe("the adopted time", () => {
  const rows: readonly [string, (readonly [number, number])[], number][] = [
    [
      "is where the intervals overlap",
      [
        [100, 40],
        [110, 40],
      ],
      105,
    ],
    [
      "follows the majority and ignores an outlier",
      [
        [100, 10],
        [101, 10],
        [5000, 10],
      ],
      100.5,
    ],
    [
      "follows the nearer of two neighbours that disagree",
      [
        [-700, 10],
        [20, 10],
      ],
      20,
    ],
    [
      "follows the nearer of two neighbours that disagree, in either order",
      [
        [20, 10],
        [-700, 10],
      ],
      20,
    ],
    [
      "follows the nearer of two neighbours that disagree, even if that one is behind",
      [
        [700, 10],
        [-20, 10],
      ],
      -20,
    ],
    [
      "is as precise as the best neighbour's sample",
      [
        [100, 400],
        [130, 20],
      ],
      130,
    ],
    ["follows a single neighbour", [[-70, 10]], -70],
    [
      "moves only to the nearest edge of a wide interval",
      [[2000, MAX_CLOCK_UNCERTAINTY_MS + 100]],
      2000 - (MAX_CLOCK_UNCERTAINTY_MS + 100) / 2,
    ],
  ];
  for (const [name, neighbours, expected] of rows) {
    it(name, () => {
      const time = timeWith(...neighbours);
      assert.equal(time.follow(true, NOW), true);
      near(time.offsetMs, expected);
      near(time.localMs(time.swarmMs(NOW)), NOW);
    });
  }

  it("is the local time while there are no samples", () => {
    const time = timeWith();
    time.linkUp(NOW);
    assert.deepEqual([time.follow(true, NOW), time.offsetMs], [false, 0]);
  });

  it("uses a neighbour's most precise sample", () => {
    const time = new TimeSync();
    const neighbour = time.linkUp(NOW);
    exchange(time, neighbour, 100, 5, 5);
    exchange(time, neighbour, 300, 500, 500);
    time.follow(true, NOW);
    near(time.offsetMs, 100);
  });

  it("discards old samples and trusts the others less as they age", () => {
    const time = new TimeSync();
    const neighbour = time.linkUp(NOW);
    exchange(time, neighbour, 100, 5, 5);
    for (let i = 1; i <= SAMPLES_KEPT; i++) exchange(time, neighbour, 200, 10, 10);
    time.follow(true, NOW);
    near(time.offsetMs, 200);

    const aged = new TimeSync();
    const other = aged.linkUp(NOW);
    exchange(aged, other, 100, 5, 5);
    const laterMs = NOW + 6 / DRIFT;
    exchange(aged, other, 200, 10, 10, laterMs);
    aged.follow(true, laterMs);
    near(aged.offsetMs, 200);
  });

  it("ignores samples from a link that is down", () => {
    const time = new TimeSync();
    const neighbour = time.linkUp(NOW);
    exchange(time, neighbour, 100, 5, 5);
    time.linkDown(neighbour);
    assert.equal(time.follow(true, NOW), false);
  });
});

describe("an agent with a share", () => {
  const rows: readonly [string, number, number, number][] = [
    ["slews its time forwards in small steps", 100, 10, SLEW_MS],
    ["slews its time backwards in small steps", -100, 10, -SLEW_MS],
    ["slews no further than the edge of the interval", 5.2, 10, 0.2],
    ["does not slew if its time is inside the interval", 4, 10, 0],
  ];
  for (const [name, aheadMs, roundTripMs, expected] of rows) {
    it(name, () => {
      const time = timeWith([aheadMs, roundTripMs]);
      assert.equal(time.follow(false, NOW), expected !== 0);
      near(time.offsetMs, expected);
    });
  }

  it("stops slewing at the edge of the interval", () => {
    const time = timeWith([3, 2]);
    for (let i = 0; i < 20; i++) time.follow(false, NOW);
    near(time.offsetMs, 2);
    assert.equal(time.follow(false, NOW), false);
  });

  it("keeps its time after losing the share if the new samples are less precise", () => {
    const time = new TimeSync();
    const nearby = time.linkUp(NOW);
    exchange(time, nearby, 0, 5, 5);
    time.follow(false, NOW);
    time.linkDown(nearby);
    exchange(time, time.linkUp(NOW), 0, 0, 300);
    assert.deepEqual([time.follow(true, NOW), time.offsetMs], [false, 0]);
  });
});

describe("swarm time", () => {
  const rows: readonly [string, (readonly [number, number])[], boolean][] = [
    ["is not known without samples", [], false],
    ["is known from one neighbour with a short enough round trip", [[100, MAX_CLOCK_UNCERTAINTY_MS]], true],
    ["is not known from one neighbour with too long a round trip", [[100, MAX_CLOCK_UNCERTAINTY_MS + 1]], false],
    [
      "is known from two distant neighbours whose intervals overlap narrowly",
      [
        [0, MAX_CLOCK_UNCERTAINTY_MS + 100],
        [500, MAX_CLOCK_UNCERTAINTY_MS + 100],
      ],
      true,
    ],
  ];
  for (const [name, neighbours, expected] of rows) {
    it(name, () => assert.equal(timeWith(...neighbours).isSynchronised(NOW), expected));
  }

  it("is no longer known when the samples are too old", () => {
    const time = timeWith([100, MAX_CLOCK_UNCERTAINTY_MS - 1]);
    assert.deepEqual([time.isSynchronised(NOW), time.isSynchronised(NOW + 2 / DRIFT)], [true, false]);
  });
});

describe("switching to the time of another lineage", () => {
  it("takes effect at once and discards earlier samples", () => {
    const time = timeWith([100, 10]);
    time.adopt(NOW - 3_600_000, NOW);
    assert.deepEqual(
      [time.swarmMs(NOW), time.isSynchronised(NOW), time.follow(true, NOW)],
      [NOW - 3_600_000, false, false],
    );
  });

  it("does not echo timestamps from the old lineage", () => {
    const time = new TimeSync();
    const neighbour = time.linkUp(NOW);
    Object.assign(neighbour, { sentAtMs: NOW, receivedMs: NOW });
    time.adopt(NOW - 5, NOW);
    assert.equal(time.echo(neighbour, NOW), null);
  });
});

describe("a clock that was paused", () => {
  /**
   * Delivers one frame per neighbour with a timestamp that is `aheadMs` ahead. Returns the clock step that each frame
   * caused.
   */
  function hears(
    time: TimeSync,
    neighbours: readonly Neighbour[],
    aheadMs: readonly number[],
    localMs = NOW,
  ): number[] {
    return aheadMs.map((ms, i) => time.catchUp(neighbours[i]!, () => neighbours, localMs + ms, localMs));
  }
  const linked = (time: TimeSync, count: number) => Array.from({ length: count }, () => time.linkUp(NOW));

  const rows: readonly [string, readonly number[], number][] = [
    ["steps to the time of most neighbours", [3000, 3001, 2999], 3000],
    ["steps to the earlier time of two neighbours", [3000, 2000], 2000],
    ["follows the only neighbour", [3000], 3000],
    ["does not follow one wrong clock among three", [3000, 0, 0], 0],
    ["does not follow one wrong clock among two", [3000, 0], 0],
    ["does not follow two wrong clocks among four", [3000, 3000, 0, 0], 0],
    [
      "does not step for a difference within the allowed uncertainty",
      [MAX_CLOCK_UNCERTAINTY_MS, MAX_CLOCK_UNCERTAINTY_MS, MAX_CLOCK_UNCERTAINTY_MS],
      0,
    ],
    ["never steps back", [-3000, -3000, -3000], 0],
  ];
  for (const [name, aheadMs, expected] of rows) {
    it(name, () => {
      const time = new TimeSync();
      const missedMs = hears(time, linked(time, aheadMs.length), aheadMs);
      assert.deepEqual([time.offsetMs, missedMs.reduce((sum, ms) => sum + ms)], [expected, expected]);
    });
  }

  it("catches up gradually from queued frames, and later steps only for a clear difference again", () => {
    const time = new TimeSync();
    const neighbours = linked(time, 1);
    const results = [MAX_CLOCK_UNCERTAINTY_MS + 100, MAX_CLOCK_UNCERTAINTY_MS + 100 + CAUGHT_UP_MS, 3000].map(
      (ms) => hears(time, neighbours, [ms])[0],
    );
    assert.deepEqual(results, [MAX_CLOCK_UNCERTAINTY_MS + 100, 0, 3000 - MAX_CLOCK_UNCERTAINTY_MS - 100]);
    const laterMs = NOW + ECHO_EVERY_MS;
    assert.deepEqual(hears(time, neighbours, [3000 + BEHIND_MS], laterMs - 1), [BEHIND_MS]);
    assert.deepEqual(hears(time, neighbours, [3000 + 2 * BEHIND_MS], laterMs), [0]);
  });

  it("counts as catching up for a short time, because the pause may have been longer", () => {
    const time = new TimeSync();
    const neighbours = linked(time, 1);
    assert.equal(time.isCatchingUp(NOW), false);
    hears(time, neighbours, [3000]);
    assert.deepEqual(
      [0, CATCH_UP_MS - 1, CATCH_UP_MS].map((ms) => time.isCatchingUp(NOW + ms)),
      [true, true, false],
    );
  });

  it("keeps earlier samples for the round trip but not for the offset", () => {
    const time = timeWith([0, 10]);
    hears(time, linked(time, 1), [3000]);
    assert.deepEqual(
      [time.isSynchronised(NOW), time.follow(false, NOW), time.offsetMs, time.roundTripMs()],
      [false, false, 3000, 10],
    );
  });

  it("ignores offsets recorded during a much earlier pause, because clocks have drifted since", () => {
    const time = new TimeSync();
    const neighbours = linked(time, 3);
    hears(time, neighbours, [3000, 3000, 3000]);
    const laterMs = NOW + 3_600_000;
    assert.deepEqual(
      hears(time, neighbours, [3000 + MAX_CLOCK_UNCERTAINTY_MS + 2 * BEHIND_MS], laterMs),
      [0],
      "one neighbour of three is not enough",
    );
  });

  it("ignores offsets recorded in another lineage", () => {
    const time = new TimeSync();
    const neighbours = linked(time, 2);
    hears(time, neighbours, [3000]);
    time.adopt(NOW, NOW);
    assert.equal(
      time.catchUp(neighbours[1]!, () => neighbours, NOW + 3000, NOW),
      0,
    );
  });
});

describe("an echo", () => {
  it("is not sent before a timestamp has arrived", () => {
    const time = new TimeSync();
    assert.equal(time.echo(time.linkUp(NOW), NOW), null);
  });

  it("includes the time for which the timestamp was held", () => {
    const time = new TimeSync();
    const neighbour = time.linkUp(NOW);
    Object.assign(neighbour, { sentAtMs: 7, receivedMs: NOW });
    assert.deepEqual(time.echo(neighbour, NOW + 20), { sentAtMs: 7, heldMs: 20 });
  });

  it("is sent often at first and rarely later", () => {
    const time = new TimeSync();
    const neighbour = time.linkUp(NOW);
    Object.assign(neighbour, { sentAtMs: 7, receivedMs: NOW });
    const results: number[] = [];
    for (let ms = 0; ms <= 15_000; ms += 10) if (time.echo(neighbour, NOW + ms) !== null) results.push(ms);
    const first = Array.from({ length: FIRST_ECHOES }, (_, i) => i * FIRST_ECHO_EVERY_MS);
    assert.deepEqual(results, [...first, first.at(-1)! + ECHO_EVERY_MS, first.at(-1)! + 2 * ECHO_EVERY_MS]);
  });
});
