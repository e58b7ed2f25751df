// Tests that the core learns only the result of the current attempt at a setup.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { RunWork } from "../../../node/agent/runs/run-work.ts";

it("a cancelled setup is interrupted, and its late result does not stand for the next attempt", async () => {
  const [attempts, results] = [[], []];
  const runPhase = (_phase, _run, _plan, _inputs, signal) => new Promise((end) => attempts.push({ signal, end }));
  const work = new RunWork({
    preparations: { inputsOf: () => ({}) },
    setupResults: { runPhase },
    shell: { input: ({ run, result }) => results.push([run, result.outcome]) },
    metrics: { phaseEnded() {} },
    log: { info() {}, warn() {} },
    nowMs: () => 0,
  });
  for (const [kind, run] of [
    ["runPhase", "r"],
    ["runPhase", "other"],
    ["cancelPhase", "r"],
    ["runPhase", "r"],
  ])
    work.take({ kind, run, plan: {}, phase: "setup" });
  for (const { signal, end } of attempts) end({ outcome: signal.aborted ? "failed" : "passed" });
  await nextTurn();
  assert.equal(attempts[0].signal.aborted, true);
  assert.deepEqual(results, [
    ["other", "passed"],
    ["r", "passed"],
  ]);
});

it("the core hears of warm load threads only once they have started or failed to", async () => {
  for (const [plan, end] of [
    [null, "resolve"],
    [{}, "resolve"],
    [{}, "reject"],
  ]) {
    const [threads, inputs] = [Promise.withResolvers(), []];
    const engine = { [plan === null ? "prepare" : "preloadFlows"]: () => threads.promise };
    new RunWork({ engine, shell: { input: (input) => inputs.push(input) } }).take({ kind: "preload", run: "r", plan });
    await nextTurn();
    assert.deepEqual(inputs, []);
    threads[end]();
    await nextTurn();
    assert.deepEqual(inputs, [{ kind: "preloaded", run: "r" }]);
  }
});
