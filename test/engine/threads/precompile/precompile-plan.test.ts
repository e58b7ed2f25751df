// Tests which runs get a precompilation, and how the plan for it is derived from the real plan.

import assert from "node:assert/strict";
import { it } from "node:test";
import {
  PASS_MS,
  needsPrecompiling,
  PRECOMPILE_LEAD_MS,
  precompileLeadMs,
  precompilePlanOf,
} from "../../../../node/engine/threads/precompile/precompile-plan.ts";
import { RateCurve } from "../../../../node/plan/schedule/curve.ts";
import type { ArrivalRateExecutor, Executor, Step } from "../../../../node/plan/types.ts";
import { compileFlows } from "../../../../node/tools/flow/runtime/flow.ts";
import { planOf, rate, scenario, step } from "../../support.ts";

const TARGET = "http://127.0.0.1:8080";
const STUB = "http://127.0.0.1:1234";
const vus: Executor = { kind: "constant-vus", vus: 1000, durationMs: 60_000 };

/** Each row holds a label, the executor, the number of steps, the worker's share and whether a precompilation is expected. */
const ROWS: readonly (readonly [string, Executor, number, number, boolean])[] = [
  ["a high constant rate", rate(20_000, 20_000, 60_000), 1, 1, true],
  ["a rate exactly at the threshold", rate(2_000, 2_000, 60_000), 1, 1, true],
  ["a rate just below the threshold", rate(1_999, 1_999, 60_000), 1, 1, false],
  ["a low rate with several requests per iteration", rate(1_000, 1_000, 60_000), 2, 1, true],
  ["a small share of a high rate", rate(20_000, 20_000, 60_000), 1, 1 / 11, false],
  ["an empty share of a high rate", rate(20_000, 20_000, 60_000), 1, 0, false],
  ["a ramp that takes a minute to reach a high rate", rate(0, 20_000, 60_000), 1, 1, false],
  ["a ramp that reaches a high rate in a second", rate(0, 20_000, 1_000), 1, 1, true],
  ["a closed model", vus, 1, 1, false],
  ["a flow without requests", rate(20_000, 20_000, 60_000), 0, 1, false],
];

for (const [what, executor, steps, share, expected] of ROWS) {
  it(`${what} ${expected ? "needs a precompilation" : "needs no precompilation"}`, () => {
    const flow = Array.from({ length: steps }, (_, i) => step(`/${i}`));
    assert.equal(needsPrecompiling(planOf(TARGET, scenario(executor, flow)), share), expected);
  });
}

it("a lead time is needed only if each worker's share is large enough for a precompilation", () => {
  const plan = planOf(TARGET, scenario(rate(6_000, 6_000, 60_000), [step("/")]));
  assert.deepEqual(
    [1, 3, 4].map((workers) => precompileLeadMs(plan, workers)),
    [PRECOMPILE_LEAD_MS, PRECOMPILE_LEAD_MS, 0],
  );
});

it("the plan for precompiling keeps the requests, and drops think steps, real targets and the choice of client", () => {
  const think: Step = { kind: "think", minMs: 1000, maxMs: 1000 };
  const flow = [step("/a?k={{ iterationInTest }}"), think, step(`${TARGET}/b`, { method: "POST", body: "{}" })];
  const http = { version: 2, client: "undici", cookies: true } as const;
  const open = { ...scenario(rate(40_000, 40_000, 60_000), flow, { http, startTimeMs: 500 }), name: "open" };
  const closed = { ...scenario(vus, flow), name: "closed" };
  const precompilePlan = precompilePlanOf(planOf(TARGET, closed, open), 0.5, STUB);
  assert.deepEqual(precompilePlan.targets, [STUB, STUB.replace("http:", "tcp:")]);
  assert.equal(precompilePlan.scenarios.length, 1);
  const [{ name, flow: steps, http: left, startTimeMs, gracefulStopMs, executor } = assert.fail()] =
    precompilePlan.scenarios;
  assert.deepEqual([name, left, startTimeMs, gracefulStopMs], ["open", { cookies: true }, 0, 0]);
  assert.deepEqual(
    steps.map((one) => one.kind === "request" && one.url),
    ["/a?k={{ iterationInTest }}", `${STUB}/b`],
  );
  // The worker ramps up to 10,000 requests per second: it owns half of the iterations, and each has 2 requests.
  const { curve } = executor as ArrivalRateExecutor;
  assert.deepEqual(curve, { startPerSecond: 2_000, stages: [{ durationMs: PASS_MS, targetPerSecond: 10_000 }] });
  assert.equal(new RateCurve(curve).durationMs, PASS_MS);
  assert.doesNotThrow(() => compileFlows(precompilePlan));
});

it("the precompilation sends messages to the stub server, replaces gRPC calls with GETs and skips MQTT-only scenarios", () => {
  const tcpStep = step("tcp://h:1", { method: "SEND", body: "x", protocol: "socket", message: { awaitsReply: true } });
  const captures = [{ variable: "id", source: { kind: "json", path: "$.id" } }] as const;
  const mqttStep = step("mqtt://h:1", {
    protocol: "mqtt",
    message: { awaitsReply: false, mqtt: { topic: "a", qos: 0, retain: false } },
  });
  const grpcStep = step("/S/M", { method: "POST", protocol: "grpc", grpc: "S/M", captures });
  const executor = { ...rate(9_000, 9_000, 1_000), connections: 7 };
  const plan = planOf(TARGET, scenario(executor, [tcpStep, grpcStep, step("/{{ id }}")]), {
    ...scenario(executor, [mqttStep]),
    name: "all",
  });
  const { scenarios } = precompilePlanOf(plan, 1, STUB);
  const { grpc: _, ...plainCall } = grpcStep;
  const moved = [
    { ...tcpStep, url: STUB.replace("http:", "tcp:"), message: { awaitsReply: false } },
    { ...plainCall, protocol: "http", method: "GET", url: "/" },
    step("/{{ id }}"),
  ];
  assert.deepEqual(
    scenarios.map(({ flow }) => flow),
    [moved],
  );
  assert.doesNotThrow(() => compileFlows(precompilePlanOf(plan, 1, STUB)));
  assert.equal((scenarios[0]!.executor as ArrivalRateExecutor).connections, 7);
});

it("the precompilation rate does not exceed the rate of the run", () => {
  const executor = rate(3_000, 3_000, 60_000);
  const { scenarios } = precompilePlanOf(planOf(TARGET, scenario(executor, [step("/")])), 1, STUB);
  assert.equal((scenarios[0]!.executor as ArrivalRateExecutor).curve.stages[0]!.targetPerSecond, 3_000);
});

it("a URL is not rewritten if the target is only a prefix of its origin or appears in its path", () => {
  const flow = [step("http://127.0.0.1:80800/"), step("/http://127.0.0.1:8080/")];
  const { scenarios } = precompilePlanOf(planOf(TARGET, scenario(rate(9_000, 9_000, 1_000), flow)), 1, STUB);
  assert.deepEqual(
    scenarios[0]!.flow.map((one) => one.kind === "request" && one.url),
    flow.map(({ url }) => url),
  );
});
