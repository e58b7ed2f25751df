// Three agents push to a real Prometheus that is down for some seconds of the run. Its data must match the summary in
// the end, and every dashboard query must return values.

import assert from "node:assert/strict";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { DASHBOARDS } from "../../dashboards/main.ts";
import { type AgentProcess, untilMembers } from "../../node/cli/local/spawn-agents.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { HEALTH_METERS, METERS, RUN_METERS, SWARM_METERS } from "../../node/metrics/catalogue/meters.ts";
import { assertAnswered, assertReported } from "../dashboards/answers.ts";
import { queriesOf, resolve } from "../dashboards/queries.ts";
import { AgentProcesses } from "../support/agents.ts";
import { pushedInto } from "../support/gaps.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";
import { until } from "../support/until.ts";

const AGENTS = 3;
const RATE = 240;
const SECONDS = 12;
/** Prometheus is down between these two seconds of the run. */
const DOWN_AT = 4;
const UP_AT = 7;
const SCENARIO = "browse";
const STEPS = ["search", "missing"];
/** A second scenario at this rate has broken connections and too few VUs, so that errors and drops are exported too. */
const CROWDED_RATE = 15;
/** Two in a hundred requests take this long, so the 99th percentile lies among them. */
const BROKEN_AFTER_MS = 300;
/** The agents push at this interval. */
const INTERVAL_S = 1;

const skip = process.env["CI"] === undefined && prometheusMissing !== null ? prometheusMissing : false;

describe("three agents and Prometheus", { skip }, () => {
  const processes = new AgentProcesses();
  let agents: AgentProcess[] = [];
  let prometheus: Prometheus;
  let target: Server;
  let startS = 0;
  let summary: Summary;
  /** Queries for final values use this time after the run, in seconds since the epoch. */
  let endS = 0;
  /** For each iteration, the second of the run at which it was due, and the time at which it reached the target. */
  const arrivals: { dueS: number; atS: number }[] = [];

  const run = () => `run_id="${summary.run}"`;
  const total = (name: string, more = "") => prometheus.number(`sum(max_over_time(${name}{${run()}${more}}[5m]))`);

  async function get<T>(path: string): Promise<T> {
    const response = await fetch(`${agents[0]!.apiUrl}${path}`);
    assert.equal(response.status, 200, path);
    return (await response.json()) as T;
  }

  async function runTest(): Promise<void> {
    const flow = STEPS.map((name) => ({ get: `/${name}?{{ iterationInTest }}`, name, expect: { status: 200 } }));
    const common = { executor: "constant-arrival-rate", duration: `${SECONDS}s` };
    const scenarios = {
      [SCENARIO]: { ...common, rate: RATE, lateLimit: "10s", flow },
      crowded: { ...common, rate: CROWDED_RATE, maxVUs: AGENTS, flow: [{ get: "/broken", name: "broken" }] },
    };
    const { port } = target.address() as AddressInfo;
    const thresholds = { http_req_duration: ["p(95)<10000"] };
    const plan = { name: "prometheus", target: `http://127.0.0.1:${port}`, scenarios, thresholds };
    const published = await fetch(`${agents[0]!.apiUrl}/api/v1/runs`, { method: "POST", body: JSON.stringify(plan) });
    assert.equal(published.status, 201);
    const { run: id, startsAt } = (await published.json()) as { run: string; startsAt: string };
    startS = Date.parse(startsAt) / 1000;
    const untilSecond = (second: number) => sleep(Math.max(0, (startS + second) * 1000 - Date.now()));
    await untilSecond(DOWN_AT);
    await prometheus.kill();
    await untilSecond(UP_AT);
    await prometheus.restart();
    await untilSecond(SECONDS);
    for (;;) {
      summary = await get<Summary>(`/api/v1/runs/${id}`);
      if (summary.state !== "running") break;
      await sleep(200);
    }
    // A push can have all requests and still lack the end of the last iteration, so each agent must push once more.
    const later = `count(timestamp(${HEALTH_METERS.remoteWritePushes.name}) > ${Date.now() / 1000 + INTERVAL_S})`;
    await until("all agents have pushed after the run", async () => (await prometheus.number(later)) === AGENTS);
    endS = Date.now() / 1000;
  }

  before(async () => {
    assert.equal(prometheusMissing, null, "CI must have prometheus");
    prometheus = await Prometheus.start();
    // The target responds after 20 to 120 ms, evenly spread, so that no quantile depends on a single request.
    let k = 0;
    target = createServer((request, response) => {
      const waitMs = 20 + 100 * ((k++ * 0.6180339887498949) % 1);
      const [path, number] = request.url!.split("?");
      if (path === "/search") arrivals.push({ dueS: Number(number) / RATE, atS: Date.now() / 1000 });
      if (path === "/broken") setTimeout(() => response.destroy(), BROKEN_AFTER_MS);
      else setTimeout(() => response.writeHead(path === "/search" ? 200 : 404).end("ok"), waitMs);
    });
    await new Promise<void>((resolve) => target.listen(0, "127.0.0.1", resolve));
    const env = { ...process.env, LOADSWARM_REMOTE_WRITE_URL: `${prometheus.url}/api/v1/write` };
    const flags = ["--workers", "1", "--node", "n-1", "--remote-write-interval", `${INTERVAL_S}s`];
    const first = await processes.start({ env, name: "agent-1", join: [], flags: [...flags, "--zone", "z-1"] });
    const rest = [2, 3].map((i) =>
      processes.start({ env, name: `agent-${i}`, join: [first.listen], flags: [...flags, "--zone", "z-2"] }),
    );
    agents = [first, ...(await Promise.all(rest))];
    await untilMembers(agents[0]!.apiUrl, AGENTS, 60_000);
    await runTest();
  });

  after(async () => {
    await processes.end();
    target?.closeAllConnections();
    await new Promise((resolve) => target?.close(resolve));
    await prometheus?.stop();
  });

  it("the totals equal the summary's", async () => {
    const { iterations, requests, status } = summary;
    assert.ok(requests.total > RATE * SECONDS);
    assert.equal(await total(RUN_METERS.requests.name), requests.total);
    assert.equal(await total(RUN_METERS.requests.name, `,outcome="fail"`), requests.failed);
    assert.equal(await total(RUN_METERS.requests.name, `,status_class="2xx"`), status["200"]);
    assert.equal(await total(RUN_METERS.requests.name, `,status_class="4xx",request="missing"`), status["404"]);
    assert.equal(await total(RUN_METERS.iterations.name), iterations.started);
    assert.equal(await total(RUN_METERS.iterationsCompleted.name), iterations.completed);
    assert.equal(await total(RUN_METERS.sentBytes.name), requests.bytesSent);
    assert.equal(await total(RUN_METERS.receivedBytes.name), requests.bytesReceived);
    assert.equal(
      await total(RUN_METERS.errors.name),
      summary.errors.reduce((sum, { count }) => sum + count, 0),
    );
    assert.equal(await total(RUN_METERS.iterationsDropped.name, `,reason="max_vus"`), iterations.dropped["max_vus"]);
    const { count } = summary.metrics["http_req_duration"]!;
    assert.equal(
      await prometheus.number(`histogram_count(sum(${RUN_METERS.requestDuration.name}{${run()}}))`, endS),
      count,
    );
  });

  it("the rate is the plan's within 2 %, including the time when Prometheus was down", async (t) => {
    const { iterations, iterationsDropped } = RUN_METERS;
    const window = `{${run()},scenario="${SCENARIO}"}[8s]`;
    /** Returns the longest delay of an iteration that was due at this time, and that the target got later. */
    const stallAt = (timeS: number) =>
      Math.max(0, ...arrivals.filter(({ atS }) => atS > timeS).map(({ dueS }) => timeS - startS - dueS));
    let rate = (await prometheus.number(`sum(rate(${iterationsDropped.name}${window}))`, startS + SECONDS - 2)) || 0;
    let stalled = 0;
    // rate() would leave out 0.6 s of an agent's load if its push at an edge of the window came 0.1 s late, because it
    // takes a gap of 1.1 intervals for the end of the series.
    for (const { values } of await prometheus.query(iterations.name + window, startS + SECONDS - 2)) {
      const [firstS, firstCount] = values[0];
      const [lastS, lastCount] = values.at(-1);
      rate += (lastCount - firstCount) / (lastS - firstS);
      stalled += Math.max(stallAt(firstS), stallAt(lastS)) / (lastS - firstS) / AGENTS;
    }
    t.diagnostic(`${rate} per second, and stalls explain an error of ${100 * stalled} %`);
    assert.ok(Math.abs(rate / RATE - 1) <= 0.02 + stalled, `${rate} per second`);
    const wanted = await prometheus.number(`sum(${RUN_METERS.targetRate.name}{${run()}})`, startS + SECONDS - 2);
    assert.ok(Math.abs(wanted / (RATE + CROWDED_RATE) - 1) <= 0.001, `${wanted} per second wanted`);
  });

  it("the requests in flight match rate times duration during the run, and are zero after it", async () => {
    const inFlight = (at: number) => prometheus.number(`sum(${SWARM_METERS.requestsInFlight.name})`, at);
    const during = await prometheus.range(
      `sum(${SWARM_METERS.requestsInFlight.name})`,
      startS + UP_AT + 1,
      startS + SECONDS - 1,
      1,
    );
    // Little's law gives 240 × 2 requests × 70 ms = 34 in flight. The bounds are wide because samples vary around that
    // mean.
    const mean = during[0]!.values!.reduce((sum, [, text]) => sum + Number(text), 0) / during[0]!.values!.length;
    // Requests also pile up for as long as the target is kept from reading them.
    const later = arrivals.filter(({ atS }) => atS > startS + UP_AT);
    const stallS = Math.max(...later.map(({ atS, dueS }) => atS - startS - dueS));
    assert.ok(mean > 10 && mean < 100 + RATE * stallS, `${mean} requests`);
    assert.equal(await inFlight(endS), 0);
  });

  it("quantiles are the summary's within 2 %", async () => {
    const trend = summary.metrics["http_req_duration"]!;
    for (const [q, expected] of [
      [0.5, trend.med],
      [0.9, trend["p(90)"]],
      [0.95, trend["p(95)"]],
      [0.99, trend["p(99)"]],
    ] as const) {
      const rates = `sum(rate(${RUN_METERS.requestDuration.name}{${run()}}[1m]))`;
      const msAt = async (at) => 1000 * (await prometheus.number(`histogram_quantile(${at}, ${rates})`, endS));
      // rate() weighs the agents a little differently, and after a stall the slowest durations lie far apart.
      const [low, high] = await Promise.all([q - 0.001, q + 0.001].map(msAt));
      assert.ok(
        expected >= 0.98 * low && expected <= 1.02 * high,
        `q ${q}: ${low} to ${high} ms instead of ${expected} ms`,
      );
    }
  });

  it("the durations by request have each request's count and quantiles, and no series without a name", async () => {
    const sums = `sum by(request) (${RUN_METERS.requestDuration.name}{${run()}})`;
    const counts = await prometheus.query(`histogram_count(${sums})`, endS);
    assert.deepEqual(counts.map(({ metric }) => metric["request"]).sort(), STEPS.toSorted());
    for (const { metric, value } of counts)
      assert.equal(Number(value[1]), summary.steps[metric["request"]].duration.count);
    for (const { metric, value } of await prometheus.query(`histogram_quantile(0.5, ${sums})`, endS))
      assert.ok(
        Math.abs((1000 * value[1]) / summary.steps[metric["request"]].duration.med - 1) <= 0.02,
        metric["request"],
      );
  });

  it("no counter has a gap from the outage, and no sample was dropped", async () => {
    const { pushes, missing, counters, gaps } = await pushedInto(prometheus, SECONDS, startS + SECONDS);
    assert.equal(pushes.size, AGENTS);
    for (const [agent, times] of pushes) {
      const missed = times.filter((at) => at > startS + DOWN_AT && at < startS + UP_AT);
      // An agent that stalls pushes less often. The numbers of its pushes show whether one is missing.
      assert.ok(missed.length > 0, `${agent}: no push of the outage arrived`);
    }
    assert.ok(counters >= AGENTS * 20, `${counters} counters`);
    assert.deepEqual([missing, gaps], [[], []]);
    const lost = `sum(loadswarm_remote_write_samples_total{result=~"rejected|expired"})`;
    assert.equal(await prometheus.number(lost), 0);
  });

  it("only metrics of the catalogue are stored, with the agents' labels", async () => {
    const names = await prometheus.query(
      `count by(__name__)(last_over_time({job="loadswarm"}[1m]) or ({job="loadswarm"}))`,
      endS,
    );
    const known = new Set(METERS.map(({ name }) => name));
    const found = new Set(names.map(({ metric }) => metric["__name__"]!));
    assert.deepEqual(
      [...found].filter((name) => !known.has(name)),
      [],
    );
    assert.ok(found.has(SWARM_METERS.share.name) && found.has(RUN_METERS.requestDuration.name));
    const instances = await prometheus.query(`${SWARM_METERS.agentInfo.name}{node="n-1",zone=~"z-[12]"}`, endS);
    assert.deepEqual(instances.map(({ metric }) => metric["instance"]).sort(), ["agent-1", "agent-2", "agent-3"]);
    assert.equal(await prometheus.number(`sum(${SWARM_METERS.share.name})`, endS), 1);
    const frames = (direction: string) =>
      prometheus.number(`sum(${SWARM_METERS.gossipMessages.name}{topic="frames",direction="${direction}"})`, endS);
    assert.ok((await frames("in")) > AGENTS * SECONDS && (await frames("out")) > AGENTS * SECONDS);
  });

  it("the run reached the agents that did not publish it, and all have the same version of it", async () => {
    const { gossipDelivery, gossipPeers } = SWARM_METERS;
    assert.equal(await prometheus.number(`histogram_count(sum(${gossipDelivery.name}))`, endS), AGENTS - 1);
    assert.ok((await prometheus.number(`histogram_sum(sum(${gossipDelivery.name}))`, endS)) < 2 * (AGENTS - 1));
    assert.equal(await prometheus.number(`min(${gossipPeers.name}{kind="topic"})`, endS), AGENTS - 1);
    const words = await prometheus.query(
      `count_values("word", ${RUN_METERS.planVersion.name}{${run()}})`,
      startS + SECONDS - 1,
    );
    assert.deepEqual(
      words.map(({ value }) => value![1]),
      [String(AGENTS)],
    );
  });

  it("the dashboards have the summary's verdict", () => assertReported(prometheus, summary));

  for (const name of Object.keys(DASHBOARDS))
    it(`dashboard ${name}: every panel of a plain HTTP plan has values`, () =>
      assertAnswered(name, prometheus, summary));

  it("the panels by zone have a line for each zone, and the zones' totals equal the summary's", async () => {
    const queries = queriesOf(DASHBOARDS["run-overview"]!()).filter(({ panel }) => panel.includes("by zone"));
    assert.equal(queries.length, 3);
    for (const { expr } of queries) {
      const lines = await prometheus.query(resolve(expr, { run_id: summary.run, __rate_interval: "1m" }), endS);
      const positive = lines.filter(({ value }) => Number(value![1]) > 0);
      assert.deepEqual(positive.map(({ metric }) => metric["zone"]).sort(), ["z-1", "z-2"], expr);
    }
    for (const zone of ["z-1", "z-2"]) {
      const count = (more = "") => total(RUN_METERS.requests.name, `,zone="${zone}"${more}`);
      assert.deepEqual(
        { total: await count(), failed: await count(',outcome="fail"') },
        summary.zones![zone]!.requests,
      );
    }
  });

  it("an agent that leaves marks its series as stale", async () => {
    const alive = () => prometheus.query(`{job="loadswarm",instance="agent-3"}`);
    assert.ok((await alive()).length > 20);
    await agents[2]!.leave();
    assert.deepEqual(await alive(), []);
  });

  it("a crashed agent is gone from every gauge after 15 seconds, in the form that the dashboards query", async () => {
    const gauges = METERS.filter(({ type }) => type === "gauge");
    const alive = async (name: string, at: number) =>
      (await prometheus.query(`last_over_time(${name}{instance="agent-2"}[15s])`, at)).length;
    agents[1]!.kill();
    // The wait lets a push that was in flight arrive.
    await sleep(500);
    const killedS = Date.now() / 1000;
    const before = await Promise.all(gauges.map(({ name }) => alive(name, killedS)));
    assert.ok(before.filter((count) => count > 0).length > 10, "its gauges were there");
    const after = await Promise.all(gauges.map(({ name }) => alive(name, killedS + 15)));
    assert.deepEqual(
      gauges.filter((_, i) => after[i] !== 0).map(({ name }) => name),
      [],
    );
    // Without the 15 s window, Prometheus would return the series for minutes.
    const naive = await prometheus.query(`${SWARM_METERS.agentInfo.name}{instance="agent-2"}`, killedS + 15);
    assert.equal(naive.length, 1);
  });
});
