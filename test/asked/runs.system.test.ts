// Tests with real agents that each request for a run gets one, or is told otherwise.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { MAX_ACTIVE_RUNS } from "../../node/core/limits.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, loadswarmWith, temporaryFolder } from "../support/cli.ts";
import { itNightly } from "../support/nightly.ts";
import { until } from "../support/until.ts";

const ONCE = { executor: "shared-iterations", vus: 1, iterations: 1 };
const ENDLESS = { executor: "constant-arrival-rate", rate: 10, duration: "1h" };

/** Starts a target and three agents. The target holds back its answers to `/held` until `release` is called. */
async function swarm(t, flags = []) {
  const paths = [];
  const released = Promise.withResolvers();
  const server = createServer(async ({ url }, response) => {
    paths.push(url);
    if (url === "/held") await released.promise;
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const target = `http://127.0.0.1:${server.address().port}`;
  const processes = new AgentProcesses();
  t.after(() => processes.killAll().then(() => server.close().closeAllConnections()));
  const folders = ["a", "b", "c"].map((name) => [name, temporaryFolder()]);
  const agents = [];
  const start = async () => {
    agents.length = 0;
    for (const [name, folder] of folders) {
      const own = ["--workers", "1", "--state-dir", folder, "--history-runs", "500", ...flags];
      agents.push(await processes.start({ env: process.env, name, join: agents.map((one) => one.listen), flags: own }));
    }
    for (const { apiUrl } of agents) await untilMembers(apiUrl, agents.length, 60_000);
  };
  await start();
  const planOf = (name, load, more) =>
    JSON.stringify({ name, target, ...more, scenarios: { s: { ...load, flow: [{ get: `/${name}` }] } } });
  const fileOf = (...args) => {
    const file = join(temporaryFolder(), "plan.json");
    writeFileSync(file, planOf(...args));
    return file;
  };
  const call = async (path, body) =>
    (await fetch(`${agents[0].apiUrl}/api/v1/${path}`, body === undefined ? {} : { method: "POST", body })).json();
  const queue = async (name, load) => (await call("runs", planOf(name, load, { start: { queue: true } }))).run;
  const cli = (...args) => loadswarm(...args, "--to", agents[1].apiUrl);
  const checkpoints = () =>
    folders
      .flatMap(([, folder]) => readdirSync(folder, { recursive: true }))
      .filter((name) => /checkpoints.+json$/.test(name));
  return { target, paths, agents, start, fileOf, call, queue, cli, checkpoints, release: released.resolve };
}

describe("a request for a run", { concurrency: 2 }, () => {
  it("gets its own with --queue, and is otherwise told that it has joined one", async (t) => {
    const { paths, fileOf, call, queue, cli, release, checkpoints } = await swarm(t);
    const file = fileOf("held", ONCE);
    const first = (await cli("publish", file, "--detach")).stdout.trim();
    await until("the run sends", () => paths.length > 0);
    const queued = [cli("run", file, "--queue", "--json", "-"), cli("run", file, "--queue", "--json", "-")];
    const keyed = await cli("publish", file, "--queue", "--key", "mine", "--detach");
    const ofApi = [await queue("held", ONCE), await queue("held", ONCE)];
    await until("all wait", async () => (await call("runs")).runs.length === 6);
    const joining = cli("run", file, "--queue", "--key", "mine", "--json", "-");
    release();
    const [a, b, joined] = (await Promise.all([...queued, joining])).map(({ stdout }) => JSON.parse(stdout));
    for (const run of ofApi) assert.equal((await cli("watch", run)).code, 0);
    assert.equal(new Set([first, a.run, b.run, keyed.stdout.trim(), ...ofApi]).size, 6);
    assert.equal(paths.length, 6);

    const isTold = ({ outcome }) => outcome.findings.some(({ topic }) => topic === "joined");
    assert.deepEqual([joined.run, ...[a, b, joined].map(isTold)], [keyed.stdout.trim(), false, false, true]);
    assert.match(joined.outcome.headline, /joined an existing run/);
    assert.ok(!isTold(await call(`runs/${joined.run}`)), "the stored verdict is that of the run");
    await until("the ended runs have lost their checkpoints", () => checkpoints().length === 0, 60_000);
  });

  it("gets its own with --queue if an operator has signed it", async (t) => {
    const key = join(temporaryFolder(), "operator.key");
    const [operator] = /ed25519:[\w-]{43}/.exec((await loadswarm("keygen", "--operator", "--out", key)).stdout);
    const { fileOf, cli } = await swarm(t, ["--operators", operator]);
    const file = fileOf("held", ONCE);
    const publish = async (...flags) =>
      (await cli("publish", file, "--detach", "--operator-key", key, ...flags)).stdout;
    const runs = [await publish(), await publish(), await publish("--queue"), await publish("--queue")];
    assert.deepEqual(
      runs.map((run) => runs.indexOf(run)),
      [0, 0, 2, 3],
    );
  });

  it("finds the run of its plan or its key from a shell with other variables", async (t) => {
    const { target, agents } = await swarm(t, ["--allow-scripts"]);
    const file = join(temporaryFolder(), "script.js");
    writeFileSync(
      file,
      `import http from "k6/http"; export default () => http.get("${target}/held", { tags: __ENV[String(__ITER)] });`,
    );
    const publish = async (name, ...flags) => {
      const { code, stdout, stderr } = await loadswarmWith(
        { [name]: "1" },
        "publish",
        file,
        "--detach",
        "--to",
        agents[0].apiUrl,
        ...flags,
      );
      assert.equal(code, 0, stderr);
      return stdout;
    };
    assert.equal(await publish("OF_ANA"), await publish("OF_BEN"));
    assert.equal(await publish("OF_ANA", "--key", "ours"), await publish("OF_BEN", "--key", "ours"));
  });

  for (const signal of ["SIGTERM", "SIGKILL"])
    it(`is listed after all agents got ${signal}, whether its run was active or waited`, async (t) => {
      const { paths, agents, start, call, queue, cli, checkpoints } = await swarm(t);
      const active = await queue("active", ENDLESS);
      await until("the run has sent a while", () => paths.length > 20);
      const waiting = await queue("waiting", ONCE);
      await until("each agent has checkpoints of both", () => checkpoints().length >= 6);
      assert.deepEqual((await call("runs")).runs.map(({ state }) => state).sort(), ["running", "scheduled"]);
      for (const agent of agents) agent.kill(signal);
      await until("the agents have ended", () => agents.every(({ alive }) => !alive), 60_000);

      await start();
      const listed = async () =>
        new Map((await call("runs?stored=true")).runs.map(({ run, outcome }) => [run, outcome.text]));
      await until("both are listed", async () => (await listed()).size === 2, 60_000);
      assert.deepEqual(
        await listed(),
        new Map([
          [active, "interrupted"],
          [waiting, "never started"],
        ]),
      );
      const { requests, outcome } = await call(`runs/${active}`);
      assert.ok(
        requests.total <= paths.length && requests.total >= (signal === "SIGTERM" ? 1 : 0),
        `${requests.total}`,
      );
      assert.deepEqual([outcome.result, outcome.exitCode], ["incomplete", 112]);
      assert.match((await cli("report", waiting)).stdout, /INCOMPLETE: all agents were ended while the run waited/);
      assert.ok(!paths.includes("/waiting"));
    });
});

itNightly("stop --all ends a full queue, and every agent confirms it", async (t) => {
  const { paths, call, queue, cli } = await swarm(t);
  for (let i = 0; i < MAX_ACTIVE_RUNS; i++) await queue(`run${i}`, ENDLESS);
  await until("the first run sends", () => paths.length > 0);
  const { code, stdout, stderr } = await cli("stop", "--all");
  assert.deepEqual([code, stdout.split(",").length], [0, MAX_ACTIVE_RUNS], stderr);
  const areStored = async () =>
    (await call("runs?limit=200&stored=true")).runs.filter(({ stored }) => stored).length === MAX_ACTIVE_RUNS;
  await until("all are stored", areStored, 60_000);
  assert.deepEqual(new Set(paths), new Set(["/run0"]));
});
