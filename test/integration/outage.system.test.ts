// Tests that every tool and protocol names an outage of a real server, with the start and the length that the
// server saw. The nightly suite has all columns.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx, timer } from "../support/jmx.ts";
import { itNightly } from "../support/nightly.ts";
import { LOCUST_2 } from "../support/python.ts";

const SECONDS = 14;
/** The server stops answering this long after its first request, and for this long. The progress has a line every 5 s. */
const [AFTER_MS, LENGTH_MS] = [2000, 10_000];
/** A VU may be thinking when the outage begins, and the machine may stall. */
const SLACK_S = 2;

/** Starts a server that keeps back the answers for the paths that `hangs` chooses. */
async function serve(protocol, hangs) {
  let firstMs;
  const held = async (path) => {
    const ageMs = performance.now() - (firstMs ??= performance.now());
    if (hangs(path) && ageMs > AFTER_MS && ageMs < AFTER_MS + LENGTH_MS) await sleep(AFTER_MS + LENGTH_MS - ageMs);
  };
  const onRequest = async ({ url }, response) => {
    await held(url);
    if (!url.startsWith("/events")) return response.end("ok");
    response.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
    return url === "/events/quiet" || response.end("data: ok\n\n");
  };
  const onSocket = (socket) =>
    socket.on("error", () => {}).on("data", (bytes) => held("").then(() => socket.write(bytes)));
  const server = protocol === "tcp" ? createTcpServer(onSocket) : createServer(onRequest);
  await once(server.unref().listen(0, "127.0.0.1"), "listening");
  return { server, url: `${protocol}://127.0.0.1:${server.address().port}` };
}

async function run({ file, text, flags = [], protocol = "http", hangs = () => true }) {
  const { server, url } = await serve(protocol, hangs);
  const folder = temporaryFolder();
  const [test, json, page] = [file, "summary.json", "report.html"].map((name) => join(folder, name));
  writeFileSync(test, text(url));
  const { code, stdout, stderr } = await loadswarm("run", test, "--json", json, "--html", page, ...flags);
  server.close().closeAllConnections?.();
  const output = stdout + stderr;
  assert.equal(code, 0, output);
  return { output, summary: JSON.parse(readFileSync(json, "utf8")), page: readFileSync(page, "utf8") };
}

async function check(test, name = "") {
  const { output, summary, page } = await run(test);
  assert.equal(summary.outages?.length, 1, output);
  const [{ atSeconds, seconds, total = false }] = summary.outages;
  assert.ok(Math.abs(seconds - LENGTH_MS / 1000) < SLACK_S, `${seconds} s`);
  const firstS = summary.series.find(({ requests }) => requests > 0).t;
  assert.ok(Math.abs(atSeconds - firstS - AFTER_MS / 1000) < SLACK_S + 1, `from ${atSeconds} s`);
  assert.equal(total, name === "");
  const times = `${name} for \\d+s`;
  assert.match(
    output,
    new RegExp(`^running [^;]*  the target (has not answered|did not answer)${times}, starting at \\d+s`, "m"),
  );
  assert.match(output, new RegExp(`^PASSED: the default thresholds held; the target did not answer${times}`, "m"));
  assert.match(output, new RegExp(`What happened\\s+target +no answer${name && ` on${name}`} from \\d+s to \\d+s`));
  assert.match(page, /<rect class="band purple"/);
}

const VUS = { executor: "constant-vus", vus: 2, duration: `${SECONDS}s`, gracefulStop: "1s" };
const plan = (flows, more = {}) => ({
  file: "plan.json",
  text: (target) => {
    const scenarios = flows.map((flow, i) => [`s${i}`, { ...VUS, flow: [flow, { think: "100ms" }] }]);
    return JSON.stringify({ name: "p", target, scenarios: Object.fromEntries(scenarios) });
  },
  ...more,
});
const script = (body) => ({
  file: "script.js",
  text: (url) => `import http from "k6/http"; import { sleep } from "k6"; import { measure } from "loadswarm/script";
    import net from "node:http";
    export const options = ${JSON.stringify({ scenarios: { s: VUS } })};
    export default async () => { const url = "${url}/"; ${body}; sleep(0.1); };`,
});

describe("an outage", { concurrency: 3 }, () => {
  it("of the whole target is named by two agents", () => check(plan([{ get: "/" }], { flags: ["--agents", "2"] })));

  it("of one endpoint is named, and a stream without events is none", () => {
    const quiet = { sse: "/events/quiet", until: { duration: "7s" } };
    return check(plan([{ get: "/a" }, { get: "/b" }, quiet], { hangs: (path) => path === "/b" }), " (GET )?/b");
  });

  it("is named for a k6 script", () => check(script("http.get(url)")));

  it("is named for measured calls", () =>
    check(script(`await measure("q", () => new Promise((done) => net.get(url, (r) => r.resume().on("end", done))))`)));

  itNightly("is named for event streams", () => check(plan([{ sse: "/events" }])));

  itNightly("is named for TCP", () => check(plan([{ send: "a\n", expect: { body: "a" } }], { protocol: "tcp" })));

  itNightly("is named for Artillery", () =>
    check({
      file: "test.yml",
      text: (target) =>
        JSON.stringify({
          config: { target, phases: [{ duration: SECONDS, arrivalRate: 5 }] },
          scenarios: [{ flow: [{ get: { url: "/" } }] }],
        }),
      flags: ["--late-limit", "20s"],
    }),
  );

  it("is named for Locust", { skip: LOCUST_2.skip }, () =>
    check({
      file: "locustfile.py",
      text: (url) => `from locust import HttpUser, constant, task
class Visitor(HttpUser):
    host = "${url}"
    wait_time = constant(0.1)
    @task
    def visit(self):
        self.client.get("/")
`,
      flags: ["--vus", "2", "--duration", `${SECONDS}s`, "--python", LOCUST_2.python],
    }),
  );

  it("is named for JMeter", { skip: JMETER.skip }, () =>
    check({
      file: "plan.jmx",
      text: (url) => jmx(group({ threads: 2, seconds: SECONDS }, http(url, "/", { timeoutMs: 30_000 }), timer(100))),
      flags: ["--jmeter", JMETER.home],
    }),
  );
});
