// Runs every kind of test with the installed package: alone, with --to, and as an upload to the console. The target's
// counts judge each run.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { OUTPUTS } from "../../node/cli/args/common-options.ts";
import { AgentProcesses, untilMembers, withoutSettings } from "../../node/cli/local/spawn-agents.ts";
import { toolCommands } from "../../node/cli/tools.ts";
import { EXAMPLES } from "../../node/console/start/draft.ts";
import { TOOLS } from "../../node/tools/table.ts";
import { startTarget } from "../engine/support.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { installedPackage } from "../support/installed-package.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx } from "../support/jmx.ts";
import { itNightly } from "../support/nightly.ts";
import { LOCUST_2 } from "../support/python.ts";

const installed = await installedPackage();
const python = LOCUST_2.skip ? {} : { LOADSWARM_PYTHON: LOCUST_2.python };
const env = { ...withoutSettings(process.env), ...PRIVATE_FOLDERS, ...installed.env, ...python };
if (!JMETER.skip) env.LOADSWARM_JMETER = JMETER.home;
const cwd = temporaryFolder();
after(() => rmSync(cwd, { recursive: true }));

const loadswarm = (...args) => promisify(execFile)(process.execPath, [installed.launcher, ...args], { cwd, env });

/** Writes files into a new folder, and returns the path of the first. */
function write(files) {
  const folder = mkdtempSync(join(cwd, "test-"));
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  return join(folder, Object.keys(files)[0]);
}

const REQUESTS = 30;

/** Each kind returns the arguments of a test that requests /KIND thirty times. */
const KINDS = {
  url: (url) => [`${url}/url`, "--vus", "6", "--requests", "30"],
  plan(target) {
    const load = { executor: "per-vu-iterations", vus: 6, iterations: 5, flow: [{ get: "/plan" }] };
    return [write({ "plan.json": { name: "plan", target, scenarios: { load } } })];
  },
  k6(url) {
    const script = `import http from "k6/http";
      export const options = { vus: 6, iterations: 30 };
      export default () => { http.get("${url}/k6"); };`;
    return [write({ "script.js": script })];
  },
  locust(url) {
    const lines = [
      "from locust import HttpUser, constant, task",
      "class Visitor(HttpUser):",
      `    host = "${url}"`,
      "    wait_time = constant(600)",
      "    @task",
      "    def visit(self):",
      "        for _ in range(5):",
      '            self.client.get("/locust")',
    ];
    return [write({ "locustfile.py": `${lines.join("\n")}\n` }), "--vus", "6", "--duration", "8s"];
  },
  jmeter: (url) => [write({ "plan.jmx": jmx(group({ threads: 6, loops: 5 }, http(url, "/jmeter"))) })],
  artillery(target) {
    const hooks = 'exports.choose = async ({ vars }) => { vars.path = "artillery"; };';
    const config = { target, processor: "./hooks.cjs", phases: [{ duration: 2, arrivalCount: 6 }] };
    const flow = [{ function: "choose" }, { loop: [{ get: { url: "/{{ path }}" } }], count: 5 }];
    return [write({ "artillery.json": { config, scenarios: [{ flow }] }, "hooks.cjs": hooks }), "--late-limit", "10s"];
  },
};

/** Each file of the summary must match its pattern. */
const SUMMARY_FILES = {
  json: /"total": ?30\b/,
  junit: /<testsuites/,
  html: /<svg[^]*\b30\b/,
  csv: /,30,/,
  markdown: /\b30\b/,
};

/** Each function returns a tool's own command line for the same test. */
const TOOL_COMMANDS = {
  k6: (url) => ["run", "--no-usage-report", ...KINDS.k6(url)],
  locust: (url) => ["-f", KINDS.locust(url)[0], "--headless", "-u", "6", "-r", "100", "-t", "8s"],
  jmeter: (url) => ["-n", "-t", ...KINDS.jmeter(url)],
  artillery: (url) => ["run", ...KINDS.artillery(url)],
};

/** Runs the command line that `argsOf` returns for a new target, and returns what it has printed. */
async function send(kind, argsOf, ...flags) {
  await using target = await startTarget();
  const { stdout, stderr } = await loadswarm(...(await argsOf(target.url)), ...flags);
  assert.deepEqual(target.seen, Array(REQUESTS).fill(`/${kind}`));
  return stdout + stderr;
}

const ours = (kind, command) => (url) => [command, ...KINDS[kind](url)];
/** A user of another tool types that tool's command line. */
const usual = (kind) => (kind in TOOL_COMMANDS ? (url) => [kind, ...TOOL_COMMANDS[kind](url)] : ours(kind, "run"));
const needsOf = (kind) => ({ skip: { locust: LOCUST_2.skip, jmeter: JMETER.skip }[kind] ?? false });

it("every kind of test, every tool's command and every file of the summary is tried here", () => {
  assert.deepEqual(Object.keys(KINDS).sort(), TOOLS.flatMap((tool) => tool.sources().map(({ kind }) => kind)).sort());
  assert.deepEqual(Object.keys(TOOL_COMMANDS).sort(), Object.keys(toolCommands()).sort());
  const files = OUTPUTS.filter(({ value }) => value === "FILE").map(({ name }) => name);
  assert.deepEqual(Object.keys(SUMMARY_FILES).sort(), files.sort());
});

describe("the installed package alone", { concurrency: 3 }, () => {
  for (const kind of Object.keys(KINDS)) {
    it(`runs a test of the kind ${kind}`, needsOf(kind), () => send(kind, usual(kind)));
    if (kind in TOOL_COMMANDS)
      itNightly(`runs a test of the kind ${kind} with run`, needsOf(kind), () => send(kind, ours(kind, "run")));
  }

  it("writes every file of the summary", async () => {
    await using target = await startTarget();
    const flags = Object.keys(SUMMARY_FILES).flatMap((name) => [`--${name}`, `summary.${name}`]);
    await loadswarm("run", ...KINDS.plan(target.url), "--workers", "1", ...flags);
    for (const [name, pattern] of Object.entries(SUMMARY_FILES))
      assert.match(readFileSync(join(cwd, `summary.${name}`), "utf8"), pattern);
  });
});

describe("two agents of the installed package", { concurrency: 3 }, () => {
  const agents = new AgentProcesses(installed.launcher);
  // A run would otherwise wait only 5 s for an agent on a busy machine.
  const both = ["--min-agents", "2"];
  let to;

  before(async () => {
    const flags = ["--workers", "1", "--allow-scripts"];
    const first = await agents.start({ env, name: "first", join: [], flags });
    await agents.start({ env, name: "second", join: [first.listen], flags });
    to = first.apiUrl;
    await untilMembers(to, 2, 60_000);
  });
  after(() => agents.killAll());

  /** Sends what the console sends. The main file goes with all that lies beside it. */
  async function upload(route, [source, ...flags]) {
    const body = new FormData();
    body.set("source", source);
    const pairs = flags.flatMap((flag, i) => (i % 2 === 0 ? [[flag.slice(2), flags[i + 1]]] : []));
    body.set("options", JSON.stringify(Object.fromEntries(pairs)));
    if (!URL.canParse(source)) {
      body.set("source", basename(source));
      for (const name of readdirSync(dirname(source)))
        body.append("file", new Blob([readFileSync(join(dirname(source), name))]), name);
    }
    return (await fetch(`${to}/api/v1/${route}`, { method: "POST", body })).json();
  }

  async function share(kind, argsOf, ...flags) {
    const printed = await send(kind, argsOf, "--to", to, ...flags);
    // The output also names the runs that were active at the same time, so only these two lines tell which is its own.
    const [, run] = /^ *run +(\S+?)(?::|, on) \d+ agents?\b/m.exec(printed) ?? assert.fail(printed);
    const { agents, requests } = JSON.parse((await loadswarm("report", run, "--to", to, "--json", "-")).stdout);
    assert.deepEqual([agents.reported, requests.total], [2, REQUESTS]);
  }

  const watchUpload = (kind) => async (url) => {
    const started = await upload("start", [...KINDS[kind](url), ...both]);
    assert.ok(started.run, JSON.stringify(started));
    return ["watch", started.run];
  };

  for (const kind of Object.keys(KINDS)) {
    it(`share a test of the kind ${kind}`, needsOf(kind), () => share(kind, usual(kind), ...both));
    itNightly(`share a test of the kind ${kind} with publish`, needsOf(kind), () =>
      share(kind, ours(kind, "publish"), ...both),
    );
    if (kind !== "jmeter")
      it(`take a test of the kind ${kind} from the console`, needsOf(kind), () => share(kind, watchUpload(kind)));
  }

  it("refuse a JMeter plan from the console, and say how to publish it", async () => {
    const [{ message, hint }] = (await upload("validate", KINDS.jmeter(to))).faults;
    assert.match(`${message} ${hint}`, /a JMeter plan cannot be uploaded.*--to URL/);
  });

  for (const [name, text] of Object.entries(EXAMPLES))
    it(`accept the console's example ${name}`, async () => {
      const { ok, faults } = await upload("validate", [write({ [name]: text })]);
      assert.deepEqual([ok, faults], [true, []]);
    });

  it("share a script that uses k6's extensions", async () => {
    await using target = await startTarget((_request, response) => response.end("data: hi\n\n"));
    const script = `import http from "k6/http"; import sse from "k6/x/sse"; import faker from "k6/x/faker";
      const load = { executor: "per-vu-iterations", vus: 6 };
      export const options = { scenarios: { load, other: load }, thresholds: { sse_event: ["count==6"] } };
      export default () => sse.open("${target.url}/open", (client) =>
        client.on("event", ({ data }) => http.query("${target.url}/" + data + faker.numbers.intRange(7, 7))));`;
    await loadswarm("k6", "run", write({ "extensions.js": script }), "--scenario", "load", "--to", to);
    assert.deepEqual(target.seen.toSorted(), [...Array(6).fill("/hi7"), ...Array(6).fill("/open")]);
  });

  it("serve a program that calls each export of the library", async () => {
    await using target = await startTarget();
    const program = `
      import * as library from "loadswarm";
      const { run, publish, validate, exitCode, LoadswarmError, ...untried } = library;
      const script = ${JSON.stringify(KINDS.k6(target.url)[0])};
      const codes = [exitCode(await run(script)), exitCode(await publish(script, { to: "${to}" }))];
      const isRefused = await run("missing.js").catch((error) => error instanceof LoadswarmError);
      console.log(JSON.stringify([untried, (await validate(script)).ok, codes, isRefused]));`;
    const file = write({ "program.mjs": program });
    symlinkSync(join(installed.launcher, "../../../.."), join(file, "../node_modules"));
    const { stdout } = await promisify(execFile)(process.execPath, [file], { cwd, env });
    assert.deepEqual([JSON.parse(stdout), target.seen.length], [[{}, true, [0, 0], true], 2 * REQUESTS]);
  });
});
