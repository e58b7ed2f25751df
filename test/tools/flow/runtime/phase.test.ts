// Tests the steps of setup and teardown, and how the variables of setup reach the flows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runAlone } from "../../../../node/engine/threads/precompile/run-alone.ts";
import { REQUESTS } from "../../../../node/metrics/series/series.ts";
import { Protocols } from "../../../../node/protocols/protocols.ts";
import { runFlowPhase } from "../../../../node/tools/flow/runtime/phase.ts";
import { contextOf, rowsOf } from "../../../engine/session/support.ts";
import { guard, inputsOf, parsed, SCENARIO, startRecorder } from "./support.ts";

const routes = {
  "/login": (response, { headers }) => {
    response.setHeader("set-cookie", "a=1");
    return `{"id":12345678901234567890,"user":{"key":"${headers["x-key"]}!"}}`;
  },
  "/500": (response) => {
    response.statusCode = 500;
    return "";
  },
};

async function phase(name, plan, inputs) {
  const protocols = new Protocols(guard);
  const context = { ...contextOf(plan, protocols), resources: inputsOf(inputs) };
  const result = await runFlowPhase(name, plan, context).finally(() => protocols.close());
  return { result, memory: context.memory };
}

const planOf = (target, phases, flow = [{ get: "/" }]) =>
  parsed({ target: target.url, scenarios: { a: { ...SCENARIO, flow } }, ...phases });

test("the variables of setup reach the flow and teardown with their types, and no secret travels", async () => {
  await using target = await startRecorder(routes);
  const capture = { id: { json: "$.id" }, user: { json: "$.user" } };
  const setup = [{ post: "/login", headers: { "x-key": "{{ secret.key }}" }, capture }, { get: "/cookie" }];
  const plan = planOf(target, { setup, teardown: [{ delete: "/{{ id }}" }] }, [
    { put: "/", json: ["{{ id | json }}", "{{ user.key }}"] },
  ]);
  const secrets = { key: "s3.cr3t" };
  const { result, memory } = await phase("setup", plan, { secrets });
  assert.equal(result.outcome, "passed");
  assert.doesNotMatch(result.data, /s3.cr3t/);
  assert.deepEqual(
    rowsOf(memory, REQUESTS).map(({ scenario }) => scenario),
    ["setup", "setup"],
  );
  const inputs = { secrets, setupData: Buffer.from(result.data).toString() };
  await runAlone(plan, 0, { guard, inputs: inputsOf(inputs) });
  assert.deepEqual((await phase("teardown", plan, inputs)).result, { outcome: "passed", data: null, error: "" });
  assert.deepEqual(
    target.requests.slice(1).map(({ url, text, headers }) => `${url} ${headers.cookie} ${text}`),
    ["/cookie a=1 ", '/ undefined [12345678901234567890,"s3.cr3t!"]', "/12345678901234567890 undefined "],
  );
});

test("setup stops at its first failure unless the step allows it, and teardown goes on", async () => {
  await using target = await startRecorder(routes);
  const steps = (name) => [
    { get: "/500", name: `${name}1`, failOn: "none" },
    { get: "/500", name },
    { get: `/${name}` },
  ];
  const plan = planOf(target, { setup: steps("s"), teardown: steps("t") });
  assert.deepEqual((await phase("setup", plan)).result, {
    outcome: "failed",
    data: null,
    error: "s: unexpected status 500",
  });
  assert.deepEqual((await phase("teardown", plan)).result, {
    outcome: "failed",
    data: null,
    error: "t: unexpected status 500",
  });
  assert.deepEqual(target.seen, ["/500", "/500", "/500", "/500", "/t"]);
});
