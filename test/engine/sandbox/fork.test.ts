// Tests when a sandbox that was started ahead of time is handed out.
// Process: its own, because it changes the environment.

import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { after, it } from "node:test";
import { forkSandbox, startSpareSandbox } from "../../../node/engine/sandbox/fork.ts";

const started = [];
subscribe("child_process", ({ process: child }) => started.push(child));
after(() => started.forEach((child) => child.kill("SIGKILL")));

it("a spare sandbox is handed out once, and only with its own rights", () => {
  startSpareSandbox(true);
  const spare = started.at(-1);
  const taken = [false, true, true].map((hasNetwork) => forkSandbox(hasNetwork) === spare);
  assert.deepEqual([taken, started.length], [[false, true, false], 3]);
});

it("a spare sandbox that nobody takes is ended, and one that was taken is not", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  startSpareSandbox(false);
  startSpareSandbox(true);
  const [untaken] = started.slice(-2);
  const taken = forkSandbox(true);
  t.mock.timers.tick(10_000);
  assert.deepEqual([untaken.killed, taken.killed], [true, false]);
  assert.notEqual(forkSandbox(false), untaken);
});

it("a spare sandbox is not used if it has ended, or if the environment has changed", async () => {
  startSpareSandbox(false);
  const ended = started.at(-1);
  ended.ref();
  ended.kill("SIGKILL");
  await once(ended, "exit");
  assert.notEqual(forkSandbox(false), ended);
  startSpareSandbox(false);
  const stale = started.at(-1);
  process.env.TZ = "Asia/Tokyo";
  assert.notEqual(forkSandbox(false), stale);
});
