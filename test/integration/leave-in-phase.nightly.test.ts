// Checks that an agent which gets SIGTERM finishes its setup or teardown, so that the target sees each of them once.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { startTarget } from "../engine/support.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { until } from "../support/until.ts";

it("setup and teardown run once, and no iteration is lost, although their agents leave", async (t) => {
  await using target = await startTarget();
  const processes = new AgentProcesses();
  const folder = temporaryFolder();
  t.after(() => processes.killAll().then(() => rmSync(folder, { recursive: true })));
  const common = { env: { ...process.env, ...PRIVATE_FOLDERS }, flags: ["--workers", "1"] };
  let agents = [];
  for (const name of "abc")
    agents.push(await processes.start({ ...common, name, join: agents.map(({ listen }) => listen) }));
  for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
  const steps = (phase) => [{ get: `/${phase}` }, { think: "4s" }, { get: `/${phase}/end` }];
  const scenarios = { s: { executor: "per-vu-iterations", vus: 6, iterations: 2, flow: [{ get: "/load" }] } };
  const plan = { name: "phases", target: target.url, setup: steps("setup"), teardown: steps("teardown"), scenarios };
  writeFileSync(join(folder, "plan.json"), JSON.stringify(plan));
  await loadswarm("publish", join(folder, "plan.json"), "--to", agents[0].apiUrl, "--min-agents", "3", "--detach");
  const get = async (path) => (await fetch(`${agents[0].apiUrl}/api/v1${path}`)).json();
  const [{ run }] = (await get("/runs")).runs;
  for (const phase of ["setup", "teardown"]) {
    await until(phase, () => target.seen.includes(`/${phase}`), 60_000);
    const name = await until("its agent", async () => (await get(`/runs/${run}`))[phase]?.agent);
    agents.find((agent) => agent.name === name).kill("SIGTERM");
    agents = agents.filter((agent) => agent.name !== name);
  }
  await until("the end", async () => (await get(`/runs/${run}`)).state === "finished", 60_000);
  assert.deepEqual(target.seen, ["/setup", "/setup/end", ...Array(12).fill("/load"), "/teardown", "/teardown/end"]);
  const { requests, teardown } = await get(`/runs/${run}`);
  assert.deepEqual([requests.failed, teardown.outcome], [0, "passed"]);
});
