// Tests that one command starts one run, and knows whether that run is its own to stop.

import assert from "node:assert/strict";
import { it } from "node:test";
import { publishPlan } from "../../../node/cli/publish/publish-plan.ts";
import { isJoinKey } from "../../../node/common/join-key.ts";
import { plan } from "../../core/support.ts";
import { FakeIo } from "../fake-io.ts";

async function publish({ key = null, created = true, runs = [], lostResponses = 0, blobs = new Map(), warnings = [] }) {
  let sent;
  const io = new FakeIo();
  const client = {
    failures: 1,
    operatorKey: async () => null,
    async call({ method, headers }) {
      if (method === "GET") return { members: [], runs };
      if (method !== "POST") return {};
      sent = headers["idempotency-key"];
      client.failures += lostResponses;
      return { run: "r", created, warnings };
    },
  };
  const loaded = { plan: plan(1, 1), document: "{}", blobs };
  const { joined } = await publishPlan(client, { file: "p.yml", plan: loaded, key, operator: null }, io);
  return { joined, sent, stderr: io.stderr.text };
}

it("each command sends an idempotency key of its own, unless the user has given one", async () => {
  const [first, second, given] = await Promise.all(
    [{}, { blobs: new Map([["0".repeat(64), Buffer.of(1)]]) }, { key: "mine" }].map(publish),
  );
  assert.ok(isJoinKey(first.sent) && isJoinKey(second.sent));
  assert.notEqual(first.sent, second.sent);
  assert.equal(given.sent, "mine");
});

const runs = [{ run: "r", plan: "p", state: "running", startsAt: null }];

for (const [name, swarm, joined] of [
  ["it has created", { runs }, null],
  ["it has created with an attempt whose response was lost", { created: false, lostResponses: 1 }, null],
  ["another command has just created", { created: false }, "scheduled"],
  ["was there before", { created: false, lostResponses: 1, runs }, "running"],
]) {
  it(`a command ${joined ? "joins" : "owns"} a run that ${name}`, async () =>
    assert.equal((await publish(swarm)).joined, joined));
}

it("prints the swarm's warnings about zones, and not those that it has printed before", async () => {
  const warnings = ["zones", "scenarios.a"].map((path) => ({ path, message: `about ${path}` }));
  assert.equal((await publish({ warnings })).stderr, "warning: about zones\n");
});
