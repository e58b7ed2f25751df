// Tests that the engine delivers the arrivals that another agent has passed to it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ThreadEngine } from "../../node/engine/threads/thread-engine.ts";
import { startEngine } from "./support.ts";

test("passed arrivals reach the threads that run plans", async (t) => {
  const { mock } = t.mock.method(ThreadEngine.prototype, "takePass");
  const { engine } = startEngine();
  const pass = { run: "run-1", scenario: 0, place: 0, arrivals: [] };
  engine.takePass(pass);
  await engine.close();
  assert.deepEqual(mock.calls[0]?.arguments, [pass]);
});
