// Tests that a swarm of real processes says so when the target received less than the plan: after a scale, with an
// agent that refuses the target, and after the loss of the majority.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type AgentProcess, untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { until } from "../support/until.ts";

const folder = temporaryFolder();

/** The servers count the requests for each path. `firstRequest` resolves when a path receives its first one. */
const seen = new Map<string, number>();
const waiting = new Map<string, () => void>();
const firstRequest = (path: string) => new Promise<void>((resolve) => waiting.set(path, resolve));
const [common, restricted] = [0, 1].map(() =>
  createServer((request, response) => {
    const path = request.url!.slice(1);
    seen.set(path, (seen.get(path) ?? 0) + 1);
    waiting.get(path)?.();
    response.end("ok");
  }),
);
const urlOf = (server) => `http://${server.address().address}:${server.address().port}`;

describe("missing load on three agents", () => {
  const processes = new AgentProcesses();
  const agents: AgentProcess[] = [];

  async function publish(name: string, server, ...scenarios: string[]) {
    const file = join(folder, `${name}.yaml`);
    const lines = scenarios.map((scenario, i) => `  s${i}: { ${scenario} }`);
    // Agents start their load threads with their first run, and a thread that starts late really loses VU time.
    const start = `start: { delay: ${seen.size === 0 ? 4 : 0}s }`;
    writeFileSync(file, `name: ${name}\ntarget: ${urlOf(server)}\n${start}\nscenarios:\n${lines.join("\n")}\n`);
    const { code, stdout, stderr } = await loadswarm("publish", file, "--to", agents[0].apiUrl, "--json", "-");
    assert.match(stdout, /^\{/, stderr);
    return { code, summary: JSON.parse(stdout) };
  }

  const get = async (agent: AgentProcess, path: string) => (await fetch(`${agent.apiUrl}/api/v1/${path}`)).json();

  async function assertSameEverywhere(summary) {
    for (const agent of agents) assert.deepEqual(await get(agent, `runs/${summary.run}`), summary, agent.name);
  }

  before(async () => {
    await new Promise((listening) => common.listen(0, "127.0.0.1", listening));
    await new Promise((listening) => restricted.listen(0, "127.0.0.2", listening));
    for (const name of ["one", "two", "three"]) {
      const allowed = name === "three" ? "127.0.0.1" : "127.0.0.0/8";
      const flags = ["--workers", "1", "--log-level", "error", "--allow-target", allowed];
      agents.push(await processes.start({ env: process.env, name, join: agents.map(({ listen }) => listen), flags }));
    }
    for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
  });

  after(async () => {
    await processes.end();
    for (const server of [common, restricted]) server.close().closeAllConnections();
  });

  describe("while all agents live", { concurrency: 2 }, () => {
    it("a scale is on record, and the VUs that it removed are not lost", async () => {
      const started = firstRequest("scaled");
      const published = publish(
        "scaled",
        common,
        "executor: constant-arrival-rate, rate: 20/s, duration: 10s, flow: [{ get: /scaled }]",
        "executor: constant-vus, vus: 6, duration: 10s, flow: [{ get: /scaled-vus }, { think: 500ms }]",
      );
      await Promise.race([started, published]);
      const { run } = await until("the run is known", async () =>
        (await get(agents[1], "runs")).runs.find(({ plan }) => plan === "scaled"),
      );
      const request = { method: "PATCH", headers: { "content-type": "application/json" }, body: '{"factor":0.1}' };
      const askedAtMs = Date.now();
      assert.equal((await fetch(`${agents[1].apiUrl}/api/v1/runs/${run}`, request)).status, 200);
      const answeredAtMs = Date.now();
      const { summary } = await published;
      const [{ atSeconds }] = summary.changes;
      // A change takes effect a little later, so that all agents know of it by then.
      const changedAtMs = Date.parse(summary.startedAt) + 1000 * atSeconds;
      assert.ok(
        changedAtMs > askedAtMs && changedAtMs < answeredAtMs + 5000,
        `${changedAtMs - askedAtMs} ms after asking`,
      );
      assert.deepEqual(summary.changes, [{ atSeconds, factor: 0.1 }]);
      const { scheduled, started: sent } = summary.scenarios.s0.iterations;
      assert.ok(Math.abs(scheduled - (20 * atSeconds + 2 * (10 - atSeconds))) <= 1, `${scheduled} at ${atSeconds} s`);
      assert.equal(seen.get("scaled"), sent);
      assert.ok(Math.abs(summary.vuTime.plannedSeconds - (6 * atSeconds + (10 - atSeconds))) < 0.001);
      // An agent that stalls beyond its lease really loses some time, but far less than the scale has removed.
      const removedSeconds = 5 * (10 - atSeconds);
      assert.ok(summary.vuTime.lostSeconds < removedSeconds / 4, JSON.stringify([summary.iterations, summary.series]));
      await assertSameEverywhere(summary);
    });

    it("an agent that refuses the target is named, and the others send its share", async () => {
      const scenario = "executor: constant-arrival-rate, rate: 20/s, duration: 3s, flow: [{ get: /refused }]";
      const { code, summary } = await publish("refused", restricted, scenario);
      assert.deepEqual(
        summary.unready.map(({ agent }) => agent),
        ["three"],
      );
      const { scheduled, started, dropped, lost } = summary.iterations;
      assert.deepEqual([summary.requests.total, started], [seen.get("refused"), seen.get("refused")]);
      assert.deepEqual([scheduled, lost, started + dropped.late], [60, 0, 60]);
      assert.deepEqual([summary.requests.failed, summary.errors], [0, []]);
      if (dropped.late === 0) assert.equal(code, 0);
      await assertSameEverywhere(summary);
    });
  });

  it("the VU time after the majority has crashed is lost, and so are those agents", async () => {
    const started = firstRequest("vus");
    const scenario = "executor: constant-vus, vus: 12, duration: 12s, flow: [{ get: /vus }, { think: 250ms }]";
    const published = publish("vus", common, scenario);
    await Promise.race([started, published]);
    // An agent that crashes before its first report leaves no trace once the survivor has founded a new swarm.
    const { run } = (await get(agents[0], "runs")).runs.find(({ plan }) => plan === "vus");
    while ((await get(agents[0], `runs/${run}`)).agents.reported < 3) await sleep(100);
    await sleep(200);
    for (const agent of agents.slice(1)) agent.kill();
    const killedAtMs = Date.now();
    const { code, summary } = await published;
    const { plannedSeconds, lostSeconds } = summary.vuTime;
    assert.equal(plannedSeconds, 144);
    // The survivor goes on until its lease ends.
    const maxRunSeconds = 12 * ((killedAtMs - Date.parse(summary.startedAt)) / 1000 + 2);
    assert.ok(seen.get("vus") < 4 * maxRunSeconds, `${seen.get("vus")} requests`);
    // A VU sends at most four requests a second, so the time that is not lost must suffice for all reported requests.
    assert.ok(summary.requests.total <= 4 * (plannedSeconds - lostSeconds) + 12);
    assert.ok(lostSeconds > plannedSeconds - maxRunSeconds, `${lostSeconds} VU-seconds lost`);
    assert.deepEqual(
      summary.series.map(({ t }) => t),
      [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11],
    );
    assert.equal(summary.series.at(-1).lostVUs, 12);
    assert.deepEqual([summary.state, summary.agents.lost, code], ["finished", 2, 111]);
  });
});
