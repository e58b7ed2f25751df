// Tests what real agents say and do when most of their swarm has crashed, and what one logs if it refuses a target.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { until } from "../support/until.ts";

/** Starts a target and three agents, the first of which is to survive. `received` counts the requests by path. */
async function swarm(t) {
  const received = {};
  const server = createServer((request, response) => {
    received[request.url] = (received[request.url] ?? 0) + 1;
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const target = `http://127.0.0.1:${server.address().port}`;
  const processes = new AgentProcesses();
  t.after(() => processes.killAll().then(() => server.close()));
  const flags = ["--workers", "1", "--target-url", `${target}/hit`];
  // The allow-list of the agent "c" lacks the target.
  const allowed = (name) => ["--allow-target", name === "c" ? "127.0.0.2" : "127.0.0.1"];
  const start = (name, to) =>
    processes.start({ env: process.env, name, join: to, flags: [...flags, ...allowed(name)] });
  const survivor = await start("survivor", []);
  const others = await Promise.all(["b", "c"].map((name) => start(name, [survivor.listen])));
  for (const { apiUrl } of [survivor, ...others]) await untilMembers(apiUrl, 3, 60_000);
  const call = async (path, body) => {
    const response = await fetch(survivor.apiUrl + path, body === undefined ? {} : { method: "POST", body });
    const text = await response.text();
    return { status: response.status, text, json: text.startsWith("{") ? JSON.parse(text) : null };
  };
  const planOf = (name, executor, steps = []) =>
    JSON.stringify({ name, target, scenarios: { s: { ...executor, flow: [{ get: `/${name}` }, ...steps] } } });
  const cli = (...args) => loadswarm(...args, "--to", survivor.apiUrl);
  return { received, others, call, planOf, cli, killOthers: () => others.forEach((agent) => agent.kill()) };
}

describe("the survivor of three agents", { concurrency: true }, () => {
  it("says that it has no quorum during a run, and reports the VU time as lost", async (t) => {
    const { received, others, call, planOf, cli, killOthers } = await swarm(t);
    const plan = planOf("vus", { executor: "constant-vus", vus: 6, duration: "5m" }, [{ think: "200ms" }]);
    const { run, created } = (await call("/api/v1/runs", plan)).json;
    assert.equal(created, true);
    await until("the load arrives", () => received["/vus"] > 6);
    await others[1].untilLogged(/carries no share of the run: .*127\.0\.0\.1.*--allow-target/);
    await until("all is well", async () => /^loadswarm_quorum 1$/m.test((await call("/metrics")).text));

    killOthers();
    const { members } = await until("both are unreachable", async () => {
      const { json } = await call("/api/v1/members");
      return !json.quorum && json.members.filter(({ state }) => state === "unreachable").length === 2 && json;
    });
    assert.equal(members.find(({ name }) => name === "survivor").state, "alive");
    assert.equal((await call(`/api/v1/runs/${run}`)).json.noQuorum, true);
    const metrics = await until("the metrics say so", async () => {
      const { text } = await call("/metrics");
      return /^loadswarm_quorum 0$/m.test(text) && text;
    });
    assert.match(metrics, /^loadswarm_swarm_members\{state="unreachable"\} 2$/m);
    const again = await call("/api/v1/runs", plan);
    assert.deepEqual([again.status, again.json.run, again.json.created], [201, run, false]);

    const receivedBefore = received["/vus"];
    const file = join(temporaryFolder(), "other.json");
    writeFileSync(file, planOf("other", { executor: "constant-vus", vus: 1, duration: "1s" }));
    const [status, publish] = await Promise.all([cli("status"), cli("publish", file)]);
    assert.match(status.stdout, /^ {2}b +- +unreachable /m);
    assert.match(status.stdout, /^no quorum: 2 of 3 members are unreachable\n.*sends no load/m);
    assert.equal(publish.code, 112);
    assert.match(publish.stderr, /no quorum.*the plan was not published/);
    // The wait makes sure that a whole second of the series is without load.
    await sleep(1000);
    assert.deepEqual(received, { "/vus": receivedBefore });

    const { stopped, unreached } = (await call(`/api/v1/runs/${run}/stop`, "")).json;
    assert.deepEqual([stopped, unreached.sort()], [[run], ["b", "c"]]);
    const final = await until("the run has ended", async () => {
      const { json } = await call(`/api/v1/runs/${run}`);
      return json.state === "stopped" && json;
    });
    assert.equal("noQuorum" in final, false);
    assert.ok(
      final.series.some(({ lostVUs }) => lostVUs === 6),
      JSON.stringify(final.series),
    );
    // Until the survivor has formed a swarm of its own, it cannot know that the others send nothing.
    const { code, stdout, stderr } = await cli("stop", run);
    assert.ok(
      code === 112 ? /have not confirmed the stop/.test(stderr) : stdout === `${run} had already ended\n`,
      stderr,
    );
  });

  it("refuses plans from the moment of the crash, and runs one in full once it is a swarm of its own", async (t) => {
    const { received, others, call, planOf, killOthers } = await swarm(t);
    const plan = planOf("late", { executor: "shared-iterations", vus: 3, iterations: 30 });
    killOthers();
    await until("their processes have ended", () => others.every(({ alive }) => !alive));
    for (const { status, json } of await Promise.all([call("/api/v1/runs", plan), call("/tests", "{}")])) {
      assert.equal(status, 503);
      assert.match(json.error, /^no quorum/);
      assert.match(json.hint, /try again/);
    }
    assert.deepEqual((await call("/api/v1/runs")).json.runs, []);
    await until("the plan is accepted", async () => (await call("/api/v1/runs", plan)).status === 201);
    await until("all iterations have arrived", () => received["/late"] >= 30);
    assert.deepEqual(received, { "/late": 30 });
    const { quorum, members } = (await call("/api/v1/members")).json;
    assert.deepEqual([quorum, members.map(({ state }) => state)], [true, ["alive"]]);
  });
});
