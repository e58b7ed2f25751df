// Kind: simulated, because the runs take virtual time.
// Tests that the timeline names each cause that a seed has planted, with its side and its start, and nothing else.

import assert from "node:assert/strict";
import { it } from "node:test";
import { seedsOf } from "../support/nightly.ts";
import { draw, drawSubtle } from "./draw.ts";
import { described, faultsOf } from "./judge.ts";
import { simulate } from "./simulated.ts";

for (const seed of seedsOf("1-10", "1-1000"))
  it(`seed ${seed}`, () => {
    const run = draw(seed);
    const [summary, ...others] = simulate(run);
    assert.deepEqual(faultsOf(run.causes, summary), [], described(run, summary));
    for (const other of others) assert.deepEqual(other.timeline, summary.timeline, "all agents tell the same");
  });

for (const seed of seedsOf("1-10", "1-600"))
  it(`subtle seed ${seed}`, () => {
    const run = drawSubtle(seed);
    const [summary] = simulate(run);
    assert.deepEqual(faultsOf(run.causes, summary), [], described(run, summary));
  });

const STEADY = { seed: 2, healthy: "nothing", agents: 3, isOpen: true, size: 20, causes: [] };

const kindsOf = (run) => simulate({ ...STEADY, ...run })[0].timeline.map(({ kind }) => kind);
const arrivals = (startRate, target) => ({
  executor: "ramping-arrival-rate",
  startRate,
  stages: [{ duration: "44s", target }],
});
const vus = (startVUs, target) => ({ executor: "ramping-vus", startVUs, stages: [{ duration: "44s", target }] });
const risingInOdd = ({ scenario, nowS }) => (scenario === "odd" ? 45 + 5 * nowS : 10);

it("a small scenario that ramps beside a large steady one is no steady rise", () => {
  for (const load of [arrivals, vus])
    assert.deepEqual(kindsOf({ scenarios: { main: load(80, 80), odd: load(1, 6) }, waitMs: risingInOdd }), []);
});

it("a rise is steady beside a ramp against another server, but not against its own", () => {
  for (const load of [arrivals, vus]) {
    const run = { scenarios: { main: load(1, 12), odd: load(8, 8) }, waitMs: risingInOdd };
    assert.deepEqual(kindsOf({ ...run, origins: { main: "http://127.0.0.1:2" } }), ["slowing"]);
    assert.deepEqual(kindsOf(run), []);
  }
});

it("the slow answers of one agent blame it only if it has several VUs, and missing responses always do", () => {
  // The first agent gets one of three VUs.
  const waitMs = ({ agent, nowS }) => (agent === 0 && nowS > 8 && nowS < 22 ? 1500 : 10);
  assert.ok(!kindsOf({ isOpen: false, size: 3, waitMs }).includes("unreachable"));
  assert.deepEqual(kindsOf({ isOpen: false, size: 12, waitMs }), ["unreachable"]);
  const causes = [{ what: "rejected", agent: 0, atS: 8, forS: 14 }];
  assert.deepEqual(kindsOf({ isOpen: false, size: 3, causes }), ["unreachable"]);
});

it("a swarm that has lost its majority names both the lost agents and the missing quorum", () => {
  const causes = [0, 1].map((agent) => ({ what: "killed", agent, atS: 20, forS: 7 }));
  const [{ timeline, outcome }] = simulate({ ...STEADY, causes }, 90);
  const kinds = timeline.map(({ kind, count, total }) => [kind, total ?? count]).sort();
  assert.deepEqual(kinds, [
    ["agent_lost", 2],
    ["no_quorum", true],
  ]);
  assert.match(outcome.reasons[0], /because agents crashed.*because agents had no quorum/);
  assert.doesNotMatch(outcome.reasons[0], /unexplained/);
});

for (const gapS of [0.01, 0.4])
  it(`an agent that runs for only ${gapS} s between pauses is named from the first, wherever that falls`, () => {
    for (let tenths = 0; tenths < 10; tenths++) {
      const first = { what: "paused", agent: 0, atS: 20 + tenths / 10, forS: 1.2 };
      const causes = Array.from({ length: 6 }, (_, i) => ({ ...first, atS: first.atS + (first.forS + gapS) * i }));
      const run = { ...STEADY, isOpen: false, causes };
      const [summary] = simulate(run);
      assert.deepEqual(faultsOf([causes[0]], summary), [], described(run, summary));
    }
  });

it("a lone agent loses the VU time of its pause, but none while only its main thread stalls", () => {
  const lone = (what) => ({ ...STEADY, agents: 1, isOpen: false, causes: [{ what, agent: 0, atS: 20.3, forS: 7 }] });
  const run = lone("paused");
  const [paused] = simulate(run);
  const lostS = paused.vuTime.lostSeconds / run.size;
  assert.deepEqual([paused.outcome.exitCode, lostS >= 5, lostS <= 7], [111, true, true], `${lostS} s`);
  assert.deepEqual(faultsOf(run.causes, paused), [], described(run, paused));
  const [stalled] = simulate(lone("main thread stalled"));
  assert.deepEqual([stalled.outcome.exitCode, stalled.vuTime.lostSeconds, stalled.timeline.length], [0, 0, 1]);
});

it("a target that flaps for four hours gives a bounded timeline, which every agent reports alike", () => {
  const causes = Array.from({ length: 240 }, (_, i) => ({ what: "502", atS: 60 * i + 20, forS: i === 200 ? 35 : 15 }));
  const [summary, other] = simulate({ ...STEADY, agents: 2, size: 2, isLong: true, causes }, 14_400);
  // Each thread can show for ten periods, and for the long one, that every request failed.
  assert.deepEqual([summary.timeline.length, summary.timelineOmitted, summary.outages.length], [50, 190, 11]);
  assert.ok(summary.timeline.some(({ atSeconds, seconds }) => Math.abs(atSeconds - 12_020) <= 1 && seconds > 33));
  assert.deepEqual(other.timeline, summary.timeline);
});
