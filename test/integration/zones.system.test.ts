// Runs each kind of test on real agents of three zones. Every request says which zone its code has read.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, beforeEach, it } from "node:test";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { itNightly } from "../support/nightly.ts";
import { LOCUST_2 } from "../support/python.ts";

const folder = temporaryFolder();
const agents = new AgentProcesses();
let [received, target, to] = [{}, "", []];
const server = createServer((request, response) => {
  const zone = request.url.slice(1);
  received[zone] = (received[zone] ?? 0) + 1;
  response.writeHead(zone === "us" ? 500 : 200).end();
});

function file(name, text) {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

const script = (options) =>
  file(
    "script.js",
    `import http from "k6/http";
    import { Trend } from "k6/metrics";
    const status = new Trend("status");
    export const options = ${JSON.stringify({ vus: 10, iterations: 100, ...options })};
    export default () => status.add(http.get("${target}/" + __ENV.LOADSWARM_ZONE).status);`,
  );

before(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  target = `http://127.0.0.1:${server.address().port}`;
  const flags = ["--workers", "1", "--allow-scripts", ...(LOCUST_2.skip ? [] : ["--python", LOCUST_2.python])];
  const start = (zone, seeds) =>
    agents.start({ env: process.env, name: zone, join: seeds, flags: [...flags, "--zone", zone] });
  const first = await start("office", []);
  await Promise.all(["eu", "us"].map((zone) => start(zone, [first.listen])));
  await untilMembers(first.apiUrl, 3, 60_000);
  to = ["--to", first.apiUrl];
});

beforeEach(() => (received = {}));

after(async () => {
  await agents.end();
  server.close();
  rmSync(folder, { recursive: true });
});

it("refuses a zone that no agent has, and suggests one", async () => {
  const { code, stderr } = await loadswarm("publish", target, "--rate=5", "--zones=eu=1,ofice=1", ...to);
  assert.match(stderr, /lack the zone ofice \(did you mean office\?\): they have eu, office, us/);
  assert.deepEqual([code, received], [104, {}]);
});

it("follows k6's distribution, and judges any metric by zone", async () => {
  const distribution = { eu: { loadZone: "amazon:ie:dublin", percent: 70 }, other: { loadZone: "us", percent: 30 } };
  const thresholds = {
    "http_req_failed{zone:eu}": ["rate==0"],
    "http_req_failed{zone:us}": ["rate==0"],
    "http_reqs{zone:us,status:500}": ["count==30"],
    "iterations{zone:eu}": ["count==70"],
    "status{zone:us}": ["min==500"],
  };
  const json = join(folder, "summary.json");
  const { code, stderr } = await loadswarm(
    "publish",
    script({ cloud: { distribution }, thresholds }),
    "--json",
    json,
    ...to,
  );
  assert.deepEqual([code, received], [99, { eu: 70, us: 30 }], stderr);
  const summary = JSON.parse(readFileSync(json, "utf8"));
  const failed = summary.thresholds.filter(({ ok, noData }) => !ok || noData).map(({ metric }) => metric);
  assert.deepEqual(failed, ["http_req_failed{zone:us}"]);
  const { eu, us, office } = summary.zones;
  assert.deepEqual(
    [eu.requests, us.requests, office.requests.total],
    [{ total: 70, failed: 0 }, { total: 30, failed: 30 }, 0],
  );
  const [all, ...parts] = [summary, eu, us].map(({ metrics }) => metrics.http_req_duration);
  assert.equal(Math.max(...parts.map(({ max }) => max)), all.max);
  for (const { min, med, max } of parts) assert.ok(min < med && med < max);
});

it("runs a distribution of Grafana's zones on all agents, with a note", async () => {
  const cloud = { distribution: { a: { loadZone: "amazon:us:ashburn", percent: 100 } } };
  const { code, stderr } = await loadswarm("k6", "run", script({ cloud }), "--min-agents", "3", ...to);
  assert.match(stderr, /distribution is not used, because the agents lack the zone amazon:us:ashburn/);
  assert.deepEqual([code, Object.keys(received).sort()], [0, ["eu", "office", "us"]]);
});

it("divides an Artillery file, whose users read their own zone and not that of `before`", async () => {
  file("hooks.js", "exports.where = async (context) => { context.vars.zone = process.env.LOADSWARM_ZONE; };");
  const test = file(
    "visits.yml",
    JSON.stringify({
      config: { target, processor: "./hooks.js", phases: [{ duration: 1, arrivalRate: 10 }] },
      before: { flow: [{ function: "where" }] },
      scenarios: [{ flow: [{ function: "where" }, { get: { url: "/{{ zone }}" } }] }],
    }),
  );
  const { stderr } = await loadswarm("artillery", "run", test, "--zones", "eu=7,office=3", ...to);
  assert.deepEqual(received, { eu: 7, office: 3 }, stderr);
});

itNightly("divides the users of a locustfile", LOCUST_2, async () => {
  const test = file(
    "locustfile.py",
    `import os
from locust import HttpUser, constant, task
class Visitor(HttpUser):
    wait_time = constant(60)
    @task
    def visit(self):
        self.client.get("/" + os.environ["LOADSWARM_ZONE"])
`,
  );
  const load = ["--headless", "-u", "10", "-r", "100", "-t", "6s", "-H", target, "--python", LOCUST_2.python];
  const { stderr } = await loadswarm("locust", "-f", test, ...load, "--zones", "eu=8,office=2", ...to);
  assert.deepEqual(received, { eu: 8, office: 2 }, stderr);
});

itNightly("lets agents on this machine stand in for the zones, if there are enough", async () => {
  const run = (...more) => loadswarm("run", script({}), "--zones", "a=9,b=1", ...more);
  assert.match((await run()).stderr, /needs an agent in each of the zones a, b.*--agents 2/s);
  const { stderr } = await run("--agents", "2");
  assert.deepEqual(received, { a: 90, b: 10 }, stderr);
});
