// Holds the default memory, the estimates of `plan-capacity` and the budget to what real agents do in a memory cgroup.
// Kind: real-time, because its load takes all cores, which would fail the tests beside it.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { it } from "node:test";
import { DEFAULTS, memoryFor } from "../../../node/cli/cluster/settings.ts";
import { MALLOC } from "../../../node/cli/heap.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { JMETER } from "../../support/jmeter.ts";
import { group, http, jmx } from "../../support/jmx.ts";
import { MemoryCgroup } from "../../support/memory-cgroup.ts";
import { MAIN } from "../../support/program.ts";
import { LOCUST_2 } from "../../support/python.ts";
import { until } from "../../support/until.ts";

const MIB = 2 ** 20;
const VUS = 5000;
const IDLE_MIB = 200;
const skip = MemoryCgroup.skip();
const env = {
  ...process.env,
  ...PRIVATE_FOLDERS,
  ...MALLOC,
  JMETER_HOME: JMETER.home,
  LOADSWARM_PYTHON: LOCUST_2.python,
};
const cwd = temporaryFolder();

function loadswarm(...args) {
  const { promise, resolve } = Promise.withResolvers();
  execFile(process.execPath, [MAIN, ...args], { cwd, env, maxBuffer: 64 * MIB }, (error, stdout, stderr) =>
    resolve({ code: error?.code ?? 0, json: JSON.parse(stdout || "null"), stderr }),
  );
  return promise;
}

async function startAgent(t, memoryMiB, workers, descriptors = 20_000, flags = []) {
  const cgroup = new MemoryCgroup(memoryMiB * MIB);
  t.after(() => cgroup.remove());
  const args = `agent --listen 127.0.0.1:0 --api 127.0.0.1:0 --workers ${workers} --allow-scripts --json`.split(" ");
  const child = spawn(...cgroup.command([process.execPath, MAIN, ...args, ...flags], descriptors), {
    env,
    // Linux shares the cores between sessions first, so that 63 threads cannot starve the target.
    detached: true,
    stdio: ["ignore", "pipe", "ignore", "ipc"],
  });
  const { api } = JSON.parse((await once(createInterface(child.stdout), "line"))[0]);
  return { cgroup, publish: (file) => loadswarm("publish", file, "--to", api, "--json", "-") };
}

async function startTarget(t, answer = (response) => response.end()) {
  const seen = { connections: 0, timesMs: [] };
  const server = createServer({ key: KEY, cert: CERTIFICATE, keepAliveTimeout: 0 }, (request, response) => {
    seen.timesMs.push(Date.now());
    request.resume();
    answer(response, seen);
  });
  server.on("connection", () => seen.connections++);
  t.after(() => server.close().closeAllConnections());
  await once(server.listen({ port: 0, host: "127.0.0.1", backlog: VUS }), "listening");
  return { seen, url: `https://127.0.0.1:${server.address().port}` };
}

function writeTests(url, scenario, { thinkS = 0, bodyBytes = 1, pool = "shared" }) {
  const flow = [{ think: { min: "0s", max: `${thinkS}s` } }, { post: "/", body: `{{ vu }}${"x".repeat(bodyBytes)}` }];
  const scenarios = { s: { ...scenario, http: { pool }, flow: thinkS === 0 ? flow.slice(1) : flow } };
  writeFileSync(
    join(cwd, "plan.yaml"),
    JSON.stringify({ name: "sizes", target: url, tls: { insecure: true }, scenarios }),
  );
  writeFileSync(
    join(cwd, "script.js"),
    `import http from "k6/http"; import { sleep } from "k6";
    export const options = ${JSON.stringify({ scenarios: { s: scenario }, insecureSkipTLSVerify: true })};
    export default function () { sleep(${thinkS} * Math.random()); http.post("${url}/", __VU + "x".repeat(${bodyBytes})); }`,
  );
}

for (const cores of [2, 15, 31, 63])
  it(`an agent of ${cores} cores runs 5,000 VUs with TLS, as plan-capacity predicts`, { skip }, async (t) => {
    const agent = await startAgent(t, memoryFor({ ...DEFAULTS, millicores: 1000 * cores }, DEFAULTS), cores);
    const misses = [];
    for (const file of ["script.js", "plan.yaml", "script.js", "plan.yaml"]) {
      // V8 keeps the pages of a plan's ended threads for about 10 s, and they would count as the next test's memory.
      if (file === "script.js")
        await until("a plan's memory has returned", () => agent.cgroup.usedBytes < IDLE_MIB * MIB, 45_000);
      const { seen, url } = await startTarget(t);
      writeTests(url, { executor: "per-vu-iterations", vus: VUS, iterations: 2 }, { thinkS: 6, pool: "per-vu" });
      const { code, json, stderr } = await agent.publish(file);
      assert.deepEqual([code, seen.timesMs.length, json.requests.failed], [0, 2 * VUS, 0], stderr);
      const estimate = await loadswarm("plan-capacity", file, "--nodes", 1, "--node-cores", cores + 1, "--json");
      const { connections, usedMemoryMiB } = estimate.json.perAgent;
      const ratios = [connections / seen.connections, (usedMemoryMiB * MIB) / (1e6 * json.generator.memoryMb)];
      t.diagnostic(`${file}: predicted over measured connections and memory: ${ratios.map((one) => one.toFixed(2))}`);
      // Memory grows more slowly than the threads, and a lower estimate could be too low for 15 of them.
      const maxRatio = cores === 63 ? 1.35 : 1.25;
      misses.push(...ratios.filter((ratio) => !(ratio >= 1 && ratio <= maxRatio)));
    }
    assert.deepEqual(misses, []);
  });

for (const [limit, descriptors, bodyBytes] of [
  ["memory", 20_000, 400_000],
  ["open files", 512, 1],
] as const)
  for (const file of ["plan.yaml", "script.js"])
    it(`the rate of ${file} returns after a stall that has reached the limit of ${limit}`, { skip }, async (t) => {
      const agent = await startAgent(t, 384, 1, descriptors);
      const { seen, url } = await startTarget(t, (response, { timesMs }) =>
        setTimeout(() => response.end(), Math.max(0, timesMs[0] + 10_000 - Date.now())),
      );
      const scenario = {
        executor: "constant-arrival-rate",
        rate: 100,
        duration: "19s",
        preAllocatedVUs: 10,
        maxVUs: 5000,
      };
      writeTests(url, scenario, { bodyBytes });
      const { code, json, stderr } = await agent.publish(file);
      const later = seen.timesMs.filter((atMs) => atMs - seen.timesMs[0] > 14_000).length;
      assert.deepEqual(
        [code, json.iterations.dropped.no_connection > 0, agent.cgroup.oomKills],
        [111, true, 0],
        stderr,
      );
      assert.ok(stderr.includes(`its limit of ${limit}`), stderr);
      assert.ok(later >= 475, `${later} requests came in the last 5 s`);
    });

const locustfile = (url) => `from locust import HttpUser, LoadTestShape, task
class Reader(HttpUser):
    host = "${url}"
    @task
    def read(self):
        self.client.get("/", verify=False)
class Shape(LoadTestShape):
    def tick(self):
        return (20, 20) if self.get_run_time() < 15 else None
`;
const testPlan = (url) => jmx(group({ threads: 100, seconds: 15 }, http(url, "/", { protocol: "https" })));

for (const [file, textOf, tool, flags] of [
  ["locustfile.py", locustfile, LOCUST_2, ["--python", LOCUST_2.python]],
  ["plan.jmx", testPlan, JMETER, ["--jmeter", JMETER.home]],
])
  it(
    `the process of a ${file} that fills the pod is ended before its agent`,
    { skip: skip || tool.skip },
    async (t) => {
      const agent = await startAgent(t, 512, 1, 20_000, flags);
      const chunk = Buffer.alloc(MIB);
      const endless = await startTarget(t, (response) =>
        response.on("drain", () => response.write(chunk)).write(chunk),
      );
      writeFileSync(join(cwd, file), textOf(endless.url));
      const { code, json, stderr } = await agent.publish(file);
      assert.deepEqual([code !== 0, json?.agents.lost, agent.cgroup.oomKills], [true, 0, 0], stderr);
      assert.match(JSON.stringify(json.failures), /filled the agent's 512 MiB/);

      const { seen, url } = await startTarget(t);
      writeTests(url, { executor: "per-vu-iterations", vus: 3, iterations: 2 }, {});
      assert.deepEqual([(await agent.publish("plan.yaml")).code, seen.timesMs.length], [0, 6]);
    },
  );
