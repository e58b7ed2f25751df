// Tests against nginx's log that real agents stay one swarm when they get too little CPU, or none for a while.
// Kind: real-time, because it takes the CPU away from everything else.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { Nginx, nginxMissing } from "../support/nginx.ts";
import { MAIN } from "../support/program.ts";
import { until } from "../support/until.ts";

const isCi = process.env["CI"] !== undefined;

describe("real agents", { skip: !isCi && (nginxMissing ?? false) }, () => {
  const folder = temporaryFolder();
  const children = [];
  let nginx;

  /** The agent has an IPC channel so that it leaves if the test dies. */
  async function start(name, seed) {
    const flags = ["--listen", "127.0.0.1:0", "--api", "127.0.0.1:0", "--workers", "1", "--name", name, "--json"];
    const child = spawn(process.execPath, [MAIN, "agent", ...flags, ...(seed ? ["--join", seed.listen] : [])], {
      env: { ...process.env, ...PRIVATE_FOLDERS },
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
    children.push(child);
    const agent = { child, name, log: "" };
    child.stderr.on("data", (chunk) => (agent.log += chunk));
    return Object.assign(agent, JSON.parse((await once(child.stdout, "data"))[0]));
  }

  async function startSwarm(count) {
    const first = await start("agent-0");
    const others = await Promise.all(Array.from({ length: count - 1 }, (_, i) => start(`agent-${i + 1}`, first)));
    for (const agent of [first, ...others])
      await until("all are in one swarm", async () => (await membersOf(agent)).members.length === count, 120_000);
    return [first, ...others];
  }

  const linesOf = (name) => nginx.log().filter(({ uri }) => uri.startsWith(`/?${name}=`));
  const membersOf = async ({ api }) => (await fetch(`${api}/api/v1/members`)).json();

  /** Publishes a constant rate and waits for its first request. `ended` resolves when the command has ended. */
  async function publish(name, rate, seconds, { api }) {
    const file = join(folder, `${name}.json`);
    const flow = [{ get: `/?${name}={{ iterationInTest }}`, name }];
    const scenario = { executor: "constant-arrival-rate", rate, duration: `${seconds}s`, flow };
    writeFileSync(file, JSON.stringify({ name, target: nginx.url, scenarios: { s: scenario } }));
    const ended = loadswarm("publish", file, "--to", api, "--json", "-");
    await until("the load has begun", () => linesOf(name).length > 0);
    return { ended };
  }

  function assertOnce(lines) {
    assert.equal(new Set(lines.map(({ uri }) => uri)).size, lines.length, "a request was sent twice");
  }

  function assertNoneLost(agents) {
    for (const { log, name } of agents) assert.doesNotMatch(log, /"type":"lost"/, `${name} declared an agent lost`);
  }

  before(async () => (nginx = await Nginx.start()));

  afterEach(() => {
    for (const child of children.splice(0)) child.kill("SIGKILL");
  });

  after(async () => {
    await nginx?.stop();
    rmSync(folder, { recursive: true });
  });

  it("stay one swarm of ten beside eight busy loops, return to the rate and give a true verdict", async (t) => {
    const [rate, seconds] = [1000, 45];
    const agents = await startSwarm(10);
    const { ended } = await publish("busy", rate, seconds, agents[0]);
    const loop = "for (const endMs = Date.now() + 30_000; Date.now() < endMs; );";
    for (let i = 0; i < 8; i++) children.push(spawn(process.execPath, ["-e", loop], { stdio: "ignore" }));
    const { code, stdout, stderr } = await ended;
    const summary = JSON.parse(stdout);
    const lines = linesOf("busy");
    const missing = 1 - lines.length / (rate * seconds);
    t.diagnostic(`${lines.length} sent, exit code ${code}, ${summary.agents.shortOfCpu?.length ?? 0} short of CPU`);

    assertNoneLost(agents);
    assertOnce(lines);
    const sinceS = Date.parse(summary.startedAt) / 1000 + 41;
    const lastPerSecond = lines.filter(({ at }) => at >= sinceS && at < sinceS + 4).length / 4;
    assert.ok(lastPerSecond >= 0.97 * rate && lastPerSecond <= 1.05 * rate, `${lastPerSecond} a second at the end`);
    assert.deepEqual([summary.agents.reported, summary.agents.lost, summary.requests.total], [10, 0, lines.length]);
    // Between nothing and 1 %, the verdict depends on whether the generator was the bottleneck.
    assert.ok((missing === 0 ? [0] : missing > 0.01 ? [111] : [0, 111]).includes(code), stderr);
  });

  it("name an agent that keeps waiting for a core, and do not lose it when it waits longer", async () => {
    const agents = await startSwarm(3);
    const { ended } = await publish("late", 60, 14, agents[0]);
    const stall = async (forMs) => {
      agents[2].child.kill("SIGSTOP");
      await sleep(forMs);
      agents[2].child.kill("SIGCONT");
      await sleep(100);
    };
    const isNamed = async () => (await membersOf(agents[0])).members.find(({ name }) => name === "agent-2").shortOfCpu;
    for (let i = 0; i < 6; i++) await stall(600);
    await until("the API names the agent", isNamed);
    await stall(3000);
    const status = await loadswarm("status", "--to", agents[0].api);
    assert.match(status.stdout, /agent-2 .*alive, short of CPU/);
    assert.ok(JSON.parse((await ended).stdout).agents.shortOfCpu.includes("agent-2"));
    assertNoneLost(agents);
    assertOnce(linesOf("late"));
  });

  it("go on alone after a pause during which the other of two has left", async () => {
    const agents = await startSwarm(2);
    const { self, members } = await membersOf(agents[0]);
    // Only the first member can agree on its own leave without the other.
    const [leaver, paused] = members[0].id === self ? agents : agents.toReversed();
    const { ended } = await publish("paused", 100, 120, paused);
    paused.child.kill("SIGSTOP");
    leaver.child.kill("SIGTERM");
    await once(leaver.child, "exit");
    const sentBefore = linesOf("paused").length;
    paused.child.kill("SIGCONT");
    await until("the load goes on", () => linesOf("paused").length > sentBefore + 200, 20_000);
    assert.equal((await membersOf(paused)).members.length, 1);
    await loadswarm("stop", "--all", "--to", paused.api);
    await ended;
    assertOnce(linesOf("paused"));
  });
});
