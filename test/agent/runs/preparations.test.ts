// Tests that an agent calls itself ready for a run only when it has all that the run needs.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Preparations } from "../../../node/agent/runs/preparations.ts";
import { plan } from "../../core/support.ts";
import { manualTime } from "../manual-time.ts";

/** Begins to prepare a run, and returns what the core is `told`. Each step that `steps` lacks succeeds at once. */
function begin(steps) {
  const told = [];
  const step = (name) => async () => steps[name]?.();
  const preparations = new Preparations({
    store: { claim() {}, settle() {}, release() {}, inMemory: () => ({}) },
    files: { sizeRefusalOf: () => steps.size ?? null, fetch: step("files") },
    engine: { prepareRun: step("load threads"), release() {} },
    setupResults: { fetch: step("setup's result"), release() {} },
    scripts: { refusalOf: () => steps.script ?? null },
    secrets: { read: step("secrets") },
    log: { warn() {} },
    publishedAtMs: () => 0,
    refusalOf: async () => null,
    ownCodeFor: () => null,
    prepared: (_run, refusal) => told.push(refusal),
  });
  preparations.begin("r", { plan: plan(1, 1, { hasCode: true }), planHash: "h" });
  return { told, preparations };
}

for (const need of ["secrets", "files", "setup's result", "load threads"]) {
  it(`an agent without the ${need} says so once, and becomes ready later`, async (t) => {
    const pass = manualTime(t);
    const steps = { [need]: () => Promise.reject(new Error("missing")) };
    const { told } = begin(steps);
    await pass(6000);
    assert.deepEqual(told, ["missing"]);
    steps[need] = null;
    await pass(3000);
    assert.deepEqual(told, ["missing", null]);
  });

  it(`a run that ends while it waits for the ${need} never becomes ready`, async (t) => {
    const [pass, { promise, resolve }] = [manualTime(t), Promise.withResolvers()];
    const { told, preparations } = begin({ [need]: () => promise });
    await pass(0);
    preparations.release("r");
    resolve();
    await pass(0);
    assert.deepEqual(told, []);
  });
}

it("an agent refuses a script that it may not run and files that are too large or slow, but stays ready once it is", async (t) => {
  const pass = manualTime(t);
  const agents = [{ script: "no scripts" }, { size: "too large" }, { files: () => new Promise(() => {}) }, {}].map(
    begin,
  );
  await pass(30_000);
  assert.deepEqual(
    agents.map(({ told }) => told),
    [["no scripts"], ["too large"], ["it is still fetching the files of the run"], [null]],
  );
});

it("an agent neither fetches nor executes a peer's code in the run of its own script", async (t) => {
  const [pass, fetched, executed] = [manualTime(t), [], []];
  const preparations = new Preparations({
    store: {
      claim() {},
      settle() {},
      inMemory: (files) => Object.fromEntries(Object.entries(files).map(([name, file]) => [name, file.sha256])),
    },
    files: { sizeRefusalOf: () => null, fetch: async (files) => fetched.push(...files.map(({ sha256 }) => sha256)) },
    engine: { prepareRun: async (_run, _plan, { files }) => executed.push(files) },
    setupResults: { async fetch() {} },
    secrets: { async read() {} },
    publishedAtMs: () => 0,
    refusalOf: async () => null,
    ownCodeFor: () => ({ sha256: "own" }),
    prepared() {},
  });
  const files = { code: { sha256: "foreign" }, data: { sha256: "rows" } };
  preparations.begin("r", { plan: plan(1, 1, { hasCode: true, script: { bundle: "code" }, files }), permit: null });
  await pass(0);
  assert.deepEqual([fetched, executed], [["own", "rows"], [{ code: "own", data: "rows" }]]);
});
