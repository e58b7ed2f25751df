// Tests plans that are built from a URL, and plan files whose rate or duration is overridden.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOrThrow } from "../../node/loader/files/plan-file.ts";
import { overrideLoad, startingWith } from "../../node/loader/overrides.ts";
import type { ArrivalRateExecutor } from "../../node/plan/types.ts";
import { planOfUrl } from "../../node/tools/flow/loader/url/url-plan.ts";
import "../../node/tools/table.ts";

const NONE = {};
function withOverrides(loaded, file, values) {
  const document = JSON.parse(loaded.document);
  overrideLoad(document, loaded.plan, file, values);
  return JSON.stringify(document);
}
const parse = (text) => parseOrThrow(typeof text === "string" ? text : JSON.stringify(text), "test", null);
const plan = (executor: object) =>
  parse(
    JSON.stringify({
      name: "p",
      target: "http://127.0.0.1:9",
      scenarios: { s: { ...executor, flow: [{ get: "/" }] } },
    }),
  );
const curveAfter = (executor: object, overrides: object) => {
  const { plan: changed } = parse(withOverrides(plan(executor), "f", { ...NONE, ...overrides }));
  return (changed.scenarios[0]!.executor as ArrivalRateExecutor).curve;
};

test("a URL becomes one GET at a constant rate", () => {
  const { plan: made } = parse(planOfUrl(new URL("http://127.0.0.1:8080/a/b?q=1&r=%20"), NONE));
  assert.deepEqual(made.targets, ["http://127.0.0.1:8080"]);
  const { executor, flow } = made.scenarios[0]!;
  assert.deepEqual(
    [executor.kind, "curve" in executor && executor.curve.startPerSecond],
    ["constant-arrival-rate", 50],
  );
  const [step] = flow;
  assert.ok(step?.kind === "request");
  assert.deepEqual([step.method, step.url], ["GET", "/a/b?q=1&r=%20"]);
});

test("a URL with credentials is rejected, as in a plan", () => {
  assert.throws(() => planOfUrl(new URL("http://me:secret@127.0.0.1/"), NONE), /must not contain credentials/);
  assert.throws(() => planOfUrl(new URL("http://token@127.0.0.1/"), NONE), /must not contain credentials/);
});

test("a URL with virtual users becomes a closed model", () => {
  const { executor } = parse(planOfUrl(new URL("http://[::1]:80/"), { ...NONE, vus: 3, duration: 1500 })).plan
    .scenarios[0]!;
  assert.deepEqual(executor, { kind: "constant-vus", vus: 3, durationMs: 1500 });
});

test("without overrides the plan is unchanged", () => {
  const loaded = plan({ executor: "constant-vus", vus: 1, duration: "1s" });
  assert.equal(withOverrides(loaded, "f", NONE), loaded.document);
});

test("a constant rate and its duration are overridden, regardless of the time unit", () => {
  const executor = { executor: "constant-arrival-rate", rate: 600, timeUnit: "1m", duration: "30s" };
  assert.deepEqual(curveAfter(executor, { rate: 25 }), {
    startPerSecond: 25,
    stages: [{ durationMs: 30_000, targetPerSecond: 25 }],
  });
  assert.deepEqual(curveAfter(executor, { duration: 4000 }), {
    startPerSecond: 10,
    stages: [{ durationMs: 4000, targetPerSecond: 10 }],
  });
});

test("a ramp keeps its shape", () => {
  const stages = [
    { duration: "10s", target: 100 },
    { duration: "20s", target: 200 },
    { duration: "10s", target: 0 },
  ];
  const curve = curveAfter({ executor: "ramping-arrival-rate", startRate: 20, stages }, { rate: 50, duration: 4000 });
  assert.deepEqual(curve, {
    startPerSecond: 5,
    stages: [
      { durationMs: 1000, targetPerSecond: 25 },
      { durationMs: 2000, targetPerSecond: 50 },
      { durationMs: 1000, targetPerSecond: 0 },
    ],
  });
});

test("overrides are rejected for a plan without an arrival rate", () => {
  const closed = { executor: "constant-vus", vus: 1, duration: "1s" };
  assert.throws(() => curveAfter(closed, { rate: 5 }), /exactly one arrival-rate scenario; f has 0/);
});

test("minAgents is capped at the number of local agents, and the rest of the plan is unchanged", () => {
  const waiting = (minAgents: number) => {
    const { document } = plan({ executor: "constant-vus", vus: 1, duration: "1s" });
    return parse(JSON.stringify({ ...JSON.parse(document), start: { minAgents, delay: "3s" } }));
  };
  const capped = parse(startingWith(2, waiting(3)));
  assert.deepEqual(capped.plan.start, { minAgents: 2, delayMs: 3000 });
  assert.equal(startingWith(2, waiting(3)), waiting(2).document);
  assert.equal(startingWith(3, waiting(2)), waiting(2).document);
});

const executorsAfter = (scenarios, values) => {
  const entries = Object.entries(scenarios).map(([name, executor]) => [name, { ...executor, flow: [{ get: "/" }] }]);
  const loaded = parse({ name: "p", target: "http://127.0.0.1:9", scenarios: Object.fromEntries(entries) });
  return parse(withOverrides(loaded, "f", values)).plan.scenarios.map((s) => ({ ...s.executor, at: s.startTimeMs }));
};
const users = (vus, more = {}) => ({ executor: "constant-vus", vus, duration: "10s", ...more });

test("--vus and --spawn-rate ramp all scenarios together and keep their proportions", () => {
  const [a, b] = executorsAfter(
    { a: users(3), b: users(1, { startTime: "5s" }) },
    { vus: 100, "spawn-rate": 10, duration: 120_000 },
  );
  assert.deepEqual(a.stages, [
    { durationMs: 10_000, target: 75 },
    { durationMs: 110_000, target: 75 },
  ]);
  assert.deepEqual([b.startVUs, b.at, b.stages[0]], [0, 0, { durationMs: 10_000, target: 25 }]);
});

test("--vus gives every scenario a user and adds up exactly", () => {
  const shares = (vus) => executorsAfter({ a: users(1000), b: users(1), c: users(1) }, { vus }).map((each) => each.vus);
  assert.deepEqual(
    [shares(3), shares(10)],
    [
      [1, 1, 1],
      [8, 1, 1],
    ],
  );
  assert.throws(() => shares(2), /fewer than the 3 scenarios/);
});

test("--vus replaces a rate, and a ramp that is longer than the run is cut off", () => {
  const paced = { executor: "constant-arrival-rate", rate: 5, duration: "4s", maxVUs: 2 };
  assert.deepEqual(executorsAfter({ a: paced }, { vus: 7 }), [
    { kind: "constant-vus", vus: 7, durationMs: 4000, at: 0 },
  ]);
  assert.deepEqual(executorsAfter({ a: paced }, { vus: 100, "spawn-rate": 2 })[0].stages, [
    { durationMs: 4000, target: 8 },
  ]);
});

test("--duration stretches a plan of users, and its scenarios keep their order", () => {
  const after = executorsAfter({ a: users(1), b: users(2, { startTime: "10s" }) }, { duration: 2000 });
  assert.deepEqual(
    after.map(({ at, durationMs }) => [at, durationMs]),
    [
      [0, 1000],
      [1000, 1000],
    ],
  );
});

test("flags change the scenarios that nothing waits for, and leave the seeding as written", () => {
  const flow = [{ get: "/" }];
  const seed = { executor: "shared-iterations", vus: 2, iterations: 10, flow };
  const load = { executor: "constant-vus", vus: 3, duration: "30s", startAfter: "seed", startTime: "10s", flow };
  const loaded = parse({ name: "p", target: "http://127.0.0.1:9", scenarios: { seed, load } });
  const [written] = loaded.plan.scenarios;
  const changedBy = (values) => {
    const [first, second] = parse(withOverrides(loaded, "f", values)).plan.scenarios;
    assert.deepEqual([first.executor, second.after.names], [written.executor, ["seed"]]);
    return [second.executor.vus, second.executor.durationMs, second.after.delayMs];
  };
  assert.deepEqual(changedBy({ duration: 80_000 }), [3, 80_000, 10_000]);
  assert.deepEqual(changedBy({ vus: 1, duration: 5000 }), [1, 5000, 10_000]);
  assert.deepEqual(changedBy({ vus: 7 }), [7, 30_000, 10_000]);
});

test("--duration takes no length from the default limit of fixed iterations beside the load", () => {
  const flow = [{ get: "/" }];
  const scenarios = {
    once: { executor: "shared-iterations", vus: 1, iterations: 1, flow },
    load: { executor: "constant-vus", vus: 3, duration: "30s", flow },
  };
  const loaded = parse({ name: "p", target: "http://127.0.0.1:9", scenarios });
  const [once, load] = parse(withOverrides(loaded, "f", { duration: 60_000 })).plan.scenarios;
  assert.deepEqual([once.executor.maxDurationMs, load.executor.durationMs], [60_000, 60_000]);
});

test("--vus does not turn a cleanup into the load", () => {
  const flow = [{ get: "/" }];
  const scenarios = {
    load: { executor: "constant-vus", vus: 3, duration: "30s", flow },
    cleanup: { executor: "shared-iterations", vus: 1, iterations: 1, startAfter: "load", flow },
  };
  const loaded = parse({ name: "p", target: "http://127.0.0.1:9", scenarios });
  assert.throws(() => withOverrides(loaded, "f", { vus: 50, duration: 60_000 }), /--vus would repeat cleanup/);
});
