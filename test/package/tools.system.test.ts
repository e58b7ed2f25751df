// Runs every kind of test with the command of the installed package: alone, and on three agents of which one is the
// last release. The target's counts judge each run.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { OUTPUTS } from "../../node/cli/args/common-options.ts";
import { AgentProcesses, untilMembers, withoutSettings } from "../../node/cli/local/spawn-agents.ts";
import { TOOLS } from "../../node/tools/table.ts";
import { startTarget } from "../engine/support.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { installedPackage } from "../support/installed-package.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx } from "../support/jmx.ts";
import { itNightly } from "../support/nightly.ts";
import { LOCUST_2 } from "../support/python.ts";
import { checkOutRelease, hasReleasedCommit } from "../support/released-version.ts";

const installed = await installedPackage();
const python = LOCUST_2.skip ? {} : { LOADSWARM_PYTHON: LOCUST_2.python };
const env = { ...withoutSettings(process.env), ...PRIVATE_FOLDERS, ...installed.env, ...python };
if (!JMETER.skip) env.LOADSWARM_JMETER = JMETER.home;
const cwd = temporaryFolder();
after(() => rmSync(cwd, { recursive: true }));

const loadswarm = (...args) => promisify(execFile)(process.execPath, [installed.launcher, ...args], { cwd, env });

function write(name, content) {
  writeFileSync(join(cwd, name), typeof content === "string" ? content : JSON.stringify(content));
  return name;
}

const REQUESTS = 30;

/** Each kind returns the arguments of a test that requests /KIND thirty times. */
const KINDS = {
  url: (url) => [`${url}/url`, "--vus", "6", "-n", "30"],
  plan(target) {
    const load = { executor: "per-vu-iterations", vus: 6, iterations: 5, flow: [{ get: "/plan" }] };
    return [write("plan.json", { name: "plan", target, scenarios: { load } })];
  },
  k6(url) {
    const script = `import http from "k6/http";
      export const options = { vus: 6, iterations: 30 };
      export default () => { http.get("${url}/k6"); };`;
    return [write("script.js", script)];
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
    return [write("locustfile.py", `${lines.join("\n")}\n`), "--vus", "6", "--duration", "8s"];
  },
  jmeter: (url) => [write("plan.jmx", jmx(group({ threads: 6, loops: 5 }, http(url, "/jmeter"))))],
  artillery(target) {
    write("hooks.cjs", 'exports.choose = async ({ vars }) => { vars.path = "artillery"; };');
    const config = { target, processor: "./hooks.cjs", phases: [{ duration: 2, arrivalCount: 6 }] };
    const flow = [{ function: "choose" }, { loop: [{ get: { url: "/{{ path }}" } }], count: 5 }];
    return [write("artillery.json", { config, scenarios: [{ flow }] }), "--late-limit", "10s"];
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

async function summaryOf(kind, command, ...flags) {
  await using target = await startTarget();
  const { stdout } = await loadswarm(command, ...KINDS[kind](target.url), "--json", "-", ...flags);
  const summary = JSON.parse(stdout);
  assert.deepEqual([target.seen, summary.requests.total], [Array(REQUESTS).fill(`/${kind}`), REQUESTS]);
  return summary;
}

const needsOf = (kind) => ({ skip: { locust: LOCUST_2.skip, jmeter: JMETER.skip }[kind] ?? false });

it("every kind of test and every file of the summary is tried here", () => {
  assert.deepEqual(Object.keys(KINDS).sort(), TOOLS.flatMap((tool) => tool.sources().map(({ kind }) => kind)).sort());
  const files = OUTPUTS.filter(({ value }) => value === "FILE").map(({ name }) => name);
  assert.deepEqual(Object.keys(SUMMARY_FILES).sort(), files.sort());
});

describe("the installed package alone", () => {
  for (const kind of Object.keys(KINDS))
    itNightly(`runs a test of the kind ${kind}`, needsOf(kind), () => summaryOf(kind, "run", "--workers", "1"));

  it("writes every file of the summary", async () => {
    await using target = await startTarget();
    const flags = Object.keys(SUMMARY_FILES).flatMap((name) => [`--${name}`, `summary.${name}`]);
    await loadswarm("run", ...KINDS.plan(target.url), "--workers", "1", ...flags);
    for (const [name, pattern] of Object.entries(SUMMARY_FILES))
      assert.match(readFileSync(join(cwd, `summary.${name}`), "utf8"), pattern);
  });
});

const skip = process.env["CI"] === undefined && !hasReleasedCommit() && "the last release is not in this clone";

describe("two agents of the installed package and one of the last release", { skip }, () => {
  const ours = new AgentProcesses(installed.launcher);
  let released, first, elder;

  before(async () => {
    released = new AgentProcesses(checkOutRelease(join(cwd, "release")));
    const flags = ["--workers", "1", "--allow-scripts"];
    first = await ours.start({ env, name: "first", join: [], flags });
    elder = await released.start({ env, name: "elder", join: [first.listen], flags });
    await ours.start({ env, name: "third", join: [first.listen], flags });
    await untilMembers(first.apiUrl, 3, 60_000);
  });
  after(() => Promise.all([ours.killAll(), released?.killAll()]));

  for (const kind of Object.keys(KINDS))
    it(`share a test of the kind ${kind}`, needsOf(kind), async () => {
      // The released agent starts its processes from the sources, and a run would wait only 5 s for it.
      const all = ["--min-agents", "3"];
      const { agents, run } = await summaryOf(kind, "publish", "--to", first.apiUrl, ...all);
      const metrics = await (await fetch(`${elder.apiUrl}/metrics`)).text();
      const series = metrics.matchAll(new RegExp(`^loadswarm_requests_total.*${run}.* (\\d+)$`, "gm"));
      const sentByElder = series.reduce((sum, [, count]) => sum + Number(count), 0);
      assert.equal(agents.reported, 3);
      assert.ok(sentByElder > 0 && sentByElder < REQUESTS, `the released agent sent ${sentByElder}`);
    });

  it("share a script that uses k6's extensions", async () => {
    await using target = await startTarget((_request, response) => response.end("data: hi\n\n"));
    const script = `import http from "k6/http"; import sse from "k6/x/sse"; import faker from "k6/x/faker";
      const load = { executor: "per-vu-iterations", vus: 6 };
      export const options = { scenarios: { load, other: load }, thresholds: { sse_event: ["count==6"] } };
      export default () => sse.open("${target.url}/open", (client) =>
        client.on("event", ({ data }) => http.query("${target.url}/" + data + faker.numbers.intRange(7, 7))));`;
    const command = ["k6", "run", write("extensions.js", script), "--scenario", "load"];
    await loadswarm(...command, "--to", first.apiUrl);
    assert.deepEqual(target.seen.toSorted(), [...Array(6).fill("/hi7"), ...Array(6).fill("/open")]);
  });
});
