// Tests what is written when a client loses all agents before its run ends.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { follower } from "../../../node/cli/follow/follow.ts";
import { swarmSource } from "../../../node/cli/follow/swarm-source.ts";
import { FailoverClient } from "../../../node/client/failover.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { FakeAgent } from "../fake-agent.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const RUNNING = fullSummary({ state: "running", verdict: "pass", thresholds: [] });

/** Follows run r1 into three files that hold an earlier result. `before` runs once the agent has responded. */
async function follow(agent: FakeAgent, { plan = undefined, giveUpMs = 1, before = () => {} } = {}) {
  const folder = temporaryFolder();
  const files = { json: join(folder, "s.json"), junit: join(folder, "s.xml"), html: join(folder, "s.html") };
  for (const file of Object.values(files)) writeFileSync(file, "earlier");
  const io = new FakeIo();
  const client = new FailoverClient([agent.url], { giveUpMs, onRetrying: () => giveUpMs > 1000 && io.interrupt() });
  await client.call({ method: "GET", path: "/livez" });
  before();
  const { finish } = await follower({ ...files, onInterrupt: "detach", pollMs: 1 }, io);
  const code = await finish(swarmSource(client, "r1", plan)).catch((error) => error.exitCode);
  const [json, junit, html] = Object.values(files).map((file) => readFileSync(file, "utf8"));
  return { code, json, junit, html, text: io.stdout.text, file: files.json };
}

it("agents that come back without the run leave a partial summary in every output, and exit code 112", async (t) => {
  const agent = await new FakeAgent().start(t);
  agent.summaryOf = () => {
    agent.override = { status: 404, body: { error: "there is no run" } };
    return RUNNING;
  };
  const { code, json, junit, html, text } = await follow(agent);
  assert.equal(code, 112);
  const { outcome, ...summary } = JSON.parse(json);
  assert.deepEqual(summary, { ...RUNNING, verdict: "none", partial: true, timeline: [] });
  assert.deepEqual([outcome.result, outcome.exitCode], ["incomplete", 112]);
  for (const output of [junit, html, text]) assert.match(output, /partial/i);
});

it("a later summary that knows less does not replace the best one", async (t) => {
  const agent = await new FakeAgent().start(t);
  agent.summaryOf = (asked) => {
    if (asked === 2) agent.die();
    return asked === 0 ? RUNNING : { ...RUNNING, requests: { ...RUNNING.requests, total: 1 } };
  };
  assert.equal(JSON.parse((await follow(agent)).json).requests.total, RUNNING.requests.total);
});

it("a run that is lost before its first summary does not leave an earlier result in its files", async (t) => {
  const agent = await new FakeAgent().start(t);
  const { code, json, junit, html, file } = await follow(agent, { plan: "movies", before: () => agent.die() });
  const { run, plan, partial, verdict, requests } = JSON.parse(json);
  assert.deepEqual([code, run, plan, partial, verdict, requests.total], [112, "r1", "movies", true, "none", 0]);
  const reported = await runCli(["report", file]);
  assert.equal(reported.code, 0, reported.err);
  for (const output of [junit, html, reported.out]) assert.match(output, /partial/i);
});

it("a run that no agent has confirmed changes no file", async (t) => {
  const agent = await new FakeAgent().start(t);
  const { code, json } = await follow(agent, { before: () => agent.die() });
  assert.deepEqual([code, json], [112, "earlier"]);
});

it("a user who stops waiting for the agents still gets the partial summary", async (t) => {
  const agent = await new FakeAgent().start(t);
  agent.summaryOf = (asked) => {
    if (asked === 1) agent.die();
    return RUNNING;
  };
  const { code, json } = await follow(agent, { giveUpMs: 1001 });
  assert.deepEqual([code, JSON.parse(json).partial], [130, true]);
});
