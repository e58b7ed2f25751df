// What an agent makes of its options.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentProcesses } from "../../../node/cli/local/spawn-agents.ts";

test("POST /tests loads --target-url, whatever the environment says", async (t) => {
  const agents = new AgentProcesses();
  t.after(() => agents.end());
  // An agent that is told no more refuses to load another machine.
  const env = { ...process.env, LOADSWARM_TARGET_URL: "http://192.0.2.1/hit" };
  const flags = ["--workers", "1", "--target-url", "http://127.0.0.1:9/hit"];
  const { apiUrl } = await agents.start({ env, name: "one", join: [], flags });
  const answer = await fetch(`${apiUrl}/tests`, { method: "POST", body: '{"duration_sec": 1}' });
  assert.equal(answer.status, 202, await answer.text());
});
