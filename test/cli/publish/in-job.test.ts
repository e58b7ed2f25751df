// Tests the options that `publish` has for the pod of a Job.

import assert from "node:assert/strict";
import { it } from "node:test";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeAgent } from "../fake-agent.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const inJob = (agent, io, ...flags) =>
  runCli(["publish", "http://127.0.0.1:9/", "--to", agent.url, "--key", "uid", "--own-run", ...flags], io);

/** `respond` gets each request as `METHOD PATH`, and may return a response in place of the usual one. */
async function agentWith(t, respond) {
  const agent = await new FakeAgent().start(t);
  agent.summaryOf = () => fullSummary({ state: agent.stopped ? "stopped" : "running" });
  const get = () => respond(`${agent.received.at(-1).method} ${agent.received.at(-1).path}`) ?? null;
  return Object.defineProperty(agent, "override", { get });
}

for (const [when, request] of [
  ["while it follows the run of an earlier pod", "GET /api/v1/runs/r1"],
  ["before the agent has responded to the publication", "POST /api/v1/runs"],
]) {
  it(`stops the run for a SIGTERM ${when}`, async (t) => {
    const io = new FakeIo();
    const agent = await agentWith(t, (received) => {
      if (received === request && !agent.stopped) io.interrupt("SIGTERM");
      if (received === "POST /api/v1/runs") return { status: 200, body: { run: "r1", members: 1, created: false } };
    });
    assert.deepEqual([(await inJob(agent, io)).code, agent.stopped], [105, true]);
  });
}

it("waits for an agent that is out of reach at first, and passes on the prefixed variables alone", async (t) => {
  let refusals = 2;
  const agent = await agentWith(t, () => (refusals-- > 0 ? { status: 502, body: "not yet" } : null));
  agent.summaryOf = () => fullSummary();
  const io = new FakeIo({ JOB_WORD: "given", OTHER: "withheld" });
  const { code, err } = await inJob(agent, io, "--env-prefix", "JOB_", "-H", "A: {{ env.WORD }}");
  // The summary of the fake agent has a threshold that failed.
  assert.equal(code, 99, err);
  const { body } = agent.received.find(({ method }) => method === "POST");
  assert.deepEqual([body.includes("given"), body.includes("withheld")], [true, false]);
});
