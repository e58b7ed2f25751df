// Tests that a duration is the target's. When the target gets a request, it stops the generator's processes, responds,
// and lets them continue much later. A duration that ends at the read would be at least PAUSE_MS long.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createSecureServer } from "node:http2";
import { createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { WebSocketServer } from "ws";
import { mayHaveTimestamps } from "../../node/timing/kernel-timestamps.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx, timer } from "../support/jmx.ts";
import { itNightly } from "../support/nightly.ts";
import { isFamilyAsleep, signalFamily } from "../support/process-family.ts";
import { MAIN } from "../support/program.ts";
import { LOCUST_2 } from "../support/python.ts";

const HOLD_MS = 30;
const PAUSE_MS = 400;
/** This timeout ends within a longer pause, and no stall of the target uses it up. */
const LONG_TIMEOUT_MS = 3000;

/**
 * `took` has the target's own time for each name. A request without `held` in its path is answered at once. `atMost` has
 * the time since that earlier answer, which includes any time for which the target was kept from reading or writing.
 */
async function startTarget(t) {
  const target = { took: {}, atMost: {}, signal: (_name) => {}, isAsleep: () => true };
  let openedMs = 0;
  const hold = async (name, respond) => {
    if (!name.includes("held")) {
      openedMs = performance.now();
      return respond();
    }
    const beganMs = performance.now();
    // A thread that is paused before it has begun to wait may read the response without its timestamp, as the manual says.
    do await sleep(5);
    while (!target.isAsleep());
    target.signal("SIGSTOP");
    await sleep(name.includes("late") ? 300 : HOLD_MS);
    target.took[name] = performance.now() - beganMs;
    respond();
    // HTTP/2 writes its trailers some turns of the event loop later.
    for (let turn = 0; turn < 3; turn++) await sleep(1);
    target.atMost[name] = performance.now() - openedMs;
    await sleep(name.includes("in-time") ? LONG_TIMEOUT_MS : PAUSE_MS);
    target.signal("SIGCONT");
  };
  const serve = (request, response) => {
    const name = request.headers["x-name"] ?? request.url.slice(1);
    request.resume();
    if (request.headers["content-type"]?.startsWith("application/grpc"))
      return hold(name, () => {
        response.writeHead(200, { "content-type": "application/grpc" }).addTrailers({ "grpc-status": "0" });
        response.end(Buffer.alloc(5));
      });
    response.setHeader("content-type", "text/event-stream");
    return hold(name, () => response.end("data: x\n\n"));
  };
  const servers = {
    http: createServer(serve),
    https: createSecureServer({ key: KEY, cert: CERTIFICATE, allowHTTP1: true }, serve),
    tcp: createTcpServer((socket) =>
      socket.on("error", () => {}).on("data", (line) => hold(String(line).trim(), () => socket.write("ok\n"))),
    ),
  };
  new WebSocketServer({ server: servers.http }).on("connection", (socket) =>
    socket.on("message", (name) => hold(String(name), () => socket.send("ok"))),
  );
  for (const [scheme, server] of Object.entries(servers)) {
    await once(server.listen(0, "127.0.0.1"), "listening");
    target[scheme] = `${scheme}://127.0.0.1:${server.address().port}`;
    t.after(() => server.close());
  }
  return target;
}

async function run(target, files, { env = {}, flags = [] } = {}) {
  const cwd = temporaryFolder();
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(cwd, name), typeof content === "string" ? content : JSON.stringify(content));
  const args = [MAIN, "run", Object.keys(files)[0], "--workers", "1", "--json", "-", ...flags];
  const child = spawn(process.execPath, args, {
    cwd,
    env: { ...process.env, ...PRIVATE_FOLDERS, ...env },
  });
  target.signal = (name) => child.exitCode === null && signalFamily(child.pid, name);
  target.isAsleep = () => isFamilyAsleep(child.pid);
  const [json, log, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  assert.ok(json !== "", log);
  return { summary: JSON.parse(json), log, code };
}

function assertTrue(name, reportedMs, { took, atMost }) {
  const isTrue = reportedMs >= took[name] - 1 && reportedMs < atMost[name] + PAUSE_MS / 2;
  assert.ok(isTrue, `${name}: ${reportedMs} ms for the target's ${took[name]} ms`);
}

describe("a paused generator", { skip: !mayHaveTimestamps() && "it needs Linux", concurrency: 2 }, () => {
  it("times each protocol of a plan by its arrival, and finds only true timeouts", async (t) => {
    const target = await startTarget(t);
    const ws = target.http.replace("http", "ws");
    const get = (url) => (name) => ({ get: `${url}/${name}` });
    const cases = {
      h1: [get(target.http)],
      undici: [get(target.http), { client: "undici" }],
      tls: [get(target.https), { version: 1.1 }],
      h2: [get(target.https), { version: 2 }],
      grpc: [(name) => ({ grpc: `${target.https}/t.S/M`, metadata: { "x-name": name } }), { version: 2 }],
      ws: [(name) => ({ ws: `${ws}/`, send: name, wait: { body: "ok" } })],
      sse: [(name) => ({ sse: `${target.http}/${name}`, until: { event: "message" } })],
      tcp: [(name) => ({ send: `${name}\n`, to: target.tcp, expect: { body: "ok" } })],
      "in-time": [
        (name) => ({ ...get(target.http)(name), ...(name !== "open" && { timeout: `${LONG_TIMEOUT_MS}ms` }) }),
      ],
      late: [(name) => ({ ...get(target.http)(name), ...(name !== "open" && { timeout: "200ms" }) })],
    };
    // The scenarios of one plan would overlap, and those that differ in no setting can share a plan.
    const plans = Map.groupBy(Object.entries(cases), ([, [, settings = {}]]) => JSON.stringify(settings));
    for (const [settings, all] of plans) {
      const flow = all.flatMap(([kind, [step]]) => [step("open"), { ...step(`held-${kind}`), name: `held-${kind}` }]);
      const scenario = { executor: "per-vu-iterations", vus: 1, iterations: 1, http: JSON.parse(settings), flow };
      const plan = {
        name: "paused",
        target: [target.http, target.https, target.tcp, ws],
        ...(all.some(([kind]) => kind === "grpc") && { protos: "t.proto" }),
        scenarios: { s: scenario },
        thresholds: { read_delay: [`max>${PAUSE_MS / 2}`] },
      };
      const proto = 'syntax = "proto3"; package t; message E {} service S { rpc M(E) returns (E); }';
      const { summary, log, code } = await run(
        target,
        { "plan.json": plan, "t.proto": proto },
        { flags: ["--insecure", "--threshold", "http_req_failed=rate<0.5"] },
      );
      assert.deepEqual([code, summary.generator.timing], [0, "kernel"], log);
      for (const [kind] of all) {
        const { failed, duration } = summary.steps[`held-${kind}`];
        assert.equal(failed, kind === "late" ? 1 : 0, `${kind}: ${log}`);
        if (kind === "late") assert.equal(Math.round(duration.max), 200);
        else assertTrue(`held-${kind}`, duration.max, target);
      }
    }
  });

  const script = ({ http: url }) => `import http from "k6/http"; import { Trend } from "k6/metrics";
    const [seen, own] = [new Trend("seen"), new Trend("read_delay")];
    export default () => {
      http.get("${url}/open");
      seen.add(http.get("${url}/held", { tags: { name: "held" } }).timings.duration);
      own.add(7);
    };`;

  it("gives a script the same time, and leaves it a metric that it has called read_delay", async (t) => {
    const target = await startTarget(t);
    const { summary } = await run(target, { "s.js": script(target) });
    assertTrue("held", summary.steps.held.duration.max, target);
    assertTrue("held", summary.metrics.seen.max, target);
    assert.deepEqual([summary.metrics.read_delay.count, summary.metrics.read_delay.max], [1, 7]);
  });

  it("times an Artillery file by its arrival", async (t) => {
    const target = await startTarget(t);
    const flow = [{ get: { url: "/open" } }, { get: { url: "/held" } }];
    const file = { config: { target: target.http, phases: [{ duration: 1, arrivalCount: 1 }] }, scenarios: [{ flow }] };
    const { summary } = await run(target, { "test.json": file });
    assertTrue("held", summary.metrics.http_req_duration.max, target);
  });

  it("with --timing read times the read, says so, and estimates the error", async (t) => {
    const target = await startTarget(t);
    const { summary } = await run(target, { "s.js": script(target) }, { flags: ["--timing", "read"] });
    const { timing, addedDelay } = summary.generator;
    assert.deepEqual([timing, summary.steps.held.duration.max >= PAUSE_MS], ["read", true]);
    assert.ok(addedDelay.max >= PAUSE_MS - 50, JSON.stringify(addedDelay));
  });
});

describe("a process that times its own requests and runs a fifth of the time", { concurrency: 2 }, () => {
  async function starved(t, filesOf, options) {
    const target = { requests: 0, signal: (_name) => {} };
    const starve = async () => {
      while (server.listening) {
        await sleep(40);
        target.signal("SIGSTOP");
        await sleep(160);
        target.signal("SIGCONT");
      }
    };
    const server = createServer((_, response) => {
      // A process that is still loading its code would spend its short turns on that, and not on requests.
      if (++target.requests === 150) void starve();
      setTimeout(() => response.end(), 20);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const { summary, log, code } = await run(target, filesOf(`http://127.0.0.1:${server.address().port}`), options);
    const { timing, readDelay, pauses } = summary.generator;
    assert.deepEqual([code, timing], [111, "read"], log);
    assert.ok(readDelay.max > 100 && pauses.fraction > 0.5, JSON.stringify(summary.generator));
    assert.match(summary.outcome.reasons.join(), /the generator was kept from running/);
  }

  itNightly("is reported for JMeter, and gives 111", JMETER, (t) =>
    starved(t, (url) => ({ "plan.jmx": jmx(group({ threads: 10, seconds: 20 }, http(url, "/"), timer(10))) }), {
      env: { JMETER_HOME: JMETER.home },
    }),
  );

  it("is reported for Locust, and gives 111", LOCUST_2, (t) => {
    const file = (url) => `from locust import FastHttpUser, task
class Visitor(FastHttpUser):
    host = "${url}"
    @task
    def get(self):
        self.client.get("/")
`;
    const flags = ["--python", LOCUST_2.python, "--vus", "10", "--duration", "14s"];
    return starved(t, (url) => ({ "locustfile.py": file(url) }), { flags });
  });
});
