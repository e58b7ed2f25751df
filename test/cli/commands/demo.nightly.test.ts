// Tests that the demo starts in any environment. The full demo takes up to a minute, so the test interrupts it early.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { newOperator } from "../../../node/wire/permit.ts";
import { FakeIo, runCli } from "../fake-io.ts";

test("the demo starts regardless of agent settings in the environment", async () => {
  const io = new FakeIo({
    ...process.env,
    LOADSWARM_OPERATORS: newOperator().operator,
    LOADSWARM_ALLOW_TARGET: "192.0.2.0/24",
  });
  const running = runCli(["demo"], io);
  const hasEnded = running.then(() => true);
  while (!io.stdout.text.includes("the verdict INCOMPLETE") && !(await Promise.race([hasEnded, sleep(50, false)])));
  io.interrupt();
  const { code, err } = await running;
  assert.equal(code, 130, err);
});
