// Replaces real agents of the last release one by one, and checks by the target's requests that no load is lost or repeated.
// Kind: real-time, because an agent that is starved of CPU while it leaves may lose iterations.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { newOperator } from "../../node/wire/permit.ts";
import { temporaryFolder } from "../support/cli.ts";
import { itNightly } from "../support/nightly.ts";
import { MAIN } from "../support/program.ts";
import { checkOutRelease, hasReleasedCommit } from "../support/released-version.ts";
import { until } from "../support/until.ts";

const skip = process.env["CI"] === undefined && !hasReleasedCommit() && "the last release is not in this clone";
const WAIT_MS = 90_000;

describe("a rolling upgrade from the last release", { skip }, () => {
  const folder = temporaryFolder();
  const children = [];
  let released, url;
  let received = [];
  /** The target answers slowly during the upgrade, so that a run outlasts it on any machine and ends soon afterwards. */
  let delayMs = 0;
  const target = createServer((request, response) => {
    received.push(request.url);
    setTimeout(() => response.end(), delayMs);
  });

  before(async () => {
    await once(target.listen(0, "127.0.0.1"), "listening");
    url = `http://127.0.0.1:${target.address().port}`;
    released = checkOutRelease(join(folder, "released"));
  });
  afterEach(async () => {
    await Promise.all(children.splice(0).map(({ child, exit }) => child.kill("SIGKILL") && exit));
    received = [];
  });
  after(() => {
    target.close();
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });

  function launch(main, ...args) {
    // With an IPC channel, an agent leaves if the test dies.
    const child = spawn(process.execPath, [main, ...args], {
      stdio: ["ignore", "pipe", "pipe", ...(args[0] === "agent" ? ["ipc"] : [])],
      env: { ...process.env, XDG_STATE_HOME: join(folder, `state-${children.length}`) },
    });
    const started = { child, out: "", log: "", exit: once(child, "close").then(([code]) => code) };
    child.stdout.on("data", (chunk) => (started.out += chunk));
    child.stderr.on("data", (chunk) => (started.log += chunk));
    children.push(started);
    return started;
  }

  async function startAgent(main, name, peer, flags) {
    const fixed = "--listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --history-runs 0 --allow-scripts --json";
    const joining = peer ? ["--join", peer.listen] : [];
    const agent = launch(main, "agent", ...fixed.split(" "), "--name", name, ...joining, ...flags);
    await until(`${name} has started`, () => agent.out.endsWith("\n") || agent.child.exitCode !== null, WAIT_MS);
    assert.equal(agent.child.exitCode, null, agent.log);
    return Object.assign(agent, JSON.parse(agent.out), { name });
  }

  const get = async ({ api }, path) => (await fetch(`${api}/api/v1/${path}`)).json();
  const statesAt = async (agent) => (await get(agent, "runs")).runs.map(({ state }) => state);
  const pathsOf = (name) => received.filter((path) => path.startsWith(`/${name}/`));
  const untilLogged = (command, pattern) => until(`${pattern} is logged`, () => pattern.test(command.log), WAIT_MS);

  function untilOneSwarm(agents) {
    const wanted = agents.map(({ name }) => name).sort();
    const namesAt = async (agent) => (await get(agent, "members")).members?.map(({ name }) => name).sort();
    const isOne = async () => (await Promise.all(agents.map(namesAt))).every((names) => `${names}` === `${wanted}`);
    return until(`the members are ${wanted}`, isOne, WAIT_MS);
  }

  async function startOldSwarm(size, flags = []) {
    const first = await startAgent(released, "old-0", null, flags);
    const others = Array.from({ length: size - 1 }, (_, i) => startAgent(released, `old-${i + 1}`, first, flags));
    const agents = [first, ...(await Promise.all(others))];
    await untilOneSwarm(agents);
    return agents;
  }

  async function replace(agents, i, flags = []) {
    const old = agents[i];
    const fresh = await startAgent(MAIN, `new-${i}`, old, flags);
    await untilOneSwarm([...agents, fresh]);
    old.child.kill();
    assert.equal(await old.exit, 0, old.log);
    agents[i] = fresh;
    await untilOneSwarm(agents);
  }

  function write(name, text) {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  }

  const scriptOf = (name, iterations) =>
    write(
      `${name}.js`,
      `import http from "k6/http"; import exec from "k6/execution";
      export const options = { vus: 6, iterations: ${iterations} };
      export function setup() { http.get("${url}/${name}/setup"); }
      export default () => { http.get("${url}/${name}/" + exec.scenario.iterationInTest, { tags: { name: "all" } }); };`,
    );

  function assertEachOnce(name, iterations) {
    assert.equal(new Set(pathsOf(name)).size, pathsOf(name).length, "no iteration is repeated");
    const wanted = ["setup", ...Array(iterations).keys()].map((end) => `/${name}/${end}`);
    assert.deepEqual(pathsOf(name).sort(), wanted.sort());
  }

  it("keeps a script running, and starts the runs that were published meanwhile when it is over", async () => {
    delayMs = 500;
    const agents = await startOldSwarm(3);
    const run = (main, name, iterations, agent) =>
      launch(main, "run", scriptOf(name, iterations), "--to", agent.api, "--json", "-");

    const tooNew = run(MAIN, "refused", 12, agents[0]);
    const going = run(released, "going", 3000, agents[2]);
    await until("the script runs", () => pathsOf("going").length > 12, WAIT_MS);
    await replace(agents, 0);

    const viaNew = run(MAIN, "via-new", 12, agents[0]);
    const viaOld = run(MAIN, "via-old", 12, agents[1]);
    // Nothing can keep the last release from starting a run of its own, so all members must carry that.
    const ofOld = run(released, "of-old", 12, agents[2]);
    for (const command of [viaNew, viaOld]) await untilLogged(command, /upgrade of old-1, old-2/);
    const status = launch(MAIN, "status", "--to", agents[0].api);
    await Promise.all([status.exit, ofOld.exit]);
    assert.match(status.out, /via-new .* waiting for the upgrade of old-1, old-2/);
    assertEachOnce("of-old", 12);

    await replace(agents, 1);
    assert.deepEqual([pathsOf("via-new"), pathsOf("via-old")], [[], []]);
    await replace(agents, 2);
    assert.ok(pathsOf("going").length < 3000, "the script has outlasted the upgrade");
    delayMs = 0;

    for (const command of [going, viaNew, viaOld]) {
      await command.exit;
      assert.notEqual(command.out, "", command.log);
    }
    assertEachOnce("going", 3000);
    for (const name of ["via-new", "via-old"]) assertEachOnce(name, 12);
    for (const [command, reported] of [[going, 6], [viaNew], [viaOld]]) {
      const { state, iterations, agents: counted, unready } = JSON.parse(command.out);
      assert.deepEqual([state, iterations.lost, counted.lost, counted.coverage], ["finished", 0, 0, 1], command.log);
      if (reported === undefined) assert.equal(unready, undefined);
      else assert.deepEqual([counted.reported, iterations.completed], [reported, 3000]);
    }
    assert.deepEqual([await tooNew.exit, pathsOf("refused")], [104, []]);
    assert.match(tooNew.log, /upgrade old-0, old-1, old-2/);
  });

  itNightly("goes on with the script of --publish, which no operator has signed", async () => {
    delayMs = 500;
    const flags = ["--publish", scriptOf("own", 3000), "--min-agents", "2", "--operators", newOperator().operator];
    const agents = await startOldSwarm(2, flags);
    await until("the script runs", () => pathsOf("own").length > 12, WAIT_MS);
    for (const i of agents.keys()) await replace(agents, i, flags);
    assert.deepEqual(await statesAt(agents[0]), ["running"]);
    delayMs = 0;
    await until("the run has ended", async () => (await statesAt(agents[0])).join() === "finished", WAIT_MS);
    assertEachOnce("own", 3000);
  });

  itNightly("does not publish the test of --publish again if this release makes another plan of it", async () => {
    delayMs = 0;
    write("hooks.js", "exports.note = (context, events, done) => { context.vars.cookieJar = 1; done(); };");
    const test = {
      config: { target: url, processor: "./hooks.js", phases: [{ duration: 600, arrivalRate: 5 }] },
      before: { flow: [{ get: { url: "/other/setup" } }] },
      scenarios: [{ flow: [{ function: "note" }, { get: { url: "/other/load" } }] }],
    };
    const flags = ["--publish", write("other.yml", JSON.stringify(test)), "--min-agents", "2"];
    const agents = await startOldSwarm(2, flags);
    await until("the test runs", () => received.includes("/other/load"), WAIT_MS);
    for (const i of agents.keys()) await replace(agents, i, flags);
    const count = received.length;
    // A second run would be published within half a second, and would have begun after this time.
    await sleep(4000);
    // This fails if both releases make the same plan. The file then needs something that they compile differently.
    assert.match(agents[0].log, /is not published again/);
    assert.ok(received.length > count, "the upgraded agents carry the run");
    assert.deepEqual(await statesAt(agents[0]), ["running"]);
    assert.equal(pathsOf("other").filter((path) => path.endsWith("setup")).length, 1);
  });
});
