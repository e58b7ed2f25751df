// Plays seeded runs, and checks which agents are named. Instances are judged by the same code.

import assert from "node:assert/strict";
import { it } from "node:test";
import { agentSeries, slowAgentsOf } from "../../../node/core/aggregation/outliers.ts";
import { Readings } from "../../../node/core/aggregation/readings.ts";
import { reservedTags } from "../../../node/core/aggregation/series-table.ts";
import { forSeeds } from "../../support/random.ts";
import { member, sketch } from "../support.ts";

const SECONDS = 10;

/** Each agent may have `perSecond`, `from`, `zone`, `scenario`, `addedMs` and `failing`. `rampOf` slows every request. */
function named(random, agents, rampOf = (_second) => 1) {
  const bySecond = Array.from({ length: SECONDS }, () => []);
  const series = agents.flatMap(
    ({ perSecond = 30, from = 0, zone = "", scenario = "s", addedMs = 0, failing = 0.01 }, i) => {
      const requests = bySecond.slice(from).flatMap((all, second) =>
        Array.from({ length: perSecond }, () => {
          // Half of the requests go to a slow endpoint, so the median jumps between the two.
          const ms = random.pick([4, 90]) * (0.5 + random.next()) * rampOf(from + second) + addedMs;
          return all[all.push({ ms, isFailed: random.next() < failing }) - 1];
        }),
      );
      const own = [...Map.groupBy(requests, ({ isFailed }) => isFailed)].map(([isFailed, all]) => {
        const duration = sketch(...all.map(({ ms }) => ms));
        const value = {
          type: "requests",
          count: all.length,
          unanswered: 0,
          duration,
          latency: duration,
          waiting: duration,
        };
        return { metric: "http_reqs", tags: reservedTags({ scenario, expected_response: String(!isFailed) }), value };
      });
      return [
        ...own,
        ...agentSeries(own, member(`a${i}`, { name: `a${i}`, zone }), `node${i}`, { first: from, last: SECONDS - 1 }),
      ];
    },
  );
  const intervals = bySecond.map((all, index) => ({
    index,
    requests: all.length,
    failed: all.filter(({ isFailed }) => isFailed).length,
    duration: sketch(...all.map(({ ms }) => ms)),
  }));
  return slowAgentsOf({ readings: new Readings(series), intervals }).slowAgents ?? [];
}

const even = (count, more = {}) => Array(count).fill(more);

it("names the one agent of ten behind a slow link, with its node and the run without it", () => {
  forSeeds(10, (random) => {
    const [slow, ...others] = named(random, [...even(9), { addedMs: 400 }]);
    assert.deepEqual([slow.name, slow.node, slow.problem.kind, others], ["a9", "node9", "slow", []]);
    assert.ok(slow.durationWithout.count === 2700 && slow.durationWithout["p(99)"] < 140);
    assert.equal(named(random, [{ addedMs: 30 }, ...even(9)])[0].name, "a0");
  });
});

it("names an agent that fails more, and one that joined late and is slow", () => {
  forSeeds(10, (random) => {
    const found = named(random, [...even(8), { failing: 0.2 }, { from: 6, addedMs: 400 }]);
    assert.deepEqual(found.map(({ name, problem }) => `${name} ${problem.kind}`).sort(), ["a8 failing", "a9 slow"]);
  });
});

it("does not call the healthy agents slow beside one whose requests fail at once", () => {
  forSeeds(10, (random) => {
    for (const healthy of [1, 2, 3]) {
      const found = named(random, [{ failing: 1 }, ...even(healthy, { addedMs: 400 })]);
      assert.deepEqual(
        found.map(({ name, problem }) => `${name} ${problem.kind}`),
        ["a0 failing"],
      );
    }
  });
});

it("names nobody for chance, small samples, a ramp, a far zone or another scenario", () => {
  forSeeds(30, (random) => {
    assert.deepEqual(named(random, even(10)), []);
    assert.deepEqual(named(random, [...even(20, { perSecond: 3 }), { perSecond: 1, addedMs: 400 }]), []);
    assert.deepEqual(
      named(random, [...even(4), ...even(2, { from: 7 })], (second) => 1.8 ** second),
      [],
    );
    assert.deepEqual(named(random, [...even(4), ...even(2, { zone: "far", addedMs: 400 })]), []);
    assert.deepEqual(named(random, [...even(4), { scenario: "reports", addedMs: 400 }]), []);
  });
});
