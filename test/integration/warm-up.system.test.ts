// Tests --warm-up with every kind of test, against a target that is cold: its first requests fail, and their responses
// come only after the warm-up has ended. The nightly suite repeats each kind on a swarm.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx, timer } from "../support/jmx.ts";
import { IS_NIGHTLY } from "../support/nightly.ts";
import { LOCUST_2 } from "../support/python.ts";

const WARM_UP = ["--warm-up", "3s"];
const COLD_MS = 3300;
const THRESHOLDS = {
  http_req_duration: [`max<${COLD_MS}`],
  iteration_duration: [`max<${COLD_MS}`],
  http_req_failed: [{ threshold: "rate==0", abortOnFail: true }],
  checks: ["rate==1"],
};
const FOLDER = temporaryFolder();
const EXPORT = join(FOLDER, "export.json");

function write(name, text) {
  writeFileSync(join(FOLDER, name), typeof text === "string" ? text : JSON.stringify(text));
  return join(FOLDER, name);
}

/** Each kind returns its command. All have two VUs, or send as much, for six seconds. */
const KINDS = {
  plan(target) {
    const flow = [{ group: "all", flow: [{ get: "/", expect: { status: 200 } }] }, { think: "100ms" }];
    const scenarios = { s: { executor: "constant-vus", vus: 2, duration: "6s", flow } };
    return ["run", write("plan.json", { name: "p", target, scenarios, thresholds: THRESHOLDS })];
  },
  URL: (target) => ["run", `${target}/`, "--rate", "10", "--duration", "6s", "--late-limit", "10s"],
  k6(target) {
    const thresholds = { ...THRESHOLDS, own: [`max<${COLD_MS}`], group_duration: [`max<${COLD_MS}`] };
    const script = `import http from "k6/http"; import { check, group, sleep } from "k6"; import { Trend } from "k6/metrics";
      export const options = ${JSON.stringify({ vus: 2, duration: "6s", thresholds })};
      const own = new Trend("own");
      export function setup() { check(http.get("${target}/setup"), { ok: (r) => r.status === 200 }); }
      export default () => {
        const response = group("all", () => http.get("${target}/"));
        check(response, { ok: (r) => r.status === 200 });
        own.add(response.timings.duration);
        sleep(0.1);
      };`;
    return ["k6", "run", "--summary-export", EXPORT, write("script.js", script)];
  },
  Artillery(target) {
    const ensure = { thresholds: [{ "http.response_time.max": COLD_MS }] };
    const config = { target, phases: [{ duration: 6, arrivalRate: 10 }], plugins: { ensure } };
    const file = write("test.yml", { config, scenarios: [{ flow: [{ get: { url: "/" } }] }] });
    return ["artillery", "run", file, "--late-limit", "10s"];
  },
  Locust(target) {
    const file = `from locust import HttpUser, constant, task
class Visitor(HttpUser):
    wait_time = constant(0.1)
    @task
    def visit(self):
        self.client.get("/")
`;
    const flags = ["--headless", "-u", "2", "-r", "100", "-t", "6s", "-s", "5", "-H", target];
    return ["locust", "-f", write("locustfile.py", file), ...flags];
  },
  JMeter: (target) => {
    const plan = jmx(group({ threads: 2, seconds: 6 }, http(target, "/"), timer(100)));
    return ["jmeter", "-n", "-t", write("plan.jmx", plan)];
  },
};
const PROGRAMS = { Locust: ["--python", LOCUST_2.python], JMeter: ["--jmeter", JMETER.home] };
const optionsOf = (kind) => ({ skip: { Locust: LOCUST_2.skip, JMeter: JMETER.skip }[kind] ?? false });

async function coldTarget(t) {
  const counts = { all: 0, cold: 0 };
  let isFirst = true;
  const server = createServer(({ url }, response) => {
    counts.all++;
    if (url !== "/setup" && !isFirst) return response.end();
    counts.cold++;
    isFirst = url === "/setup";
    setTimeout(() => response.writeHead(503).end(), isFirst ? 0 : COLD_MS);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { counts, url: `http://127.0.0.1:${server.address().port}` };
}

async function check(t, kind, flags) {
  const { counts, url } = await coldTarget(t);
  const args = KINDS[kind](url);
  if (flags.includes("--to") && args[0] === "run") args[0] = "publish";
  const file = join(temporaryFolder(), "summary.json");
  const json = [kind === "Locust" ? "--summary-json" : "--json", file];
  const { code, stdout, stderr } = await loadswarm(...args, ...WARM_UP, ...json, ...flags, ...(PROGRAMS[kind] ?? []));
  assert.ok(existsSync(file), stderr);
  const summary = JSON.parse(readFileSync(file, "utf8"));
  const { warmUp, requests, metrics, series, failures, thresholds, outcome } = summary;
  // A stall of the machine can cost load, but that is the only reason for which the run may not pass.
  assert.ok(
    code === 0 || (code === 111 && /generator|were (dropped or )?lost/.test(outcome.reasons[0])),
    stdout + stderr,
  );
  assert.deepEqual([warmUp.seconds, warmUp.failed, requests.failed, failures], [3, counts.cold, 0, []]);
  assert.deepEqual(
    thresholds.filter(({ ok, noData }) => !ok || noData),
    [],
  );
  assert.ok(requests.total > 0 && metrics.http_req_duration.max < COLD_MS);
  assert.equal(warmUp.requests + requests.total, counts.all);
  assert.ok(Math.abs(requests.rate * (summary.countedSeconds - 3) - requests.total) < 0.01);
  assert.ok(
    series.some(({ failed }) => failed > 0),
    "the charts have the cold request",
  );
  assert.match(
    stdout + stderr,
    new RegExp(`warm-up 3s left out, with ${warmUp.requests} requests, ${counts.cold} failed`),
  );
  if (kind === "Locust") assert.equal(summary.locust.entries[0].requests, counts.all);
  if (kind === "Artillery") assert.equal(summary.artillery.counters["http.requests"], counts.all);
  if (kind === "k6") {
    const { http_reqs, http_req_failed, checks } = JSON.parse(readFileSync(EXPORT, "utf8")).metrics;
    assert.deepEqual([http_reqs.count, http_req_failed.passes, checks.fails], [counts.all, counts.cold, counts.cold]);
    assert.deepEqual(http_req_failed.thresholds, { "rate==0": false });
  }
}

describe("on this machine, what began in the warm-up is sent and charted, but not judged", { concurrency: 3 }, () => {
  for (const kind of Object.keys(KINDS)) it(kind, optionsOf(kind), (t) => check(t, kind, ["--workers", "1"]));

  it("a test that ends within its warm-up does not pass", async (t) => {
    const { url } = await coldTarget(t);
    const { code, stdout } = await loadswarm("run", `${url}/setup`, "--requests", "5", "--warm-up", "1m");
    assert.equal(code, 111);
    assert.match(stdout, /^INCOMPLETE: the test ended within its warm-up/m);
  });

  it("a warm-up as long as the test is refused before any load", async (t) => {
    const { counts, url } = await coldTarget(t);
    const { code, stderr } = await loadswarm("run", KINDS.k6(url).at(-1), "--warm-up", "6s");
    assert.deepEqual([code, counts.all], [104, 0]);
    assert.match(stderr, /--warm-up: must be shorter than the test/);
  });
});

describe("on a swarm", () => {
  const processes = new AgentProcesses();
  const programs = Object.entries(PROGRAMS).flatMap(([kind, flags]) => (optionsOf(kind).skip ? [] : flags));
  const flags = ["--workers", "1", "--allow-scripts", ...programs];
  const start = (name, join) => processes.start({ env: { ...process.env, ...PRIVATE_FOLDERS }, name, join, flags });
  let first;
  before(async () => {
    first = await start("first", []);
    await start("second", [first.listen]);
    await untilMembers(first.apiUrl, 2, 60_000);
  });
  after(() => processes.killAll());

  it("the report of an Artillery file that runs as a plan has the warm-up's failures, and its exit code has not", async (t) => {
    const { apiUrl } = await processes.start({ env: process.env, name: "plain", join: [], flags: ["--workers", "1"] });
    const { counts, url: target } = await coldTarget(t);
    const config = { target, phases: [{ duration: 5, arrivalRate: 4 }], plugins: { expect: {} } };
    const flow = [{ get: { url: "/", expect: [{ statusCode: 200 }] } }];
    const [file, output] = [write("expect.yml", { config, scenarios: [{ flow }] }), join(FOLDER, "report.json")];
    const more = ["--output", output, "--late-limit", "10s", "--to", apiUrl];
    const { code, stderr } = await loadswarm("artillery", "run", file, ...WARM_UP, ...more);
    assert.match(stderr, /runs as a plan/);
    const { counters } = JSON.parse(readFileSync(output, "utf8")).aggregate;
    assert.deepEqual([counters["plugins.expect.ok"], counters["plugins.expect.failed"]], [counts.all - 1, 1]);
    assert.equal(code, 0, stderr);
  });

  for (const kind of IS_NIGHTLY ? Object.keys(KINDS) : ["k6"])
    it(kind, optionsOf(kind), (t) => check(t, kind, ["--to", first.apiUrl]));
});
