// Tests the ids of a script's VUs, the thread in which each runs, and what a VU takes along to a later scenario.

import assert from "node:assert/strict";
import { test } from "node:test";
import { cut, owns } from "../../../../node/plan/schedule/stripe.ts";
import { overlap } from "../../../../node/plan/schedule/vu-ids.ts";
import { monotonicMs } from "../../../../node/timing/clock.ts";
import { runtime } from "../../../../node/tools/k6/runtime/runtime.ts";
import { VuPool } from "../../../../node/tools/k6/runtime/vu-pool.ts";
import { VuIds } from "../../../../node/tools/k6/runtime/vu/ids.ts";
import { ALL, rate, startTarget } from "../../../engine/support.ts";
import { forSeeds } from "../../../support/random.ts";
import { load } from "./support.ts";

const scenarioOf = (name, vus, startTimeMs, durationMs = 1000) => {
  const executor = { kind: "constant-vus", vus, durationMs };
  return { name, exec: "default", flow: [], executor, startTimeMs, gracefulStopMs: 0 };
};
const randomScenarios = (random) =>
  Array.from({ length: random.integer(1, 6) }, (_, i) =>
    scenarioOf(`s${i}`, random.integer(1, 6), 1000 * random.integer(0, 3), 1000 * random.integer(1, 3)),
  );
const usesOf = (scenarios) =>
  scenarios.flatMap(({ executor }, scenario) => Array.from({ length: executor.vus }, (_, vu) => ({ scenario, vu })));

test("VUs that run at the same time have different ids", () => {
  forSeeds(300, (random) => {
    const scenarios = randomScenarios(random);
    const ids = new VuIds({ scenarios });
    const uses = usesOf(scenarios).map((use) => ({ ...use, id: ids.idOf(use) }));
    for (const a of uses) {
      const same = uses.filter((b) => b !== a && b.id === a.id);
      assert.ok(same.every((b) => !overlap(scenarios[a.scenario], scenarios[b.scenario])));
      const earlier = same.filter((b) => scenarios[b.scenario].startTimeMs < scenarios[a.scenario].startTimeMs);
      assert.deepEqual(new Set(ids.usesBefore(a)), new Set(earlier.map(({ scenario, vu }) => ({ scenario, vu }))));
    }
  });
});

test("a later scenario takes the ids that have become free before it takes higher ones", () => {
  const scenarios = [scenarioOf("warm", 2, 0), scenarioOf("always", 3, 0, 9000), scenarioOf("main", 5, 1000)];
  const ids = new VuIds({ scenarios });
  assert.deepEqual(
    [0, 1, 2, 3, 4].map((vu) => ids.idOf({ scenario: 2, vu })),
    [6, 7, 8, 1, 2],
  );
});

test("a placed run uses only as many ids as it needs at once, and its spare VUs come right after those", () => {
  forSeeds(1000, (random) => {
    const scenarios = [...randomScenarios(random), ...randomScenarios(random)].map((one) => ({
      ...one,
      firstPlace: 0,
    }));
    const spare = { ...scenarios[0], executor: { ...rate(1, 1, 1000, 1), preAllocatedVUs: 0 } };
    const ids = new VuIds({ scenarios: [...scenarios, spare] });
    const running = [0, 1000, 2000, 3000].map((atMs) =>
      usesOf(scenarios)
        .filter((use) => overlap(scenarios[use.scenario], scenarioOf("", 1, atMs)))
        .map((use) => ids.idOf(use)),
    );
    for (const some of running) assert.equal(new Set(some).size, some.length);
    const needed = Math.max(...running.map(({ length }) => length));
    assert.equal(Math.max(...running.flat()), needed);
    assert.equal(ids.idOf({ scenario: scenarios.length, vu: 0 }), needed + 1);
  });
});

test("each VU runs in one thread of its agent, which is the same in all scenarios", () => {
  forSeeds(200, (random) => {
    const scenarios = randomScenarios(random);
    const ids = new VuIds({ scenarios });
    const { placements } = new VuPool({ scenarios });
    const threads = cut([1, 1]).flatMap((within) => cut([1, 1, 1], within).map((stripe) => ({ ...stripe, within })));
    const homes = new Map();
    for (const use of usesOf(scenarios)) {
      const placement = placements[use.scenario];
      const [thread, ...others] = threads.filter(
        (stripe) => placement.between(stripe, use.vu, use.vu + 1).toArray().length > 0,
      );
      assert.deepEqual(others, []);
      assert.equal(homes.getOrInsert(`${ids.idOf(use)} ${thread.within.low}`, thread), thread);
    }
  });
});

/** Runs VU 0 in one of two scenarios, in a thread that has owned it since `ownedFromMs`. The run is 5 s old. */
async function twoScenarios(source, ownedFromMs = 0) {
  const scenarios = [
    { ...scenarioOf("first", 1, 0), env: { A: "a" }, tags: { a: "a" } },
    scenarioOf("second", 1, 1000),
  ];
  const script = await load(source, { planned: { scenarios } });
  const stripesBetween = (fromMs) => [fromMs < ownedFromMs ? { low: 0, width: 0 } : ALL];
  const timing = { startAtMs: 0, clock: { nowMs: () => 5000 }, stripesBetween };
  const runnerOf = runtime.runnersOf(script.plan);
  const runners = [0, 1].map((scenario) => runnerOf({ ...script.context, scenario, timing }));
  const iterate = (scenario) =>
    new Promise((resolve) => runners[scenario].iterationOf(0, 0, 0, resolve).begin(null, monotonicMs()));
  return { ...script, runners, iterate };
}

test("a later scenario gets a VU's variables, but not its tags or env, and records its requests as its own", async () => {
  await using target = await startTarget();
  using script = await twoScenarios(`let runs = 0;
    export default function () {
      console.log(runs++, __ITER, exec.vu.iterationInScenario, __ENV.A, exec.vu.tags.a, exec.vu.tags.own);
      exec.vu.tags.own = "own";
      http.get("${target.url}");
    }`);
  for (const scenario of [0, 0, 1]) await script.iterate(scenario);
  assert.deepEqual(script.logs, ["0 0 0 a a undefined", "1 1 1 a a own", "2 2 0 undefined undefined undefined"]);
  assert.deepEqual(
    script.rows("http_reqs").map(({ scenario, a }) => [scenario, a]),
    [
      ["first", "a"],
      ["second", undefined],
    ],
  );
});

test("a later scenario interrupts what its VU still does, and the earlier one cannot take the VU back", async () => {
  using script = await twoScenarios(`export default function () {
    console.log(exec.scenario.name);
    if (__ITER === 0) sleep(600);
  }`);
  await Promise.all([script.iterate(0), script.iterate(1)]);
  await script.iterate(0);
  assert.deepEqual(script.logs, ["first", "second"]);
  assert.deepEqual(script.ledger(), { started: 2, completed: 0, interrupted: 2, dropped: 0 });
});

test("a VU that may have run elsewhere skips numbers, and passes the usual tests for its first iteration once", async () => {
  using script = await twoScenarios(
    `export default function () {
      const iteration = exec.vu.iterationInInstance;
      const tests = [__ITER === 0, 0 == __ITER, !__ITER, !(__ITER > 0), iteration < 1, exec.vu.iterationInScenario === 0];
      console.log(__ITER, exec.vu.iterationInScenario, [...new Set(tests)].join());
    }`,
    2000,
  );
  for (let i = 0; i < 2; i++) await script.iterate(1);
  assert.deepEqual(script.logs, ["5000000 4000000 true", "5000001 4000001 false"]);
});

test("a VU beyond the preallocated ones counts from 0 in the thread that owns its group", async () => {
  const curve = { startPerSecond: 1, stages: [{ durationMs: 1000, targetPerSecond: 1 }] };
  const executor = { kind: "constant-arrival-rate", curve, preAllocatedVUs: 1, maxVUs: 8 };
  const planned = { scenarios: [{ ...scenarioOf("rate", 1, 0), executor }] };
  using script = await load("export default () => console.log(__ITER, exec.vu.iterationInScenario);", { planned });
  const stripe = cut([1, 1]).find((half) => owns(half, 0));
  const vu = [1, 2, 3].find((each) => !owns(stripe, each));
  const timing = { startAtMs: 0, clock: { nowMs: () => 500 }, stripesBetween: () => [stripe] };
  const runner = runtime.runnersOf(script.plan)({ ...script.context, timing });
  await new Promise((ended) => runner.iterationOf(0, vu, 0, ended).begin(null, monotonicMs()));
  assert.deepEqual(script.logs, ["0 0"]);
});
