// Runs each command of the installed package once, because a bundle can fail where the sources work. The commands of
// other tools are in tools.system.test.ts.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { COMMAND_SPECS } from "../../node/cli/args/command-specs.ts";
import { AgentProcesses, withoutSettings } from "../../node/cli/local/spawn-agents.ts";
import { FakeCluster } from "../client/kubernetes/fake-cluster.ts";
import { startTarget } from "../engine/support.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { installedPackage } from "../support/installed-package.ts";
import { until } from "../support/until.ts";

const installed = await installedPackage();
const cwd = temporaryFolder();
const cluster = new FakeCluster({});
/** The only program on the PATH is the stand-in for kubectl. */
const env = {
  ...withoutSettings(process.env),
  ...PRIVATE_FOLDERS,
  ...installed.env,
  PATH: cluster.folder,
  FAKE_CLUSTER: cluster.folder,
};
const agents = new AgentProcesses(installed.launcher);
const target = await startTarget();
const hitsOf = (path) => target.seen.filter((each) => each === path).length;

/** Returns stdout, and rejects unless the command exits with 0. */
const loadswarm = async (...args) =>
  (await promisify(execFile)(process.execPath, [installed.launcher, ...args], { cwd, env })).stdout;

/** Starts a command that goes on until the test ends, and returns the first match in what it prints. */
function printed(t, pattern, ...args) {
  const child = spawn(process.execPath, [installed.launcher, ...args], { cwd, env });
  t.after(() => child.kill("SIGINT") && once(child, "exit"));
  let text = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (text += chunk));
  return until(`${args[0]} prints ${pattern}`, () => {
    assert.equal(child.exitCode, null, text);
    return pattern.exec(text)?.[0];
  });
}

/** Writes a script that requests the path /NAME in each iteration. */
function script(name, options = { iterations: 3 }) {
  const source = `import http from "k6/http";
    export const options = ${JSON.stringify(options)};
    export default () => { http.get("${target.url}/${name}"); };`;
  writeFileSync(join(cwd, `${name}.js`), source);
  return `${name}.js`;
}

let agent, to, finished;
before(async () => {
  const flags = ["--workers", "1", "--allow-scripts", "--state-dir", join(cwd, "state")];
  agent = await agents.start({ env: { ...env, LOADSWARM_HISTORY_RUNS: "10" }, name: "only", join: [], flags });
  to = ["--to", agent.apiUrl];
  await loadswarm("publish", script("published"), ...to, "--json", "published.json");
  finished = JSON.parse(readFileSync(join(cwd, "published.json"), "utf8")).run;
});
after(async () => {
  await agents.killAll();
  await target[Symbol.asyncDispose]();
  rmSync(cwd, { recursive: true });
});

/** Starts a slow run that outlasts the test, and returns its name. */
async function endlessRun(path) {
  const flags = ["--rate", "0.2", "--duration", "10m", "--detach", "--json", "-"];
  const { run } = JSON.parse(await loadswarm("publish", target.url + path, ...flags, ...to));
  await until("the load has begun", () => hitsOf(path) > 0);
  return run;
}

const COMMANDS = {
  // test/package/laptop runs the demo to its end, which takes a minute.
  demo: (t) => printed(t, /^run \S+/m, "demo"),
  async breakpoint() {
    const flags = ["--rate", "20", "--max-rate", "20", "--step-duration", "2s", "--late-limit", "10s", "--json"];
    const { steps } = JSON.parse(await loadswarm("breakpoint", `${target.url}/breakpoint`, ...flags));
    assert.ok(steps.length > 0 && hitsOf("/breakpoint") >= 40, `${hitsOf("/breakpoint")} requests`);
  },
  async run() {
    await loadswarm("run", script("run"));
    assert.equal(hitsOf("/run"), 3);
  },
  async debug() {
    assert.match(await loadswarm("debug", script("debug")), /GET \S+\/debug/);
    assert.equal(hitsOf("/debug"), 1);
  },
  validate: async () => assert.equal(JSON.parse(await loadswarm("validate", script("valid"), "--json")).ok, true),
  async init() {
    await loadswarm("init", "first.ts");
    assert.match(readFileSync(join(cwd, "first.ts"), "utf8"), /from "k6\/http"/);
  },
  async convert() {
    const paths = { "/pets": { get: { responses: { 200: { description: "The pets" } } } } };
    const api = { openapi: "3.0.0", info: { title: "Shop", version: "1" }, servers: [{ url: target.url }], paths };
    writeFileSync(join(cwd, "openapi.json"), JSON.stringify(api));
    assert.match(await loadswarm("convert", "openapi.json"), /get: \/pets/);
  },
  async "plan-capacity"() {
    assert.match(await loadswarm("plan-capacity", script("sized", { vus: 100, duration: "1m" })), /\d+ agents?/);
  },
  keygen: async () => assert.match(await loadswarm("keygen"), /[\da-f]{64}/),
  completion: async () => assert.match(await loadswarm("completion", "bash"), /plan-capacity/),
  sim: async () => assert.match(await loadswarm("sim", "--agents", "3"), /calm/),
  async target(t) {
    const url = await printed(t, /http:\/\/127\.0\.0\.1:\d+(?=\D)/, "target", "--listen", "127.0.0.1:0");
    assert.equal((await fetch(`${url}/api/movies`)).status, 200);
  },

  up: async () => assert.match(await loadswarm("up", "k8s://load", "--dry-run"), /^kind: Deployment$/m),
  job: async () => assert.match(await loadswarm("job", script("job"), "--image", "loadswarm"), /^kind: Job$/m),
  down: async () => assert.match(await loadswarm("down", "k8s://load"), /\bload\b/),

  agent: async () => assert.equal((await fetch(`${agent.apiUrl}/readyz`)).status, 200),
  publish: () => assert.equal(hitsOf("/published"), 3),
  status: async () => assert.match(await loadswarm("status", ...to), /\bonly\b/),
  watch: async () => assert.match(await loadswarm("watch", finished, ...to), /3 requests/),
  report: async () => assert.match(await loadswarm("report", "published.json"), /3 requests/),
  failures: async () => assert.match(await loadswarm("failures", finished, ...to), /> GET http:\S+\/published/),
  compare: async () => assert.match(await loadswarm("compare", "published.json", finished, ...to), /the median stayed/),
  accept: async () => assert.ok((await loadswarm("accept", finished, ...to)).includes(finished)),
  async console(t) {
    const url = await printed(t, /(?<=^console: )\S+(?=\n)/m, "console", ...to);
    assert.match(await (await fetch(url, { headers: { accept: "text/html" } })).text(), /console\/main\.js/);
  },
  async scale() {
    await loadswarm("scale", await endlessRun("/scaled"), "--rate", "200", ...to);
    // At its first rate, the run would end before it has sent so many.
    await until("the rate has risen", () => hitsOf("/scaled") > 150);
  },
  async stop() {
    const run = await endlessRun("/stopped");
    await loadswarm("stop", run, ...to);
    const stateOf = async () => (await (await fetch(`${agent.apiUrl}/api/v1/runs/${run}`)).json()).state;
    await until("the run has stopped", async () => (await stateOf()) === "stopped");
  },
};

it("every command is tried here", () => {
  assert.deepEqual(Object.keys(COMMANDS).sort(), Object.keys(COMMAND_SPECS).sort());
});

describe("the installed package", { concurrency: 3 }, () => {
  for (const [name, test] of Object.entries(COMMANDS)) it(`runs the command ${name}`, test);
});
