// Tests that real runs name the slow endpoint, instance and agent.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { it } from "node:test";
import { startTarget } from "../engine/support.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { LOCUST_2 } from "../support/python.ts";

const SLOW_MS = 250;

async function run(name, content, flags, expectedCode = 0) {
  const folder = temporaryFolder();
  writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  const { code, stdout, stderr } = await loadswarm(
    "run",
    join(folder, name),
    "--json",
    join(folder, "out.json"),
    ...flags,
  );
  assert.equal(code, expectedCode, stdout + stderr);
  return { text: stdout, summary: JSON.parse(readFileSync(join(folder, "out.json"), "utf8")) };
}

it("three agents name the slow pod behind a balancer, and a threshold keeps its one URL", async () => {
  let turn = 0;
  await using target = await startTarget((request, response) => {
    const pod = ++turn % 20 === 0 ? "<b>\tslow" : `pod-${turn % 4}`;
    const isSlow = pod.includes("slow") || request.url === "/orders/7";
    setTimeout(() => response.setHeader("x-pod", pod).end(), isSlow ? SLOW_MS : 0);
  });
  const script = `import http from "k6/http"; import exec from "k6/execution";
    export const options = { vus: 15, iterations: 1200, thresholds: {
      "http_req_duration{url:${target.url}/orders/7}": ["max<200"], "http_reqs{name:${target.url}/orders/9}": ["count==1"] } };
    export default () => { http.get("${target.url}/orders/" + exec.scenario.iterationInTest); };`;
  const { text, summary } = await run("s.js", script, ["--agents", "3", "--backend-header", "X-Pod"], 99);
  assert.deepEqual(
    summary.thresholds.map(({ ok }) => ok),
    [false, true],
    text,
  );
  assert.deepEqual(
    Object.entries(summary.steps).map(([name, { requests }]) => [name, requests]),
    [[`${target.url}/orders/{id}`, 1200]],
  );
  const named = summary.addresses.filter(({ problem }) => problem !== undefined);
  assert.deepEqual(
    [summary.addresses.length, named.map(({ name, requests }) => [name, requests])],
    [5, [["<b>\tslow", 60]]],
    text,
  );
  assert.match(text, /^FAILED: (.+\n)+ {2}! uneven instance: <b>\\\w+slow has a med of/m);
});

it("a plan names the address that fails and the one that cannot be reached, and groups its literal ids", async (t) => {
  const servers = [200, 200, 503].map((status) => createServer((_, response) => response.writeHead(status).end()));
  await once(servers[0].listen(0, "127.0.0.1"), "listening");
  const { port } = servers[0].address();
  for (const i of [1, 2]) await once(servers[i].listen(port, `127.0.0.${i + 1}`), "listening");
  t.after(() => servers.forEach((server) => server.close()));
  const flow = [{ get: "/orders/1" }, { get: "/orders/2" }, { get: "/orders/3", name: "third" }];
  const plan = {
    name: "pods",
    target: `http://shop.test:${port}`,
    scenarios: { s: { executor: "per-vu-iterations", vus: 8, iterations: 20, flow } },
  };
  const dns = join(temporaryFolder(), "dns.cjs");
  const answer = [1, 2, 3, 4].map((last) => ({ address: `127.0.0.${last}`, family: 4 }));
  writeFileSync(
    dns,
    `require("dns").lookup = (_, __, done) => process.nextTick(done, null, ${JSON.stringify(answer)});`,
  );
  process.env.NODE_OPTIONS = `--require ${dns}`;
  t.after(() => delete process.env.NODE_OPTIONS);
  const { summary, text } = await run("plan.json", plan, ["--workers", "1", "--all-steps"], 99);
  assert.match(text, /GET \/orders\/2 +160 /);
  const problems = summary.addresses.map(({ name, problem }) => `${name.split(":")[0]} ${problem?.kind}`).sort();
  assert.deepEqual(
    problems,
    ["127.0.0.1 undefined", "127.0.0.2 undefined", "127.0.0.3 failing", "127.0.0.4 unreached"],
    text,
  );
  assert.deepEqual(Object.keys(summary.steps), ["GET /orders/1", "GET /orders/2", "third"]);
  assert.deepEqual(Object.keys(summary.endpoints), ["third", "GET /orders/{id}"]);
});

it("a backend header that no response has is reported", async () => {
  await using target = await startTarget();
  const scenarios = { s: { executor: "per-vu-iterations", vus: 1, iterations: 2, flow: [{ get: "/" }] } };
  const { text } = await run("plan.json", { name: "typo", target: target.url, scenarios }, [
    "--backend-header",
    "x-pdo",
  ]);
  assert.match(text, /not measured: no response had the header of --backend-header/);
});

it("both of Locust's clients name the slow pod and the one that fails", LOCUST_2, async () => {
  const served = { slow: 0, broken: 0, a: 0, b: 0, c: 0 };
  let turn = 0;
  await using target = await startTarget((_, response) => {
    const pod = Object.keys(served)[turn++ % 5];
    served[pod]++;
    setTimeout(
      () => response.writeHead(pod === "broken" ? 503 : 200, { "X-Pod": pod }).end(),
      pod === "slow" ? SLOW_MS : 0,
    );
  });
  const file = `from locust import FastHttpUser, HttpUser, task
from locust.exception import StopUser
def visit(user):
    for _ in range(25): user.client.get("/")
    user.environment.events.request.fire(request_type="own", name="own", response_time=1, response_length=0, response=7)
    raise StopUser
class Usual(HttpUser):
    host, tasks = "${target.url}", [visit]
class Fast(FastHttpUser):
    host, tasks = "${target.url}", [visit]
`;
  const folder = temporaryFolder();
  writeFileSync(join(folder, "locustfile.py"), file);
  const json = join(folder, "out.json");
  const load = [
    "-f",
    join(folder, "locustfile.py"),
    "--headless",
    "-u",
    "12",
    "-r",
    "12",
    "-t",
    "6s",
    "--stop-timeout",
    "60",
  ];
  const flags = ["--python", LOCUST_2.python, "--backend-header", "x-pod", "--summary-json", json];
  const { stderr } = await loadswarm("locust", ...load, ...flags);
  const { addresses } = JSON.parse(readFileSync(json, "utf8"));
  assert.deepEqual(Object.fromEntries(addresses.map(({ name, requests }) => [name, requests])), served, stderr);
  assert.deepEqual(new Set(addresses.map(({ origin }) => origin)), new Set([target.url]));
  assert.match(stderr, /uneven instance: slow has a /);
  assert.match(stderr, /broken /);
  assert.deepEqual(
    addresses
      .filter(({ problem }) => problem)
      .map(({ name }) => name)
      .sort(),
    ["broken", "slow"],
  );
});

it("Locust's entries without a name are grouped", LOCUST_2, async () => {
  await using target = await startTarget();
  const file = `from locust import HttpUser, constant, task
class Visitor(HttpUser):
    host = "${target.url}"
    wait_time = constant(60)
    @task
    def get(self):
        for order in range(40):
            self.client.get(f"/orders/{order}?full=1")
            self.client.get("/orders/5", name="/named/5")
        self.environment.runner.quit()
`;
  const { summary } = await run("locustfile.py", file, [
    "--python",
    LOCUST_2.python,
    "--vus",
    "1",
    "--duration",
    "10m",
  ]);
  assert.deepEqual(Object.keys(summary.endpoints), ["/named/5", "/orders/{id}?full"]);
});
