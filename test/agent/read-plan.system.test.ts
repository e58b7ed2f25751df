// Tests which plans are parsed in a worker thread, and that the result is the same either way.

import assert from "node:assert/strict";
import { after, before, beforeEach, describe, it } from "node:test";
import type { Worker } from "node:worker_threads";
import { readPlan } from "../../node/agent/read-plan.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";

const HEAD = "name: x\ntarget: http://127.0.0.1:9\n";
const SCENARIO = "{ executor: constant-arrival-rate, rate: 1, duration: 1s, flow: [{ get: / }] }";
const SHORT = `${HEAD}scenarios:\n  a: ${SCENARIO}\n`;
const LONG = `${SHORT}data:\n  t:\n    fields: [id]\n    rows:\n${"      - [12345]\n".repeat(4_000)}`;
const ALIAS = `${HEAD}scenarios:\n  a: &a ${SCENARIO}\n  b: *a\n`;

function documentOf(text: string): string {
  const parsed = parsePlan(text);
  assert.ok(parsed.ok);
  return parsed.document;
}

describe("a posted plan", () => {
  let threads = 0;
  let maxThreads = 0;
  let started = 0;
  const count = (worker: Worker) => {
    started++;
    maxThreads = Math.max(maxThreads, ++threads);
    worker.on("exit", () => threads--);
  };
  before(() => process.on("worker", count));
  after(() => process.off("worker", count));
  beforeEach(() => void (started = maxThreads = 0));

  const rows: readonly (readonly [string, string, number])[] = [
    ["short", SHORT, 0],
    ["short and invalid", `${SHORT}x: 1\n`, 0],
    ["long", LONG, 1],
    ["long and invalid", `${LONG}x: 1\n`, 1],
    ["long and canonical", documentOf(LONG), 0],
    ["long and canonical, but invalid", documentOf(LONG).replace('"name"', '"nam"'), 1],
    ["short with aliases", ALIAS, 1],
  ];
  for (const [name, text, expected] of rows) {
    it(`is parsed by ${expected === 0 ? "the main thread" : "a worker thread"} if it is ${name}`, async () => {
      assert.deepEqual(await readPlan(text), parsePlan(text));
      assert.equal(started, expected);
    });
  }

  it("waits for earlier plans if it needs a thread", async () => {
    const read = await Promise.all([readPlan(LONG), readPlan(ALIAS), readPlan(LONG)]);
    assert.ok(read.every(({ ok }) => ok));
    assert.deepEqual([started, maxThreads], [3, 1]);
  });

  it("fails with an error if its thread dies, and the next plan is still parsed", async () => {
    process.once("worker", (worker: Worker) => void worker.terminate());
    const [dead, next] = await Promise.allSettled([readPlan(LONG), readPlan(LONG)]);
    assert.ok(dead.status === "rejected" && dead.reason.code === "INTERNAL");
    assert.match(dead.reason.message, /thread that read the plan died: exit code \d$/);
    assert.equal(next.status, "fulfilled");
  });
});
