// Tests that a stop of the swarm ends a search between two steps.

import assert from "node:assert/strict";
import { it } from "node:test";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeAgent } from "../fake-agent.ts";
import { runCli } from "../fake-io.ts";

async function search(t, settings) {
  const agent = await new FakeAgent().start(t);
  Object.assign(agent, settings);
  agent.summaryOf = (asked) => ({ ...fullSummary(), state: asked === 0 ? "finished" : "stopped" });
  const { code, out, err } = await runCli(["breakpoint", agent.url, "--recovery", "50ms", "--to", agent.url]);
  assert.equal(code, 105, err);
  assert.match(out, /The search ended because it was interrupted\.\n$/);
  const published = agent.received.filter(({ method, path }) => method === "POST" && path === "/api/v1/runs");
  return published.map(({ body, headers }) => [JSON.parse(body).start, headers["loadswarm-after"]]);
}

it("a search pauses as a scheduled run, which names the step before it", async (t) => {
  assert.deepEqual(await search(t, {}), [
    [undefined, undefined],
    [{ delay: "50ms" }, "r1"],
  ]);
});
