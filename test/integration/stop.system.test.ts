// Crosses each way to stop with each kind of test, whose iterations last a minute, and judges by the target's log.
// Each way runs either alone or on three agents, and most ways with only some `kinds`. The nightly suite runs all.
// Kind: real-time, because it times a guarantee.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect, createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { after, describe, it } from "node:test";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx, timer } from "../support/jmx.ts";
import { measure } from "../support/measure.ts";
import { IS_NIGHTLY } from "../support/nightly.ts";
import { MAIN } from "../support/program.ts";
import { LOCUST_2 } from "../support/python.ts";
import { acceptWebSockets } from "../support/servers/websocket.ts";
import { until } from "../support/until.ts";

/** The guarantee allows this long from a stop to the last request. */
const STOP_MS = 1000;
/** A failure is reported within a second, and thresholds are evaluated every two. */
const THRESHOLD_MS = 3000;
/** `loadswarm stop` must send its request within this time of its start. */
const COMMAND_START_MS = 3000;
const PROGRAMS = [
  ...(LOCUST_2.skip ? [] : ["--python", LOCUST_2.python]),
  ...(JMETER.skip ? [] : ["--jmeter", JMETER.home]),
];
const ABORTS = { http_req_failed: [{ threshold: "rate==0", abortOnFail: true }] };
const TEN_MINUTES = { executor: "constant-vus", duration: "10m" };

const k6 = (url, scenarios, code) => `import http from "k6/http";
import ws from "k6/ws";
import { sleep } from "k6";
export const options = ${JSON.stringify({ scenarios, thresholds: ABORTS })};
export function teardown() { http.get("${url}/teardown"); }
${code}`;
const artillery = (url, duration, config, flow) =>
  JSON.stringify({
    config: {
      target: url,
      http: { timeout: 60 },
      phases: [{ duration, arrivalRate: duration === 1 ? 15 : 3 }],
      ...config,
    },
    scenarios: [{ flow }, { flow: [{ get: { url: "/hang" } }] }, { flow: [{ get: { url: "/sleep" } }, { think: 60 }] }],
  });
const STEPS = { loop: [{ get: { url: "/step" } }, { think: 0.1 }], count: 600 };

/** `files` gets the target's URL, and its first file is the test. The stop comes once the target has seen `paths`. */
const KINDS = {
  plan: {
    paths: ["/sleep", "/hang", "/socket"],
    hasThreshold: true,
    hasTeardown: true,
    files: (url) => {
      const flows = {
        steps: [{ loop: { count: 600 }, flow: [{ get: "/step" }, { think: "100ms" }] }],
        sleeps: [{ get: "/sleep" }, { think: "1m" }],
        waits: [{ get: "/hang" }],
        holds: [{ ws: `${url.replace("http", "ws")}/socket`, send: "hello" }, { think: "1m" }],
      };
      const scenarios = Object.entries(flows).map(([name, flow]) => [name, { ...TEN_MINUTES, vus: 3, flow }]);
      const plan = { target: url, scenarios: Object.fromEntries(scenarios), thresholds: ABORTS };
      return { "plan.yaml": JSON.stringify({ name: "plan", ...plan, teardown: [{ get: "/teardown" }] }) };
    },
  },
  "k6 script": {
    paths: ["/sleep", "/hang", "/socket"],
    hasThreshold: true,
    hasTeardown: true,
    files: (url) => ({
      "script.js": k6(
        url,
        Object.fromEntries(
          ["steps", "sleeps", "waits", "holds"].map((exec) => [exec, { ...TEN_MINUTES, vus: 3, exec }]),
        ),
        `export function steps() { for (let i = 0; i < 600; i++) { http.get("${url}/step"); sleep(0.1); } }
        export function sleeps() { http.get("${url}/sleep"); sleep(60); }
        export function waits() { http.get("${url}/hang"); }
        export function holds() {
          ws.connect("${url.replace("http", "ws")}/socket", (socket) => socket.setInterval(() => socket.send("hello"), 100));
        }`,
      ),
    }),
  },
  "k6 script that computes": {
    paths: [],
    hasThreshold: true,
    hasTeardown: true,
    // The VU computes past the stop, tries to send, and has an endless loop in case that is held back.
    files: (url) => ({
      "computes.js": k6(
        url,
        { one: { ...TEN_MINUTES, vus: 1 } },
        `export default function () {
          while (http.get("${url}/step").body !== "compute") sleep(0.1);
          for (const endMs = Date.now() + 1150; Date.now() < endMs; );
          http.asyncRequest("GET", "${url}/late");
          for (;;);
        }`,
      ),
    }),
  },
  "Artillery file after its last arrival": {
    paths: ["/sleep", "/hang"],
    files: (url) => ({ "late.yml": artillery(url, 1, {}, [STEPS]) }),
  },
  "Artillery file with a processor": {
    paths: ["/step"],
    files: (url) => ({
      "hooks.yml": artillery(url, 600, { processor: "./hooks.js" }, [{ function: "pause" }, STEPS]),
      "hooks.js":
        "let calls = 0; exports.pause = (context, events, done) => setTimeout(done, calls++ % 2 ? 60000 : 0);",
    }),
  },
  locustfile: {
    paths: ["/hang"],
    skip: LOCUST_2.skip,
    flags: (url) => ["--target", url, "--vus", "6", "--spawn-rate", "100", "--duration", "10m"],
    files: () => ({
      "locustfile.py": `import time
from locust import HttpUser, task
class Steps(HttpUser):
    @task
    def steps(self):
        for _ in range(600):
            self.client.get("/step")
            time.sleep(0.1)
class Waits(HttpUser):
    @task
    def waits(self):
        self.client.get("/hang")
`,
    }),
  },
  "JMeter plan": {
    paths: ["/hang"],
    skip: JMETER.skip,
    files: (url) => ({
      "plan.jmx": jmx(
        group({ threads: 3, seconds: 600, name: "steps" }, timer(1000), ...Array(60).fill(http(url, "/step"))),
        group({ threads: 3, seconds: 600, name: "waits" }, http(url, "/hang")),
      ),
    }),
  },
};

/** Runs `loadswarm stop` through a proxy, and returns the time at which its request passed. */
async function stopByCommand({ run, api }) {
  let sentAtMs;
  await using proxy = createTcpServer((socket) => {
    socket.on("data", (bytes) => /^POST \S*\/stop/.test(bytes) && (sentAtMs ??= Date.now()));
    pipeline(socket, connect(new URL(api).port, "127.0.0.1"), socket, () => {});
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const result = await loadswarm("stop", run, "--to", `http://127.0.0.1:${proxy.address().port}`);
  assert.deepEqual(result, { code: 0, stdout: `stopped ${run}\n`, stderr: "" });
  return sentAtMs;
}

const signal = (name) => (cell) => void cell.child.kill(name);
/** Kubernetes sends SIGTERM to the command of a deleted Job. The console's button sends the request of "the API". */
const WAYS = {
  SIGTERM: { agents: 1, isLocal: true, stop: signal("SIGTERM") },
  "Ctrl-C": { agents: 3, kinds: /^plan$/, isLocal: true, stop: signal("SIGINT") },
  "a deleted Job": { agents: 3, kinds: /^k6 script$/, flags: ["--own-run"], stop: signal("SIGTERM") },
  stop: { agents: 3, kinds: /^(plan|k6 script that|locustfile)/, stop: stopByCommand },
  "the API": {
    agents: 1,
    kinds: /^Artillery file after/,
    async stop({ run, api }) {
      const response = await fetch(`${api}/api/v1/runs/${run}/stop`, { method: "POST" });
      assert.deepEqual(await response.json(), { stopped: [run], unreached: [] });
    },
  },
  "a threshold": { agents: 3, kinds: /^k6 script$/, isLocal: true, isThreshold: true, stop: () => {} },
};

const folder = temporaryFolder();
const env = { ...process.env, ...PRIVATE_FOLDERS };
const processes = new AgentProcesses();
const swarms = new Map();
let cells = 0;

after(async () => {
  await processes.killAll();
  rmSync(folder, { recursive: true });
});

function swarmOf(size) {
  return swarms.getOrInsertComputed(size, async () => {
    // The agents are started like those of `up --rm`.
    const flags = ["--workers", "1", "--allow-scripts", "--exit-when-idle", "24h", ...PROGRAMS];
    const first = await processes.start({ env, name: "a", join: [], flags });
    const names = ["b", "c"].slice(0, size - 1);
    const others = await Promise.all(names.map((name) => processes.start({ env, name, join: [first.listen], flags })));
    const members = async () => (await (await fetch(`${first.apiUrl}/api/v1/members`)).json()).members;
    await until("the swarm has formed", async () => (await members()).length === size);
    return [first, ...others];
  });
}

/** Starts a target that logs requests and WebSocket messages, and then the command that runs the test. */
async function begin(t, kind, agents, { isLocal = false, flags = [] } = {}) {
  const cell = { log: [], status: 200, body: "", output: "" };
  const note = (path) => cell.log.push({ path, atMs: Date.now() });
  const target = createServer(({ url }, response) => {
    note(url);
    if (url !== "/hang") response.writeHead(url === "/step" ? cell.status : 200).end(cell.body);
  });
  acceptWebSockets(target, ({ url, socket }) => {
    note(url);
    // A frame with the opcode 1 is a text message. Closing a connection is no load.
    setImmediate(() => socket.on("data", (bytes) => (bytes[0] & 15) === 1 && note("message")));
  });
  await once(target.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${target.address().port}`;
  const cwd = join(folder, String(++cells));
  mkdirSync(cwd);
  const files = Object.entries(kind.files(url));
  for (const [name, text] of files) writeFileSync(join(cwd, name), text);
  const swarm = isLocal && agents === 1 ? null : await swarmOf(agents);
  const where = swarm === null ? ["run", "--workers", "1"] : ["publish", "--to", swarm[0].apiUrl, ...flags];
  const args = [...where, files[0][0], ...(kind.flags?.(url) ?? []), ...PROGRAMS, "--json", "summary.json"];
  const child = spawn(process.execPath, [MAIN, ...args], { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (cell.output += chunk));
  t.after(() => {
    child.kill("SIGKILL");
    target.close().closeAllConnections();
  });
  const ended = once(child, "close").then(([code]) => ({ code, atMs: Date.now() }));
  const count = (wanted) => cell.log.filter(({ path }) => path === wanted).length;
  await until(
    "every kind of VU is under way",
    () => {
      assert.equal(child.exitCode, null, cell.output);
      const stepsSinceMs = cell.log.find(({ path }) => path === "/step")?.atMs;
      return Date.now() - stepsSinceMs > 1500 && kind.paths.every(count);
    },
    180_000,
  );
  const api = swarm?.at(-1).apiUrl;
  const { runs = [] } = swarm === null ? {} : await (await fetch(`${api}/api/v1/runs`)).json();
  // The output also names the runs that this one overlaps.
  const run = runs.find((each) => cell.output.includes(`run ${each.run}: `))?.run;
  const summary = () => JSON.parse(readFileSync(join(cwd, "summary.json"), "utf8"));
  return Object.assign(cell, { child, ended, count, api, run, summary });
}

async function check(t, timed, way, kind, agents) {
  const cell = await begin(t, kind, agents, way);
  const steps = cell.count("/step");
  if (way.isThreshold) cell.status = 500;
  cell.body = "compute";
  await until("a VU has seen the target's change", () => cell.count("/step") > steps);
  const askedAtMs = Date.now();
  const stoppedAtMs = (await way.stop(cell)) ?? askedAtMs;
  const { code, atMs: endedAtMs } = await cell.ended;
  const { state, requests, iterations, errors, failures = [] } = cell.summary();
  assert.deepEqual([code, state], way.isThreshold ? [108, "aborted"] : [105, "stopped"], cell.output);

  if (kind.hasTeardown) assert.deepEqual([cell.count("/teardown"), cell.log.at(-1).path], [1, "/teardown"]);
  assert.ok(iterations.started > iterations.completed, "iterations were interrupted");
  const unexpected = [...errors, ...failures].filter(({ status }) => Number(status) !== 500);
  assert.deepEqual([unexpected, way.isThreshold ? 0 : requests.failed], [[], 0], cell.output);

  const lastMs = cell.log.findLast(({ path }) => path !== "/teardown").atMs - stoppedAtMs;
  const tookMs = endedAtMs - stoppedAtMs;
  t.diagnostic(`The last request came ${lastMs} ms after the stop, and the exit ${tookMs} ms after it.`);
  const checkTimes = () => {
    assert.ok(stoppedAtMs - askedAtMs <= COMMAND_START_MS, `the stop was sent after ${stoppedAtMs - askedAtMs} ms`);
    assert.ok(lastMs <= STOP_MS + (way.isThreshold ? THRESHOLD_MS : 0), `a request came ${lastMs} ms after the stop`);
    assert.ok(tookMs < 15_000, "nothing waits for gracefulStop");
  };
  timed(checkTimes, { fromMs: askedAtMs, toMs: endedAtMs });
}

for (const [how, way] of Object.entries(WAYS))
  for (const agents of IS_NIGHTLY ? [1, 3] : [way.agents])
    describe(`${how} ${agents === 1 ? "alone" : "on three agents"}`, { concurrency: 4 }, () => {
      for (const [name, kind] of Object.entries(KINDS))
        if ((kind.hasThreshold || !way.isThreshold) && (IS_NIGHTLY || (way.kinds?.test(name) ?? true)))
          it(name, { skip: kind.skip }, (t) => measure((timed) => check(t, timed, way, kind, agents)));
    });

describe("iterations that outlast the end of their run", { concurrency: 2 }, () => {
  it("go on after stop --graceful, until a stop without that flag", (t) =>
    measure(async (timed) => {
      // A run with a teardown would be listed as running for that reason alone.
      const files = (url) => ({ "steps.yml": artillery(url, 600, {}, [STEPS]) });
      const cell = await begin(t, { paths: [], files }, 3);
      assert.equal((await loadswarm("stop", cell.run, "--graceful", "--to", cell.api)).stdout, `stopped ${cell.run}\n`);
      const sinceMs = Date.now();
      await until("the iterations have gone on", () => cell.log.at(-1).atMs > sinceMs + 1500);
      const { runs } = await (await fetch(`${cell.api}/api/v1/runs`)).json();
      assert.equal(runs.find(({ run }) => run === cell.run).state, "running");
      const stoppedAtMs = Date.now();
      await WAYS["the API"].stop(cell);
      assert.equal((await cell.ended).code, 105);
      const lastMs = cell.log.findLast(({ path }) => path === "/step").atMs - stoppedAtMs;
      timed(() => assert.ok(lastMs <= STOP_MS, `a request came ${lastMs} ms after the stop`));
    }));

  it("are aborted by a threshold", async (t) => {
    const steps = (url) => `export default function () { for (;;) { http.get("${url}/step"); sleep(0.1); } }`;
    const one = { executor: "constant-vus", duration: "1s", gracefulStop: "10m" };
    const cell = await begin(t, { paths: [], files: (url) => ({ "short.js": k6(url, { one }, steps(url)) }) }, 3);
    cell.status = 500;
    await until("the command has ended", () => cell.child.exitCode !== null);
    assert.deepEqual([cell.child.exitCode, cell.count("/teardown")], [108, 1]);
  });
});

it("says which agent a stop has not reached", async (t) => {
  const cell = await begin(t, KINDS.plan, 3);
  const [, silent] = await swarmOf(3);
  silent.kill("SIGSTOP");
  t.after(() => silent.kill("SIGCONT"));
  const response = await fetch(`${cell.api}/api/v1/stop`, { method: "POST" });
  assert.deepEqual(await response.json(), { stopped: [cell.run], unreached: ["b"] });
});

it("stops the run when all agents of one test get SIGTERM, as those of a deleted Job do", (t) =>
  measure(async (timed) => {
    // The previous test may have cost its swarm a member.
    for (const agent of (await swarms.get(3)) ?? []) agent.kill();
    swarms.delete(3);
    const agents = await swarmOf(3);
    await check(t, timed, { stop: () => agents.forEach((agent) => agent.kill("SIGTERM")) }, KINDS.plan, 3);
  }));
