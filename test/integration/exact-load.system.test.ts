// Tests against nginx's log that real agents send the planned load once, although they stall, join and leave.
// Kind: real-time, because it holds the busiest second to its bound.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { measure } from "../support/measure.ts";
import { Nginx, nginxMissing } from "../support/nginx.ts";
import { IS_NIGHTLY, itNightly } from "../support/nightly.ts";
import { MAIN } from "../support/program.ts";
import { longestStallMs } from "../support/stall-detector.ts";
import { until } from "../support/until.ts";

const SECONDS = IS_NIGHTLY ? 60 : 10;
const isCi = process.env["CI"] !== undefined;
const upTo = (count) => Array.from({ length: count }, (_, i) => i);

describe("real agents", { skip: !isCi && (nginxMissing ?? false) }, () => {
  const folder = temporaryFolder();
  const agents = [];
  let nginx;
  let runs = 0;

  /** The agent has an IPC channel so that it leaves if the test dies. */
  async function start(main = MAIN) {
    const flags = [
      "--listen",
      "127.0.0.1:0",
      "--api",
      "127.0.0.1:0",
      "--workers",
      "1",
      "--target-url",
      `${nginx.url}/?hits=`,
      "--json",
    ];
    const seed = agents.length === 0 ? [] : ["--join", agents[0].listen];
    const env = { ...process.env, ...PRIVATE_FOLDERS };
    const child = spawn(process.execPath, [main, "agent", ...flags, ...seed], {
      env,
      stdio: ["ignore", "pipe", "ignore", "ipc"],
    });
    const agent = { child };
    agents.push(agent);
    return Object.assign(agent, JSON.parse((await once(child.stdout, "data"))[0]));
  }

  const linesOf = (name) => nginx.log().filter(({ uri }) => uri.startsWith(`/?${name}=`));

  /**
   * Publishes a scenario, calls `during` once its load arrives, and checks that each `value` arrived once. `during` gets
   * the result of `prepare`.
   */
  function run(kind, scenario, count, during, options = {}) {
    const { value = "iterationInTest", data, flags = [], exitCode = 0, prepare } = options;
    return measure(async (timed) => {
      const prepared = await prepare?.();
      const name = `${kind}-${++runs}`;
      const file = join(folder, `${name}.json`);
      const flow = [{ get: `/?${name}={{ ${value} }}`, name }, ...(scenario.flow ?? [])];
      writeFileSync(file, JSON.stringify({ name, target: nginx.url, data, scenarios: { s: { ...scenario, flow } } }));
      let hasEnded = false;
      const published = loadswarm("publish", file, "--to", agents[0].api, "--json", "-", ...flags).finally(
        () => (hasEnded = true),
      );
      await until("the load arrives", () => hasEnded || linesOf(name).length > 0);
      await during(prepared);
      const { code, stdout, stderr } = await published;
      const lines = linesOf(name);
      const numbers = new Set(lines.map(({ uri }) => Number(uri.split("=")[1])));
      assert.equal(numbers.size, lines.length, "a number was sent twice");
      timed(() => {
        assert.equal(code, exitCode, stderr);
        assert.deepEqual([...numbers.symmetricDifference(new Set(upTo(count)))], []);
      });
      return { ...JSON.parse(stdout), lines };
    });
  }

  async function stall(children, forMs) {
    for (const child of children) child.kill("SIGSTOP");
    await sleep(forMs);
    for (const child of children) child.kill("SIGCONT");
  }

  /** Adds a fourth member, which the test must make leave. */
  async function startLeaver() {
    const leaver = await start();
    for (const { api } of [agents[0], leaver]) await untilMembers(api, 4, 60_000);
    return leaver.child;
  }

  before(async () => {
    nginx = await Nginx.start();
    for (let i = 0; i < 3; i++) await start();
    for (const { api } of agents) await untilMembers(api, 3, 60_000);
  });

  after(async () => {
    for (const { child } of agents) child.kill("SIGKILL");
    await nginx?.stop();
    rmSync(folder, { recursive: true });
  });

  it("send the arrivals of five stalls each, and no second holds more than its own and those of one stall", async (t) => {
    const scenario = { executor: "constant-arrival-rate", rate: 600, duration: `${SECONDS}s` };
    const { iterations, lines } = await run("stalled", scenario, 600 * SECONDS, async () => {
      for (let i = 0; i < 15; i++) {
        await sleep((1000 * SECONDS) / 16 - 200);
        await stall([agents[i % 3].child], 200);
      }
    });
    const perSecond = Map.groupBy(lines, ({ at }) => Math.floor(at));
    const busiest = Math.max(...perSecond.values().map(({ length }) => length));
    t.diagnostic(`${iterations.madeUp} made up, and ${busiest} in the busiest second`);
    assert.ok(iterations.madeUp > 0);
    for (const [second, { length }] of perSecond) {
      // A stall of the machine makes nginx log requests of the second before. An agent sends 200 a second.
      const stallMs = longestStallMs(1000 * (second - 1), 1000 * second);
      assert.ok(length <= 600 * (1.05 + stallMs / 1000) + 200 * 0.25, `${length} after a stall of ${stallMs} ms`);
    }
  });

  itNightly("send overdue arrivals on their connections, also if a leave moves those meanwhile", async (t) => {
    const leaver = await startLeaver();
    let text = "";
    const server = createServer((socket) => socket.on("error", () => {}).on("data", (data) => (text += data)));
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const file = join(folder, "connections.json");
    const busy = { executor: "constant-arrival-rate", rate: 400, duration: "10s" };
    const scenarios = { s: { ...busy, connections: 40, flow: [{ send: "{{ iterationInTest }}\n" }] } };
    writeFileSync(
      file,
      JSON.stringify({ name: "lines", target: `tcp://127.0.0.1:${server.address().port}`, scenarios }),
    );
    const published = loadswarm("publish", file, "--to", agents[0].api, "--json", "-");
    await Promise.race([published, once(server, "connection")]);
    leaver.kill("SIGTERM");
    // The leaver's share ends about 2 s after the signal.
    for (let i = 0; i < 5; i++) await sleep(250).then(() => stall([leaver, agents[1].child], 400));
    const { code, stdout, stderr } = await published;
    assert.equal(code, 0, stderr);
    // On a busy machine an arrival may find its connection still opening, which is the plan's own limit.
    const { started, lost, dropped, madeUp } = JSON.parse(stdout).iterations;
    t.diagnostic(`${madeUp} made up, ${dropped.max_vus ?? 0} found their connection busy`);
    assert.deepEqual([started + (dropped.max_vus ?? 0), lost, madeUp > 40], [4000, 0, true]);
    const lines = text.trim().split("\n");
    assert.deepEqual([lines.length, new Set(lines).size], [started, started]);
  });

  itNightly("use each unique row of constant VUs once, and those of one that leaves too", async () => {
    // A table of this size is dealt at once. It lasts 8 s, and the run ends with code 111 because the VUs want more.
    const data = { rows: { order: "unique", fields: ["n"], rows: upTo(96).map((n) => [n]) } };
    const scenario = { executor: "constant-vus", vus: 12, duration: "13s", flow: [{ think: "1s" }] };
    await run("rows", scenario, 96, (leaver) => leaver.kill("SIGTERM"), {
      prepare: startLeaver,
      value: "n",
      data,
      exitCode: 111,
    });
  });

  it("start one run for POST /tests with one key, on two agents at once and again after its end", async () => {
    const request = {
      method: "POST",
      headers: { "idempotency-key": "k" },
      body: '{"hits_per_sec":50,"duration_sec":1}',
    };
    const post = async ({ api }) => (await (await fetch(`${api}/tests`, request)).json()).test_id;
    const ids = await Promise.all(agents.slice(0, 2).map(post));
    assert.match(ids[0], /^hits-/);
    const stateOf = async () => (await (await fetch(`${agents[2].api}/api/v1/runs/${ids[0]}`)).json()).state;
    while ((await stateOf()) !== "finished") await sleep(100);
    assert.deepEqual([ids[1], await post(agents[2]), await stateOf()], [ids[0], ids[0], "finished"]);
    assert.equal(linesOf("hits").length, 50);
  });

  const fixed = { executor: "per-vu-iterations", vus: 12, iterations: 40, flow: [{ think: "250ms" }] };

  itNightly("do each fixed iteration once while one is replaced", async () => {
    const summary = await run("replaced", fixed, 480, async () => {
      await start();
      agents[1].child.kill("SIGTERM");
    });
    assert.equal(summary.agents.reported, 4);
  });
});
