// What an agent says where the swarm takes no run: why, and what to do.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { Agent } from "../../node/agent/agent.ts";
import { checkConfig } from "../../node/agent/config/config.ts";
import { Publisher } from "../../node/core/control/publisher.ts";
import { configOf } from "./support.ts";

const PLAN = JSON.stringify({
  name: "p",
  target: "http://127.0.0.1:9",
  scenarios: { hits: { executor: "constant-arrival-rate", rate: 1, duration: "1s", flow: [{ get: "/" }] } },
});

describe("a plan that the swarm does not take", () => {
  let agent: Agent;
  before(async () => void (agent = await Agent.start(checkConfig(configOf()), "")));
  after(() => agent.close());

  const rows = [
    ["too many are on", "tooManyRuns", /stop some first$/],
    ["its key was that of a run that is forgotten", "keySpent", /idempotency key was used .* use a new key$/],
  ] as const;
  for (const [name, kind, message] of rows) {
    it(`because ${name}`, async (t) => {
      // It would take a hundred runs, or minutes.
      t.mock.method(Publisher.prototype, "publish", () => ({ kind }));
      const answer = await agent.publish(PLAN, "key");
      assert.ok(!answer.ok);
      assert.match(answer.faults[0]!.message, message);
    });
  }
});
