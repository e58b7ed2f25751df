// The demo, which is to need nothing and to be hindered by nothing. All of it takes a minute: here it is left once it has begun.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { newOperator } from "../../../node/wire/permit.ts";
import { FakeIo, runCli } from "../fake-io.ts";

test("the demo begins whatever the environment tells agents", async () => {
  const io = new FakeIo({
    ...process.env,
    LOADSWARM_OPERATORS: newOperator().operator,
    LOADSWARM_ALLOW_TARGET: "192.0.2.0/24",
  });
  const playing = runCli(["demo"], io);
  const hasEnded = playing.then(() => true);
  while (!io.stdout.text.includes("published to") && !(await Promise.race([hasEnded, sleep(50, false)])));
  io.interrupt();
  const { code, err } = await playing;
  assert.equal(code, 130, err);
});
