// Tests the wait for local agents to find each other.

import assert from "node:assert/strict";
import { it } from "node:test";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { FakeAgent } from "../fake-agent.ts";

/** Starts an agent that lists its members in the given states, one list per request, and then starts over. */
async function listing(t, ...lists: string[][]): Promise<string> {
  const agent = await new FakeAgent().start(t);
  const members = () => lists[(agent.received.length - 1) % lists.length].map((state, id) => ({ id, state }));
  Object.defineProperty(agent, "override", { get: () => ({ status: 200, body: { members: members() } }) });
  return agent.url;
}

it("members that are unreachable in turn have still found each other", async (t) => {
  const url = await listing(t, ["alive", "unreachable", "alive"], ["alive", "alive", "unreachable"]);
  await assert.doesNotReject(untilMembers(url, 3, 10_000));
});

it("a member that was never heard does not count", async (t) => {
  const url = await listing(t, ["alive", "alive", "unreachable"]);
  await assert.rejects(untilMembers(url, 3, 1), /only 2 of 3 agents/);
});
