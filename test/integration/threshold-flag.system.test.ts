// Tests that a crossed --threshold fails every kind of test, and is named in the output of every command. One is on a
// --query, which the target answers in the place of Prometheus.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, it } from "node:test";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx, timer } from "../support/jmx.ts";
import { LOCUST_2 } from "../support/python.ts";

let received = 0;
const ANSWER = JSON.stringify({ status: "success", data: { resultType: "scalar", result: [0, "-7"] } });
const target = createServer((request, response) =>
  response.end(request.url.startsWith("/api/v1/query?") ? ANSWER : String(++received)),
).listen(0, "127.0.0.1");
await once(target, "listening");
const url = `http://127.0.0.1:${target.address().port}`;
const folder = temporaryFolder();
after(() => {
  target.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

function file(name: string, content: string | object): string {
  writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  return join(folder, name);
}

const script = file(
  "script.js",
  `import { sleep } from "k6";
import http from "k6/http";
export default () => http.get("${url}") && sleep(0.1);
export const handleSummary = () => ({ stdout: "the script's own summary" });`,
);
const artillery = file("artillery.json", {
  config: { target: url, phases: [{ duration: 1, arrivalCount: 2 }] },
  scenarios: [{ flow: [{ get: { url: "/" } }] }],
});
const locustfile = file(
  "locustfile.py",
  `from locust import HttpUser, constant, task
class User(HttpUser):
    wait_time = constant(0.2)
    @task
    def get(self):
        self.client.get("/")
`,
);
const locust = ["locust", "-f", locustfile, "--headless", "-H", url, "-u", "1", "-t", "2s"];
const jmeter = file("plan.jmx", jmx(group({ threads: 1, loops: 3 }, timer(400), http(url, "/"))));

for (const [name, args, exitCode, skip] of [
  ["a URL", ["run", url, "--duration", "1s"], 99],
  ["k6 run with handleSummary", ["k6", "run", "--quiet", "--duration", "1s", script], 99],
  ["artillery run", ["artillery", "run", "--quiet", artillery], 1],
  ["locust", [...locust, "--python", LOCUST_2.python], 99, LOCUST_2.skip],
  ["jmeter", ["jmeter", "-n", "-t", jmeter, "--jmeter", JMETER.home], 99, JMETER.skip],
])
  it(`fails ${name}`, { skip: skip ?? false }, async () => {
    const before = received;
    const flags = ["--threshold", "http_reqs=count<1", "--threshold", "http_req_failed=rate<0.5"];
    flags.push("--prometheus", url, "--query", "growth=-7", "--threshold", "target_growth=avg>0");
    const { code, stdout, stderr } = await loadswarm(...args, ...flags);
    assert.equal(code, exitCode, stdout + stderr);
    assert.ok(received > before);
    assert.match(stdout + stderr, /(✗|threshold) http_reqs +'?count<1/);
    assert.match(stdout + stderr, /(✗|threshold) target_growth +'?avg>0.*-7/);
    assert.doesNotMatch(stdout + stderr, /(✗|threshold) http_req_failed/);
  });

it("aborts a run by its window", async () => {
  const flags = ["--threshold", "http_req_duration=avg<0,abortOnFail", "--abort-window", "2s"];
  const { code, stdout } = await loadswarm("run", url, "--rate", "50", "--duration", "50s", ...flags);
  assert.equal(code, 108, stdout);
  assert.match(stdout, /in the last 2s/);
});
