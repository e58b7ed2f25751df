// Tests that an agent explains why the swarm rejected a run and what to do about it.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { Agent } from "../../node/agent/agent.ts";
import { checkConfig } from "../../node/agent/config/config.ts";
import { Publisher } from "../../node/core/control/publisher.ts";
import "../../node/tools/table.ts";
import { configOf } from "./support.ts";

const PLAN = JSON.stringify({
  name: "p",
  target: "http://127.0.0.1:9",
  scenarios: { hits: { executor: "constant-arrival-rate", rate: 1, duration: "1s", flow: [{ get: "/" }] } },
});

describe("publishing a plan", () => {
  let agent: Agent;
  before(async () => void (agent = await Agent.start(checkConfig(configOf()), "")));
  after(() => agent.close());

  const rows = [
    ["too many runs are active", "tooManyRuns", /stop a run first$/],
    ["its key belongs to a run that the swarm has forgotten", "keySpent", /idempotency key was used .* use a new key$/],
  ] as const;
  for (const [name, kind, message] of rows) {
    it(`fails with advice if ${name}`, async (t) => {
      // The reply is mocked, because provoking it would take a hundred runs or several minutes.
      t.mock.method(Publisher.prototype, "publish", () => ({ kind }));
      const result = await agent.commands.publish(PLAN, "key");
      assert.ok(!result.ok);
      assert.match(result.faults[0]!.message, message);
    });
  }
});

it("a host name whose address the agent does not allow is refused before the start", async (t) => {
  const agent = await Agent.start(checkConfig(configOf({ allowTargets: ["127.0.0.2"] })), "");
  t.after(() => agent.close());
  const result = await agent.commands.publish(PLAN.replace("127.0.0.1", "localhost"), null);
  assert.match(result.faults[0].message, /^localhost is \S+, which this agent does not allow; .*--allow-target/);
  assert.deepEqual(agent.results.runs(), []);
});
