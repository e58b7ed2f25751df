// Tests that a stop of the swarm ends a search between two steps.

import assert from "node:assert/strict";
import { it } from "node:test";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeAgent } from "../fake-agent.ts";
import { runCli } from "../fake-io.ts";

async function search(t, listed) {
  const agent = await new FakeAgent().start(t);
  agent.listed = listed;
  agent.summaryOf = (asked) => ({ ...fullSummary(), state: asked === 0 ? "finished" : "stopped" });
  const { code, err } = await runCli(["breakpoint", agent.url, "--recovery", "50ms", "--to", agent.url]);
  assert.equal(code, 105, err);
  const published = agent.received.filter(({ method, path }) => method === "POST" && path === "/api/v1/runs");
  return published.map(({ body }) => JSON.parse(body).start?.delay);
}

it("a search pauses as a scheduled run, which a stop can find", async (t) => {
  assert.deepEqual(await search(t, {}), [undefined, "50ms"]);
});

it("a search publishes no further step if a stop came just after the last one", async (t) => {
  assert.equal((await search(t, { stoppedAfterEnd: true })).length, 1);
});
