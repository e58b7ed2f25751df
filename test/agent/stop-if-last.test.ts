// Tests that an agent that is told to leave stops the runs only if the whole swarm is going.

import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import { it } from "node:test";
import timers from "node:timers/promises";
import { PhaseWait } from "../../node/agent/phase-wait.ts";
import { stopIfLast } from "../../node/agent/stop-if-last.ts";

/** The agent is `b`. Each row says when the others leave and the run ends, and then when `b` stops it and leaves. */
for (const [name, leavesMs, endMs, stopMs, leaveMs, phaseEndMs = 0] of [
  ["the last agent stops the run, and waits for its end and for the command", { a: 0 }, 1000, 0, 4000],
  ["the first agent stops the run if the others leave a moment later", { c: 1800 }, 2000, 1800, 5000],
  ["a run that does not end holds up the last agent for a limited time", {}, 60_000, 0, 23_000],
  ["the first agent does not stop the run if another stays", { c: 0, d: 60_000 }, 60_000, null, 2000],
  ["any other agent leaves at once", { a: 500, c: 500 }, 60_000, null, 0],
  ["an idle agent leaves at once", {}, 0, null, 0],
  ["an agent finishes its setup or teardown", { a: 60_000 }, 60_000, null, 7000, 7000],
  ["but not beyond its grace period", { a: 60_000 }, 60_000, null, 15_000, 60_000],
  ["and stops the run if the others have left meanwhile", { a: 2000 }, 7000, 2000, 10_000, 7000],
]) {
  it(name, async (t) => {
    let nowMs = 0;
    t.mock.method(performance, "now", () => nowMs);
    t.mock.method(timers, "setTimeout", async (ms) => (nowMs += ms));
    syncBuiltinESMExports();
    const stops = [];
    const run = () => ({ run: "r", state: nowMs < endMs ? "running" : "stopped" });
    await stopIfLast(
      {
        member: "b",
        members: () =>
          Object.entries({ b: Infinity, ...leavesMs }).map(([id, atMs]) => ({
            id,
            state: nowMs < atMs ? "alive" : "left",
          })),
        results: { gatheredRuns: async () => [run()], summary: async () => run() },
        commands: { stop: async (...args) => stops.push([nowMs, ...args]) },
      },
      new PhaseWait(() => nowMs < phaseEndMs),
    ).finally(() => {
      t.mock.restoreAll();
      syncBuiltinESMExports();
    });
    assert.deepEqual(stops, stopMs === null ? [] : [[stopMs, "all"]]);
    assert.ok(Math.abs(nowMs - leaveMs) < 250, `it left after ${nowMs} ms`);
  });
}
