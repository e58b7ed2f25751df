// Tests the exit code and the counts of `run`, `publish` and `scale` with a real agent and target.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { parseOptions } from "../../examples/target/options.ts";
import { startTarget } from "../../examples/target/target.ts";
import { type AgentProcess } from "../../node/cli/local/spawn-agents.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, shell, temporaryFolder } from "../support/cli.ts";
import { COMMAND } from "../support/program.ts";

describe("a threshold that fails", () => {
  const processes = new AgentProcesses();
  let agent: AgentProcess;
  let target: Awaited<ReturnType<typeof startTarget>>;
  let plan: string;

  before(async () => {
    target = await startTarget(parseOptions(["--listen", "127.0.0.1:0"], {}));
    agent = await processes.start({ env: process.env, name: "one", join: [], flags: ["--workers", "1"] });
    plan = join(temporaryFolder(), "plan.yaml");
    writeFileSync(
      plan,
      `name: strict
target: ${target.url}
scenarios:
  hits: { executor: constant-arrival-rate, rate: 50, lateLimit: 10s, duration: 2s, flow: [{ post: /hit, expect: { status: 200 } }] }
thresholds:
  http_req_duration: ["p(95)<0.001"]
  http_req_failed: ["rate==0"]
`,
    );
  });

  after(async () => {
    await processes.end();
    await target.close();
  });

  it("makes publish --json - exit with 99 and show the threshold with its value", async () => {
    const { code, stdout, stderr } = await loadswarm("publish", plan, "--to", agent.apiUrl, "--json", "-");
    assert.equal(code, 99, stderr);
    const summary = JSON.parse(stdout) as Summary;
    assert.equal(summary.schema, "loadswarm.summary/1");
    assert.equal(summary.verdict, "fail");
    const [duration, failed] = summary.thresholds;
    assert.equal(duration?.ok, false);
    assert.ok(duration.value! > 0.001 && duration.value! < 10_000, String(duration.value));
    assert.deepEqual(failed, { metric: "http_req_failed", expression: "rate==0", ok: true, value: 0 });
    assert.match(stderr, /✗ http_req_duration +'p\(95\)<0\.001'/);
  });

  it("makes run exit with 99 too, and run counts what the target counts", async () => {
    const before = ((await (await fetch(`${target.url}/stats`)).json()) as { total_hits: number }).total_hits;
    const { code, stdout } = await loadswarm("run", plan, "--json", "-", "--workers", "1");
    assert.equal(code, 99);
    const summary = JSON.parse(stdout) as Summary;
    const after = ((await (await fetch(`${target.url}/stats`)).json()) as { total_hits: number }).total_hits;
    assert.equal(summary.requests.total, after - before);
    assert.equal(summary.iterations.scheduled, 100);
  });

  it("scale changes what the target counts", async () => {
    const hits = async () => ((await (await fetch(`${target.url}/stats`)).json()) as { total_hits: number }).total_hits;
    const before = await hits();
    const later = readFileSync(plan, "utf8").replace("name: strict", "name: later\nstart: { delay: 8s }");
    const { run } = (await (await fetch(`${agent.apiUrl}/api/v1/runs`, { method: "POST", body: later })).json()) as {
      run: string;
    };
    const { code, stdout, stderr } = await loadswarm("scale", run, "--factor", "3", "--to", agent.apiUrl, "--json");
    assert.equal(code, 0, stderr);
    assert.equal(JSON.parse(stdout).factor, 3);
    const watched = await loadswarm("watch", run, "--to", agent.apiUrl, "--json", "-");
    assert.equal((JSON.parse(watched.stdout) as Summary).iterations.started, 300);
    assert.equal((await hits()) - before, 300);
  });
});

it("run starts a plan with the agents that it has, whatever minAgents says", async () => {
  const file = join(temporaryFolder(), "waits.yaml");
  const scenario = "{ executor: shared-iterations, vus: 1, iterations: 2, flow: [{ get: / }] }";
  writeFileSync(
    file,
    `{ name: waits, target: "http://127.0.0.1:9", start: { minAgents: 2 }, scenarios: { s: ${scenario} } }`,
  );
  const { code, stdout, stderr } = await shell(`timeout 120 ${COMMAND} run ${file} --workers 1 --json -`);
  assert.equal(code, 99, stderr);
  assert.equal((JSON.parse(stdout) as Summary).iterations.scheduled, 2);
});
