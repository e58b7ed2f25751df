// Tests that a flow's threads get the run's inputs, and that the warm-up before it sends nothing and uses nothing up.

import assert from "node:assert/strict";
import { it } from "node:test";
import { referenceTo, SETUP_FILE_KEY } from "../../../node/common/setup-file.ts";
import { NO_INPUTS } from "../../../node/engine/resources.ts";
import { needsPrecompiling, precompilePlanOf } from "../../../node/engine/threads/precompile/precompile-plan.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { compileFlows } from "../../../node/tools/flow/runtime/flow.ts";
import { assignmentOf, startEngine, startTarget, swarmNow } from "../support.ts";

function planAt(target, scenario, more = {}) {
  const steps = {
    vuSetup: [{ get: "/vu", capture: { own: { json: "$.token" } } }],
    flow: [{ group: "g", flow: [{ get: "/{{ token }}/{{ own }}/{{ secret.word }}" }] }],
  };
  const setup = [{ get: "/setup", capture: { token: { json: "$.token" } } }];
  const phases = { setup, teardown: [{ get: "/teardown/{{ token }}" }] };
  const parsed = parsePlan(
    JSON.stringify({ name: "p", target, ...phases, scenarios: { s: { ...scenario, ...steps } }, ...more }),
  );
  assert.ok(parsed.ok, JSON.stringify(parsed.faults));
  return parsed.plan;
}

const INPUTS = { ...NO_INPUTS, secrets: { word: "sesame" } };
const FAST = { executor: "constant-arrival-rate", rate: 5000, duration: "1s" };
const answer = (_, response) => response.end(`{"token":"t"}`);

it("the result of setup and the secrets reach every thread, and teardown", async () => {
  await using target = await startTarget(answer);
  const plan = planAt(target.url, { executor: "per-vu-iterations", vus: 4, iterations: 1 });
  await using run = startEngine({ workers: 2, inputsOf: () => INPUTS });
  const setup = await run.engine.runPhase("setup", "run-1", plan, INPUTS);
  assert.equal(setup.series.find(({ metric }) => metric === "http_reqs").value.count, 1);
  run.engine.assign(assignmentOf(plan, 0, { setupData: setup.data }));
  await run.done;
  await run.engine.runPhase("teardown", "run-1", plan, { ...INPUTS, setupData: setup.data });
  const each = (path) => Array.from({ length: 4 }, () => path);
  assert.deepEqual(target.seen.toSorted(), ["/setup", ...each("/t/t/sesame"), "/teardown/t", ...each("/vu")]);
});

it("a renewal sees a result of setup that is in a file", async () => {
  await using target = await startTarget(answer);
  const renew = [{ get: "/refresh/{{ token }}" }];
  const plan = planAt(target.url, FAST, { renew, renewEvery: "1s" });
  const text = Buffer.from(JSON.stringify({ token: "the-first-token" }));
  const file = new SharedArrayBuffer(text.length);
  text.copy(Buffer.from(file));
  const setupData = referenceTo({ sha256: "0".repeat(64), sizeBytes: text.length });
  await using run = startEngine({ inputsOf: () => INPUTS });
  const inputs = { ...INPUTS, files: { [SETUP_FILE_KEY]: file }, setupData };
  const { outcome } = await run.engine.runPhase("renew", "run-1", plan, inputs);
  assert.deepEqual([outcome, target.seen], ["passed", ["/refresh/the-first-token"]]);
});

it("the warm-up reaches neither the target nor its proxy", async () => {
  await using target = await startTarget(answer);
  const plan = planAt(target.url, FAST, { proxy: target.url });
  assert.ok(needsPrecompiling(plan, 1));
  compileFlows(precompilePlanOf(plan, 1, "http://127.0.0.1:1"), INPUTS);
  await using run = startEngine({ inputsOf: () => INPUTS });
  await run.startThreads();
  // The run has no share from its second microsecond on, so at most its first arrival is sent.
  const assignment = assignmentOf(plan, 600);
  const none = { fromMs: assignment.startAtMs + 0.001, stripe: { low: 0, width: 0 } };
  run.engine.assign({ ...assignment, segments: [...assignment.segments, none], endAtMs: swarmNow() + 700 });
  const { started } = (await run.done).totals.scenarios[0];
  assert.ok(started <= 1 && target.seen.length <= 2 * started, target.seen.join());
});

it("the warm-up has no unique table to use up", () => {
  const plan = {
    ...planAt("http://127.0.0.1:1", FAST),
    data: { users: { fields: ["a"], rows: [["1"]], order: "unique" } },
  };
  assert.equal(precompilePlanOf(plan, 1, "http://127.0.0.1:2").data.users.order, undefined);
});
