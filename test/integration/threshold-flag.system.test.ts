// Tests that a crossed --threshold fails every kind of test, and is named in the output of every command.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, it } from "node:test";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { LOCUST_2 } from "../support/python.ts";

let received = 0;
const target = createServer((_, response) => response.end(String(++received))).listen(0, "127.0.0.1");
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
  `import http from "k6/http";
export default () => void http.get("${url}");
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

for (const [name, args, exitCode, skip] of [
  ["a URL", ["run", url, "--requests", "3"], 99],
  ["k6 run with handleSummary", ["k6", "run", "--quiet", script], 99],
  ["artillery run", ["artillery", "run", "--quiet", artillery], 1],
  ["locust", [...locust, "--python", LOCUST_2.python], 99, LOCUST_2.skip],
])
  it(`fails ${name}`, { skip: skip ?? false }, async () => {
    const before = received;
    const flags = ["--threshold", "http_reqs=count<1", "--threshold", "http_req_failed=rate<0.5"];
    const { code, stdout, stderr } = await loadswarm(...args, ...flags);
    assert.equal(code, exitCode, stdout + stderr);
    assert.ok(received > before);
    assert.match(stdout + stderr, /threshold http_reqs count<1 crossed/);
    assert.doesNotMatch(stdout + stderr, /rate<0.5 crossed/);
  });

it("aborts a run by its window", async () => {
  const flags = ["--threshold", "http_reqs=count<5,abortOnFail", "--abort-window", "2s"];
  const { code, stdout } = await loadswarm("run", url, "--rate", "10", "--duration", "50s", ...flags);
  assert.equal(code, 108, stdout);
  assert.match(stdout, /in the last 2s/);
});
