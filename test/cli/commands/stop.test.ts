// Tests what `stop` asks for, and that it never reports more success than the agents have confirmed.

import assert from "node:assert/strict";
import { it } from "node:test";
import { FakeAgent } from "../fake-agent.ts";
import { runCli } from "../fake-io.ts";

it("asks for a graceful stop only with --graceful", async (t) => {
  const agent = await new FakeAgent().start(t);
  assert.equal((await runCli(["stop", "r1", "--to", agent.url])).err, "");
  assert.equal((await runCli(["stop", "r1", "--graceful", "--to", agent.url])).err, "");
  const bodies = agent.received.filter(({ method }) => method === "POST").map(({ body }) => body);
  assert.deepEqual(bodies, ["", '{"graceful":true}']);
});

it("fails and names the agents that have not confirmed the stop", async (t) => {
  const agent = await new FakeAgent().start(t);
  for (const [stopped, expected] of [
    [["r1"], "stopped r1\n"],
    [[], ""],
  ]) {
    agent.override = { status: 200, body: { stopped, unreached: ["b", "c"] } };
    const { code, out, err } = await runCli(["stop", "--all", "--to", agent.url]);
    assert.deepEqual([code, out], [112, expected]);
    assert.match(err, /may still be sending load: b, c\n/);
  }
});

it("fails for one unconfirmed agent of a named run too, whatever the flags", async (t) => {
  const agent = await new FakeAgent().start(t);
  agent.override = { status: 200, body: { stopped: ["r1"], unreached: ["b"] } };
  const { code, out } = await runCli(["stop", "r1", "--json", "--to", agent.url]);
  assert.deepEqual([code, JSON.parse(out)], [112, agent.override.body]);
  assert.equal((await runCli(["stop", "r1", "--graceful", "--to", agent.url])).code, 112);
});
