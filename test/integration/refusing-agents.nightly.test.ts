// Tests with real agents that one which refuses a run costs no load, is named, and can stop the run. It also follows the
// manual's steps for changing keys. The target notes the number of every iteration.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { newOperator } from "../../node/wire/permit.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { MAIN } from "../support/program.ts";
import { checkOutRelease, hasReleasedCommit } from "../support/released-version.ts";
import { until } from "../support/until.ts";

const skip = process.env["CI"] === undefined && !hasReleasedCommit() && "the last release is not in this clone";

const folder = temporaryFolder();
const children = [];
let received = [];
const target = createServer((request, response) => {
  received.push(request.url);
  response.end();
});
const [OLD, NEW] = ["old", "new"].map((name) => {
  const { pem, operator } = newOperator();
  return { operator, signs: ["--operator-key", fileWith(`${name}.key`, pem)] };
});

function fileWith(name, text) {
  writeFileSync(join(folder, name), text, { mode: 0o600 });
  return join(folder, name);
}

function planOf(scenario, more = {}) {
  const load = { ...scenario, flow: [{ get: "/{{ iterationInTest }}" }] };
  const plan = { name: "shop", target: `http://127.0.0.1:${target.address().port}`, scenarios: { load }, ...more };
  return fileWith("plan.json", JSON.stringify(plan));
}

const fixedPlan = (more) => planOf({ executor: "shared-iterations", vus: 6, iterations: 60 }, more);
const longPlan = (more) => planOf({ executor: "constant-arrival-rate", rate: 30, duration: "5m" }, more);

async function start(name, peer, flags = [], main = MAIN) {
  const fixed =
    `agent --listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --history-runs 20 --json --name ${name}`.split(" ");
  const own = ["--state-dir", join(folder, "state", name), ...(peer ? ["--join", peer.listen] : [])];
  // With an IPC channel, the agent leaves if the test dies.
  const child = spawn(process.execPath, [main, ...fixed, ...own, ...flags], {
    stdio: ["ignore", "pipe", "ignore", "ipc"],
  });
  children.push(child);
  const [line] = await Promise.race([once(child.stdout, "data"), once(child, "exit")]);
  assert.equal(child.exitCode, null, `${name} has not started`);
  const agent = { child, name, ...JSON.parse(line) };
  const hasShare = ({ members = [] }) => members.some((one) => one.name === name && one.share > 0);
  await until(`${name} joins`, async () => hasShare(await get(peer ?? agent, "members")));
  return agent;
}

const get = async ({ api }, path) => (await fetch(`${api}/api/v1/${path}`)).json();
const leave = ({ child }) => child.kill() && once(child, "exit");

async function succeed(agent, ...words) {
  const { code, stdout, stderr } = await loadswarm(...words, "--to", agent.api);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

async function summaryOf(agent, file) {
  await succeed(agent, "run", file, "--json", join(folder, "summary.json"));
  return JSON.parse(readFileSync(join(folder, "summary.json"), "utf8"));
}

async function publish(agent, file, ...flags) {
  const before = received.length;
  const run = (await succeed(agent, "publish", file, "--detach", ...flags)).trim();
  await until("the load", () => received.length > before);
  return run;
}

/** Waits until 30 consecutive iterations have arrived, which no agent's share can be missing from. */
async function untilWholeLoad() {
  const from = received.length;
  await until("the whole load", () => {
    const numbers = new Set(received.slice(from).map((path) => Number(path.slice(1))));
    return numbers.values().some((first) => Array.from({ length: 30 }).every((_, i) => numbers.has(first + i)));
  });
}

const assertOnce = () => assert.equal(new Set(received).size, received.length, "no iteration arrives twice");

async function assertStops(agent, run) {
  assert.equal(await succeed(agent, "stop", "--all"), `stopped ${run}\n`);
  // Requests that were under way may still arrive.
  await sleep(1000);
  const count = received.length;
  await sleep(1500);
  assert.equal(received.length, count);
}

const untilNamed = (agent, line) => until(String(line), async () => line.test(await succeed(agent, "status")));

before(() => once(target.listen(0, "127.0.0.1"), "listening"));
afterEach(async () => {
  const running = children.splice(0).filter((child) => child.exitCode === null);
  await Promise.all(running.map((child) => child.kill("SIGKILL") && once(child, "exit")));
  rmSync(join(folder, "state"), { recursive: true, force: true });
  received = [];
});
after(() => {
  target.close();
  rmSync(folder, { recursive: true, maxRetries: 5 });
});

describe("an agent that refuses a run", () => {
  it("has no share if it joins with another operator's key, is named everywhere, and can stop the run", async () => {
    const first = await start("first", null, ["--operators", OLD.operator]);
    const run = await publish(first, longPlan(), ...OLD.signs);
    const strict = await start("strict", first, ["--operators", NEW.operator]);
    await untilWholeLoad();
    for (const agent of [first, strict])
      await untilNamed(agent, /left out: strict has no share of shop-.* not one of the configured operators/);
    await assertStops(strict, run);
    assertOnce();
    const report = (await loadswarm("report", run, "--to", strict.api)).stdout;
    assert.match(report, /left out: agent strict had no share of the load/);
    assert.doesNotMatch(report, /crash|lost contact/);
  });

  it("has no share of a plan whose target its allow-list lacks, nor of a script that it may not run", async () => {
    const first = await start("first", null, ["--allow-scripts"]);
    await Promise.all([
      start("strict", first, ["--allow-target", "127.0.0.2"]),
      start("second", first, ["--allow-scripts"]),
    ]);
    const script = `import http from "k6/http"; import exec from "k6/execution";
      export const options = { vus: 6, iterations: 60 };
      export default () => { http.get("http://127.0.0.1:${target.address().port}/" + exec.scenario.iterationInTest); };`;
    for (const [fileOf, reason] of [
      [() => fixedPlan(), /--allow-target/],
      [() => fixedPlan({ start: { queue: true } }), /--allow-target/],
      [() => fileWith("shop.js", script), /--allow-scripts/],
    ]) {
      received = [];
      const { unready, agents } = await summaryOf(first, fileOf());
      assert.deepEqual([received.length, agents.lost, unready.map(({ agent }) => agent)], [60, 0, ["strict"]]);
      assert.match(unready[0].reason, reason);
      assertOnce();
    }
  });

  it(
    "is named if it has an older release, and makes the others stop a run that it does not know",
    { skip },
    async () => {
      const first = await start("first");
      const run = await publish(first, longPlan());
      const older = await start("older", first, [], checkOutRelease(join(folder, "too-old")));
      await untilWholeLoad();
      await untilNamed(first, /left out: older has no share of .*older release/);
      await assertStops(older, run);
      assert.equal((await get(first, `runs/${run}`)).agents.lost, 0);
    },
  );
});

describe("the manual's steps", () => {
  /** Replaces the agents one at a time. Each new one has a name and a state directory of its own, like a new pod. */
  async function roll(agents, generation, flags) {
    const all = [...agents];
    for (const [i, old] of agents.entries()) {
      all[i] = await start(`agent-${generation}-${i}`, old, flags);
      await leave(old);
    }
    return all;
  }

  it("change the operator's key, and keep the active run and the history", async () => {
    const first = await start("agent-0-0", null, ["--operators", OLD.operator]);
    const before = [first, await start("agent-0-1", first, ["--operators", OLD.operator])];
    const run = await publish(first, longPlan(), ...OLD.signs);
    const between = await roll(before, 1, ["--operators", `${OLD.operator},${NEW.operator}`]);
    await untilWholeLoad();
    await assertStops(between[0], run);
    assertOnce();
    const [agent] = await roll(between, 2, ["--operators", NEW.operator]);
    assert.equal((await loadswarm("run", fixedPlan(), ...OLD.signs, "--to", agent.api)).code, 104);
    received = [];
    await succeed(agent, "run", fixedPlan(), ...NEW.signs);
    assert.equal(received.length, 60);
    assert.match(await succeed(agent, "status"), new RegExp(`${run} .* stopped`));
  });

  it("change the swarm key, and keep the history only in a state directory that stays", async () => {
    const keyOf = async (name) => ["--swarm-key", fileWith(name, (await loadswarm("keygen")).stdout)];
    const [oldKey, newKey] = await Promise.all([keyOf("swarm-1.key"), keyOf("swarm-2.key")]);
    const first = await start("kept", null, oldKey);
    const before = [first, await start("other", first, oldKey)];
    const run = await publish(first, longPlan());
    await assertStops(first, run);
    await until("the stored run", async () => (await get(first, "runs")).runs[0].stored);
    await Promise.all(before.map(leave));
    const fresh = await start("fresh", null, newKey);
    assert.match(await succeed(fresh, "status"), /no runs/);
    await start("kept", fresh, newKey);
    await untilNamed(fresh, new RegExp(`${run} .* stopped`));
  });
});
