// Tests that publishing outlasts an agent that is silent for a moment.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startTarget } from "../../engine/support.ts";
import { runCli } from "../fake-io.ts";

it("publishes once, although the agent leaves an earlier request unanswered", async () => {
  const methods = [];
  await using agent = await startTarget(({ method, url }, response) => {
    if (url.startsWith("/api/v1/runs") && methods.push(method) === 1) return;
    response.end(JSON.stringify({ members: [], runs: [], run: "the-run", created: true }));
  });
  const { code, out, err } = await runCli(["publish", agent.url, "--detach", "--to", agent.url]);
  assert.deepEqual([code, methods], [0, ["GET", "GET", "POST"]], err);
  assert.match(out, /the-run/);
});
