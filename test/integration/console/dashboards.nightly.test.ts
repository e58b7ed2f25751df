// Agents run a plan with several protocols and a script, and push to a real Prometheus. The dashboards' own queries must
// then return what the servers saw, in full and in lean detail.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { DASHBOARDS } from "../../../dashboards/main.ts";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { HEALTH_METERS } from "../../../node/metrics/catalogue/meters.ts";
import { opened } from "../../dashboards/answers.ts";
import { OF_FEATURES, panelsOf, queriesOf, resolve } from "../../dashboards/queries.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { mosquittoMissing } from "../../support/mosquitto.ts";
import { Prometheus, prometheusMissing } from "../../support/prometheus.ts";
import { LOGIN } from "../../support/servers/broker-process.ts";
import { startEventServer } from "../../support/servers/event-stream.ts";
import { ANSWERS, bodyOf } from "../../support/servers/model-streams.ts";
import { MosquittoServer } from "../../support/servers/mosquitto.ts";
import { startWebSocketServer } from "../../support/servers/websocket.ts";
import { until } from "../../support/until.ts";

const SECONDS = 8;
const missing = prometheusMissing ?? mosquittoMissing;
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;
const dashboards = Object.values(DASHBOARDS).map((build) => build());

const SCRIPT = `
import { check, sleep } from "k6";
import sse from "k6/x/sse";
import { Counter, Gauge, Rate, Trend } from "k6/metrics";
import { Client, Stream } from "k6/net/grpc";

const [orders, depth, hits, profit] = [new Counter("orders"), new Gauge("depth"), new Rate("hits"), new Trend("profit")];
const client = new Client();
client.load([], "echo.proto");
export const options = { vus: 2, duration: "4s" };

export default function () {
  orders.add(3);
  depth.add(-7);
  for (const hit of [true, true, true, false]) hits.add(hit);
  profit.add(250);
  check(null, { never: () => false });
  sse.open(__ENV.MODEL, () => {});
  sleep(0.25);
  if (__ITER === 0) client.connect(__ENV.GRPC, { plaintext: true });
  const stream = new Stream(client, "Echo/Chat");
  stream.on("data", () => {});
  stream.write({ text: "a" });
  stream.write({ text: "b" });
  stream.end();
}
`;
const PROTO = `syntax = "proto3"; message Note { string text = 1; } service Echo { rpc Chat(stream Note) returns (stream Note); }`;

describe("the dashboards on a real Prometheus", { skip }, () => {
  const processes = new AgentProcesses();
  const folder = temporaryFolder();
  const stack = new AsyncDisposableStack();
  const received: string[] = [];
  let streams = 0;
  let prometheus: Prometheus;
  let broker: MosquittoServer;
  let origins: { http: string; grpc: string };
  /** The runs are `full`, `lean` and `script`. Each has its summary, and a plan has its own servers. */
  const runs = {};

  const http = createServer(({ url }, response) => {
    received.push(url!);
    // The target claims half a core.
    const metrics = `process_cpu_seconds_total ${performance.now() / 2000}\nprocess_resident_memory_bytes 5e7\n`;
    if (url!.endsWith("/broken")) response.socket!.end("not HTTP\r\n\r\n");
    else if (url === "/model") response.end(bodyOf(ANSWERS.chat.events));
    else response.writeHead(url!.endsWith("/pay") ? 503 : 200).end(metrics);
  });
  /** A gRPC stream whose requests and responses have the same type is answered by sending its bytes back. */
  const grpc = createHttp2Server().on("stream", (stream) => {
    streams++;
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).on("error", () => {});
    stream.pipe(stream);
  });

  function planOf(name: string, ws: string, events: string) {
    // Unlike arrivals, a fixed number of iterations is not dropped on a busy machine.
    const fixed = (steps: object[]) => {
      const flow = [...steps, { think: "200ms" }];
      return {
        executor: "per-vu-iterations",
        vus: 2,
        iterations: 8,
        startTime: "2s",
        maxDuration: `${SECONDS - 2}s`,
        flow,
      };
    };
    const vus = (count: number, flow: object[]) => ({
      executor: "constant-vus",
      vus: count,
      duration: `${SECONDS}s`,
      flow,
    });
    const mqtt = { username: LOGIN.username, password: LOGIN.password };
    const topics = ["open", "lost"];
    const scenarios = {
      shop: vus(3, [
        { think: "300ms" },
        { get: `/${name}/broken`, name: "broken" },
        { get: `/${name}/pay`, name: "pay", failOn: "status" },
      ]),
      chat: fixed([
        { ws: `${ws}/echo`, send: "hello", expect: { body: "hello" } },
        { ws: `${ws}/echo`, close: true },
      ]),
      events: fixed([{ sse: `${events}/?events=3&first=100&gap=50`, until: { event: "done" } }]),
      // The broker accepts messages on the topic `lost`, and delivers none of them.
      publish: {
        ...fixed(topics.map((topic) => ({ publish: `${topic}/${name}`, size: 64, qos: 1 }))),
        mqtt,
      },
      ...Object.fromEntries(
        topics.map((one) => [one, { ...vus(1, [{ subscribe: `${one}/${name}`, name: one }]), mqtt }]),
      ),
    };
    const warn = (threshold: string) => ({ threshold, level: "warn" });
    const thresholds = {
      http_req_failed: ["rate<0.01", "rate<=1", warn("rate<0.001"), warn("rate<0.002"), warn("rate>0")],
    };
    return {
      name,
      target: [origins.http, ws, events, broker.url],
      observe: { url: "/metrics", prometheus: prometheus.url, queries: { pods: "vector(4)" } },
      scenarios,
      thresholds,
    };
  }

  async function publish(file: string, api: string, ...flags: string[]) {
    const { code, stdout, stderr } = await loadswarm("publish", join(folder, file), "--to", api, "--detach", ...flags);
    assert.equal(code, 0, stderr);
    for (; ; await sleep(500)) {
      const summary = await (await fetch(`${api}/api/v1/runs/${stdout.trim()}`)).json();
      if (summary.state !== "running" && summary.state !== "scheduled") return summary;
    }
  }

  async function runPlan(name: string, api: string): Promise<void> {
    const [ws, events] = [stack.use(await startWebSocketServer()), stack.use(await startEventServer())];
    writeFileSync(join(folder, `${name}.json`), JSON.stringify(planOf(name, ws.url, events.url)));
    runs[name] = { ws, events, summary: await publish(`${name}.json`, api) };
  }

  async function runScript(api: string): Promise<void> {
    writeFileSync(join(folder, "test.js"), SCRIPT);
    writeFileSync(join(folder, "echo.proto"), PROTO);
    runs.script = {
      summary: await publish("test.js", api, "-e", `GRPC=${origins.grpc}`, "-e", `MODEL=${origins.http}/model`),
    };
  }

  before(async () => {
    assert.equal(missing, null);
    [prometheus, broker] = await Promise.all([Prometheus.start(), MosquittoServer.start()]);
    await Promise.all([http, grpc].map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
    origins = { http: `http://127.0.0.1:${http.address().port}`, grpc: `127.0.0.1:${grpc.address().port}` };
    const env = { ...process.env, ...PRIVATE_FOLDERS, LOADSWARM_REMOTE_WRITE_URL: `${prometheus.url}/api/v1/write` };
    const flags = ["--workers", "1", "--allow-scripts", "--remote-write-interval", "1s", "--zone", "z"];
    const [first, lean] = await Promise.all([
      processes.start({ env, name: "first", join: [], flags }),
      processes.start({ env, name: "lean", join: [], flags: [...flags, "--metrics-detail", "lean"] }),
    ]);
    await processes.start({ env, name: "second", join: [first.listen], flags });
    await untilMembers(first.apiUrl, 2, 60_000);
    await Promise.all([runPlan("full", first.apiUrl), runPlan("lean", lean.apiUrl)]);
    await runScript(first.apiUrl);
    const later = `count(timestamp(${HEALTH_METERS.remoteWritePushes.name}) > ${Date.now() / 1000 + 2})`;
    await until("all agents have pushed after the runs", async () => (await prometheus.number(later)) === 3);
  });

  after(async () => {
    await processes.end();
    await Promise.all([prometheus?.stop(), broker?.stop(), stack.disposeAsync()]);
    http.close().closeAllConnections();
    grpc.close();
    rmSync(folder, { recursive: true });
  });

  /** Grafana repeats a panel for each value of a variable. A test chooses the one that it looks at. */
  const chosen = { metric: "orders", protocol: "mqtt" };

  function queryOf(run: string, expr: string, window = "5s"): string {
    return resolve(expr, { ...chosen, run_id: runs[run].summary.run, __rate_interval: window, __range: "5m" });
  }

  function exprOf(title: string, legend: string): string {
    const panel = dashboards.flatMap(panelsOf).find((one) => one.title === title && one.type !== "row");
    return panel.targets.find(({ legendFormat }) => legendFormat.startsWith(legend)).expr;
  }

  const keyOf = (metric: object) => Object.values(metric).join(" ");

  /** Returns a panel's final values by their labels. Subqueries step by 5 s, so it looks that far ahead. */
  async function final(run: string, title: string, legend = "") {
    const results = await prometheus.query(queryOf(run, exprOf(title, legend), "5m"), Date.now() / 1000 + 5);
    return Object.fromEntries(results.map(({ metric, value }) => [keyOf(metric), Number(value![1])]));
  }
  const number = async (run: string, title: string, legend = "") => (await final(run, title, legend))[""];

  /** Returns the values of a graph's lines, a second apart, from the start of the run until now. */
  async function graph(run: string, expr: string, window?: string) {
    const startS = Date.parse(runs[run].summary.startedAt) / 1000;
    const results = await prometheus.range(queryOf(run, expr, window), startS, Date.now() / 1000 + 5, 1);
    return Object.fromEntries(
      results.map(({ metric, values }) => [keyOf(metric), values!.map(([, text]) => Number(text))]),
    );
  }
  const line = async (run: string, title: string, legend = "") => (await graph(run, exprOf(title, legend)))[""];

  /** A rate over a window that holds the whole run, multiplied by that window, is the total plus what Prometheus extrapolates. */
  async function assertTotal(run: string, counter: string, expected: number): Promise<void> {
    assert.ok(expected > 0, counter);
    assert.ok((await choicesOf("protocols", run)).metric.includes(counter), counter);
    const expr = queryOf(run, ofProtocols("per second").replace("${metric}", counter), "5m");
    assertNear(300 * (await prometheus.number(expr, Date.now() / 1000 + 5)), expected, 0.2);
  }

  async function medianOf(run: string, trend: string): Promise<number> {
    assert.ok((await choicesOf("protocols", run)).metric.includes(trend), trend);
    return prometheus.number(queryOf(run, ofProtocols("p50").replaceAll("${metric}", trend), "5m"));
  }

  const ofProtocols = (legend) =>
    panelsOf(DASHBOARDS.protocols())
      .find(({ repeat }) => repeat === "metric")
      .targets.find(({ legendFormat }) => legendFormat === legend).expr;
  const choicesOf = async (name, run) => (await opened(name, prometheus, runs[run].summary)).queries.choices;

  function assertNear(value: number, expected: number, tolerance = 0.05): void {
    assert.ok(Math.abs(value / expected - 1) <= tolerance, `${value} instead of ${expected}`);
  }

  for (const run of ["full", "lean"]) {
    const isLean = run === "lean";
    const count = (step: string) => received.filter((url) => url === `/${run}/${step}`).length;
    const published = (topic: string) => broker.received.filter((one) => one.topic === `${topic}/${run}`).length;

    it(`${run}: failures are shown by step, with failed iterations, thresholds and warnings`, async () => {
      const lines = await graph(run, exprOf("Failed requests by step", ""), "20s");
      assert.deepEqual(Object.keys(lines).sort(), ["broken", "pay"]);
      const [pay, broken] = isLean ? ["", ""] : ["pay ", "broken "];
      const byStatus = { [`${pay}503 5xx`]: count("pay"), [`${broken}none`]: count("broken") };
      assert.deepEqual(await final(run, "Failures by step and status"), byStatus);
      assert.deepEqual(await final(run, "Errors by step and kind"), {
        [isLean ? "protocol" : "protocol broken"]: count("broken"),
      });
      assert.equal(await number(run, "Failed iterations"), count("pay"));
      const thresholds = await (await opened("run-overview", prometheus, runs[run].summary)).rows("Thresholds");
      assert.deepEqual(thresholds.map(({ result }) => result).sort(), [
        "crossed",
        "held",
        "held",
        "warning",
        "warning",
      ]);
    });

    it(`${run}: VUs and the target's resources are shown`, async () => {
      assert.equal(Math.max(...(await line(run, "Load: iterations per second", "planned VUs"))), 5);
      assert.ok(Math.max(...(await line(run, "VUs", "active"))) >= 5);
      const cpu = (await line(run, "Target CPU")).sort((a, b) => a - b);
      assertNear(cpu[cpu.length >> 1], 0.5, 0.3);
      assert.deepEqual(new Set(await line(run, "Target memory")), new Set([5e7]));
      assert.deepEqual(new Set((await graph(run, exprOf("Queries", ""))).pods), new Set([4]));
    });

    it(`${run}: messages, their latency and their loss are those that the broker saw`, async () => {
      const { delivery, metrics } = runs[run].summary;
      assert.equal((await final(run, "Operations", "count")).PUBLISH, published("open") + published("lost"));
      for (const result of ["received", "missing", "duplicated", "unobserved"]) {
        const expected = { open: delivery.open[result], lost: delivery.lost[result] };
        assert.deepEqual(await final(run, "Delivery by subscription (since start)", result), expected, result);
      }
      // On a busy machine a subscriber may join late, and the ledger then calls the lost messages unobserved.
      const absent = (result: string) => number(run, "Missing and duplicated messages (since start)", result);
      assert.equal(
        (await absent("missing")) + (await absent("unobserved")) + delivery.open.received,
        published("open") + published("lost"),
      );
      await assertTotal(run, "messages_received", delivery.open.received);
      const { min, max } = metrics.message_e2e_latency;
      const median = await medianOf(run, "message_e2e_latency");
      assert.ok(median >= 0.9 * min && median <= 1.1 * max, `${median} ms`);
    });

    it(`${run}: WebSocket messages and server-sent events are those of the servers`, async () => {
      const { ws, events, summary } = runs[run];
      await assertTotal(run, "ws_msgs_sent", ws.messages().length);
      await assertTotal(run, "ws_sessions", ws.sessions.length);
      await assertTotal(run, "sse_events", events.counts.events);
      const firstMs = await medianOf(run, "sse_time_to_first_event");
      assert.ok(firstMs >= 90 && firstMs <= 1.1 * summary.metrics.sse_time_to_first_event.max, `${firstMs} ms`);
    });
  }

  it("in lean detail, no series that every agent pushes names a step, a check or a tag", async () => {
    const series = await prometheus.query(`{instance="lean",run_id!="",__name__!~"loadswarm_(swarm|delivery)_.*"}`);
    const labels = new Set(series.flatMap(({ metric }) => Object.keys(metric)));
    assert.deepEqual(
      [...labels].filter((name) => /^(request$|check$|tag_)/.test(name)),
      [],
    );
    assert.ok(labels.has("protocol") && series.length < 150, `${series.length} series`);
  });

  it("the variables offer a script's custom metrics, and the panels show their values", async () => {
    const { metric: names } = await choicesOf("run-overview", "script");
    assert.deepEqual(
      names.filter((one) => !/^(grpc|sse|llm)_/.test(one)),
      ["depth", "hits", "orders", "profit"],
    );
    const figures = {};
    for (const name of names) {
      chosen.metric = name;
      figures[name] = await final("script", "${metric:raw}");
    }
    assert.deepEqual(
      [figures.orders, figures.depth, figures.hits],
      [{ count: 3 * streams }, { latest: -7 }, { "% true": 75 }],
    );
    assertNear(figures.profit.p95, 250);
    assert.equal(await number("script", "Failed checks"), streams);
  });

  it("gRPC streams and their messages are those that the server saw", async () => {
    await assertTotal("script", "grpc_streams", streams);
    await assertTotal("script", "grpc_streams_msgs_received", 2 * streams);
  });

  it("a run has rows only for its own protocols, and a gRPC call has its name", async () => {
    assert.deepEqual((await choicesOf("protocols", "script")).protocol, ["grpc"]);
    const [{ metric }] = await prometheus.query(`loadswarm_operations_total{protocol="grpc"}`);
    assert.match(metric.method, /Echo\/Chat$/);
  });

  it("tokens are those that the server has sent", async () => {
    await assertTotal("script", "llm_output_tokens", 3 * received.filter((url) => url === "/model").length);
  });

  it("every query that needs more than a plain HTTP plan has a value in one of the runs", async () => {
    for (const { panel, expr } of dashboards.flatMap(queriesOf).filter((one) => OF_FEATURES.test(one.expr))) {
      if (expr.includes(`outcome="fail"`) && !expr.includes(" or 0 ")) continue;
      // test/dashboards/vitals.system.test.ts has a browser.
      if (expr.includes("web_vital")) continue;
      const forms = ["orders", "depth", "hits", "profit"].map((name) => expr.replaceAll("${metric}", name));
      const lines = await Promise.all([graph("full", expr), ...forms.map((form) => graph("script", form))]);
      assert.ok(lines.flatMap(Object.values).flat().some(Number.isFinite), `${panel}: nothing for ${expr}`);
    }
  });

  it("every agent has a quorum", async () => {
    // An agent that has just stalled is briefly without one.
    await until("all have it", async () => (await number("full", "Quorum by zone", "with quorum")) === 3);
  });
});
