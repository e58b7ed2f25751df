// Tests that a command which follows a run ends with a true exit code when agents stall and never come back.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { until } from "../support/until.ts";

/** Publishes to all of three agents, and stops some of them with SIGSTOP once the target has received a third. */
async function publishAndStall(t, stalled) {
  let received = 0;
  const server = createServer((_, response) => {
    received++;
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const [processes, folder] = [new AgentProcesses(), temporaryFolder()];
  t.after(() =>
    processes.killAll().then(() => {
      server.close();
      rmSync(folder, { recursive: true });
    }),
  );
  const start = (name, to) => processes.start({ env: process.env, name, join: to, flags: ["--workers", "1"] });
  const first = await start("a", []);
  const agents = [first, ...(await Promise.all(["b", "c"].map((name) => start(name, [first.listen]))))];
  for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
  const load = {
    executor: "constant-arrival-rate",
    rate: 30,
    lateLimit: "10s",
    duration: "12s",
    gracefulStop: "1s",
    flow: [{ get: "/" }],
  };
  const plan = { name: "stall", target: `http://127.0.0.1:${server.address().port}`, scenarios: { load } };
  writeFileSync(join(folder, "plan.json"), JSON.stringify(plan));
  const to = agents.map(({ apiUrl }) => apiUrl).join();
  const publishing = loadswarm("publish", join(folder, "plan.json"), "--to", to, "--json", "-");
  await until("a third of the load", () => received >= 120);
  for (const agent of agents.slice(-stalled)) agent.kill("SIGSTOP");
  const { code, stdout, stderr } = await publishing;
  assert.ok(received < 360, `the target received ${received}`);
  return { code, stderr, summary: JSON.parse(stdout), received };
}

describe("publish ends", { concurrency: true, timeout: 240_000 }, () => {
  it("with 112 and a partial summary if all agents stall", async (t) => {
    const { code, stderr, summary, received } = await publishAndStall(t, 3);
    assert.deepEqual([code, summary.partial], [112, true], stderr);
    assert.ok(summary.requests.total <= received);
    assert.match(stderr, /waiting for an agent to send/);
    assert.match(stderr, /trying all known agents for up to 30 s/);
    assert.match(stderr, /slow and not gone/);
  });

  it("with 111 and the lost load if the quorum stalls", async (t) => {
    const { code, stderr, summary, received } = await publishAndStall(t, 2);
    assert.equal(code, 111, stderr);
    assert.ok(
      summary.iterations.lost + Object.values(summary.iterations.dropped).reduce((a, b) => a + b) >= 360 - received,
    );
  });
});
