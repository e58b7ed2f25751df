// Tests that the script with which a thread precompiles still runs, as nothing else would notice its errors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runAlone } from "../../../../node/engine/threads/precompile/run-alone.ts";
import { startStubServer } from "../../../../node/engine/threads/precompile/stub-server.ts";
import { TargetGuard } from "../../../../node/net/guard.ts";
import { precompilePlanOf } from "../../../../node/tools/k6/runtime/precompile.ts";
import "../../../../node/tools/table.ts";
import { rowsOf } from "../../../engine/session/support.ts";
import { planOf, rate, scenario, step } from "../../../engine/support.ts";

test("each iteration of the precompilation script checks the response to its request", async (t) => {
  const target = await startStubServer();
  t.after(target.close);
  const { plan, inputs } = precompilePlanOf(planOf(target.origin, scenario(rate(1, 1, 1000), [step("/")])));
  const memory = await runAlone(plan, 0, { guard: new TargetGuard({ loopbackOnly: true }), inputs, iterations: 3 });
  assert.match(JSON.stringify(rowsOf(memory, "checks")), /"hits":3,"total":3/);
});
