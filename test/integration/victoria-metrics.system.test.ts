// Two agents push classic histograms to a real VictoriaMetrics, whose data must match the summary. It accepts remote
// write 2.0 with a 204 and stores nothing, so this also tests the fallback to 1.0.

import assert from "node:assert/strict";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { DASHBOARDS } from "../../dashboards/main.ts";
import { type AgentProcess, untilMembers } from "../../node/cli/local/spawn-agents.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { HEALTH_METERS, RUN_METERS } from "../../node/metrics/catalogue/meters.ts";
import { CLASSIC_BOUNDS } from "../../node/metrics/histograms/classic.ts";
import { assertAnswered, assertReported } from "../dashboards/answers.ts";
import { AgentProcesses } from "../support/agents.ts";
import { until } from "../support/until.ts";
import { VictoriaMetrics, victoriaMetricsMissing } from "../support/victoria-metrics.ts";

const RATE = 100;
/**
 * Subqueries are evaluated at multiples of their step since the epoch. The step is at least the 5 s at which the
 * dashboards sample, and the run lasts two steps so that it always contains a whole one.
 */
const STEP_S = 5;
const SECONDS = 2 * STEP_S + 1;

const skip = process.env["CI"] === undefined && victoriaMetricsMissing !== null ? victoriaMetricsMissing : false;

describe("two agents and VictoriaMetrics", { skip }, () => {
  const processes = new AgentProcesses();
  let victoria: VictoriaMetrics;
  let target: Server;
  let agents: AgentProcess[] = [];
  let summary: Summary;
  let startS = 0;

  const run = () => `run_id="${summary.run}"`;
  const total = (name: string, more = "") => victoria.number(`sum(max_over_time(${name}{${run()}${more}}[5m]))`);

  async function runTest(): Promise<void> {
    const flow = ["one", "two"].map((name) => ({ get: `/${name}`, name, expect: { status: 200 } }));
    const scenarios = {
      browse: { executor: "constant-arrival-rate", rate: RATE, lateLimit: "10s", duration: `${SECONDS}s`, flow },
    };
    const plan = { name: "victoria", target: `http://127.0.0.1:${(target.address() as AddressInfo).port}`, scenarios };
    const api = `${agents[0]!.apiUrl}/api/v1/runs`;
    const published = await fetch(api, { method: "POST", body: JSON.stringify(plan) });
    assert.equal(published.status, 201);
    const { run: id, startsAt } = (await published.json()) as { run: string; startsAt: string };
    startS = Date.parse(startsAt) / 1000;
    await sleep(Math.max(0, (startS + SECONDS) * 1000 - Date.now()));
    for (;;) {
      summary = (await (await fetch(`${api}/${id}`)).json()) as Summary;
      if (summary.state !== "running") break;
      await sleep(200);
    }
    const later = `count(timestamp(${HEALTH_METERS.remoteWritePushes.name}) > ${Date.now() / 1000 + 1})`;
    await until("both agents have pushed after the run", async () => (await victoria.number(later)) === 2);
  }

  before(async () => {
    assert.equal(victoriaMetricsMissing, null, "CI must have VictoriaMetrics");
    victoria = await VictoriaMetrics.start();
    let k = 0;
    target = createServer((_, response) => {
      const waitMs = 3 + 60 * ((k++ * 0.6180339887498949) % 1);
      setTimeout(() => response.writeHead(k % 50 === 0 ? 500 : 200).end("ok"), waitMs);
    });
    await new Promise<void>((resolve) => target.listen(0, "127.0.0.1", resolve));
    const env = { ...process.env, LOADSWARM_REMOTE_WRITE_URL: `${victoria.url}/api/v1/write` };
    const flags = [
      "--workers",
      "1",
      "--zone",
      "z-1",
      "--node",
      "n-1",
      "--remote-write-interval",
      "1s",
      "--remote-write-histograms",
      "classic",
    ];
    const first = await processes.start({ env, name: "agent-1", join: [], flags });
    agents = [first, await processes.start({ env, name: "agent-2", join: [first.listen], flags })];
    await untilMembers(first.apiUrl, 2, 60_000);
    await runTest();
  });

  after(async () => {
    await processes.end();
    target?.closeAllConnections();
    await new Promise((resolve) => target?.close(resolve));
    await victoria?.stop();
  });

  it("the totals equal the summary's", async () => {
    assert.ok(summary.requests.total >= 2 * RATE * SECONDS * 0.9);
    assert.equal(await total(RUN_METERS.requests.name), summary.requests.total);
    assert.equal(await total(RUN_METERS.requests.name, `,outcome="fail"`), summary.requests.failed);
    assert.ok(summary.requests.failed > 0);
    assert.equal(await total(RUN_METERS.iterations.name), summary.iterations.started);
    assert.equal(await total(RUN_METERS.receivedBytes.name), summary.requests.bytesReceived);
  });

  it("histograms are classic, with exact counts and quantiles in the same bucket as the summary's", async () => {
    const trend = summary.metrics["http_req_duration"]!;
    const name = RUN_METERS.requestDuration.name;
    assert.equal(await total(`${name}_count`), trend.count);
    assert.equal(await total(`${name}_bucket`, `,le="+Inf"`), trend.count);
    assert.ok(Math.abs((await total(`${name}_sum`)) / ((trend.avg * trend.count) / 1000) - 1) < 0.001);
    for (const [q, ms] of [
      [0.5, trend.med],
      [0.95, trend["p(95)"]],
      [0.99, trend["p(99)"]],
    ] as const) {
      const seconds = await victoria.number(
        `histogram_quantile(${q}, sum by(le) (max_over_time(${name}_bucket{${run()}}[5m])))`,
      );
      const above = CLASSIC_BOUNDS.findIndex((bound) => ms / 1000 <= bound * 1.006);
      assert.ok(
        seconds > (CLASSIC_BOUNDS[above - 1] ?? 0) * 0.994 && seconds <= CLASSIC_BOUNDS[above]! * 1.006,
        `q ${q}: ${seconds} s, not ${ms} ms`,
      );
    }
    assert.deepEqual(await victoria.query(`${name}{${run()}}`), []);
  });

  it("nothing was rejected or dropped, and after the fallback all went out as 1.0", async () => {
    const pushes = await victoria.query(`sum by(code) (loadswarm_remote_write_requests_total)`);
    assert.deepEqual(
      pushes.map(({ metric }) => metric["code"]),
      ["204"],
    );
    assert.equal(await victoria.number(`sum(loadswarm_remote_write_samples_total{result=~"rejected|expired"})`), 0);
    assert.ok((await victoria.number(`sum(loadswarm_remote_write_samples_total{result="sent"})`)) > 100);
  });

  it("the dashboards have the summary's verdict", () => assertReported(victoria, summary));

  for (const name of Object.keys(DASHBOARDS))
    it(`dashboard ${name}: every panel of a plain HTTP plan has values`, () => assertAnswered(name, victoria, summary));

  it("an agent that leaves marks its series as stale", async () => {
    const alive = () => victoria.query(`${HEALTH_METERS.residentMemory.name}{instance="agent-2"}`);
    assert.equal((await alive()).length, 1);
    await agents[1]!.leave();
    assert.deepEqual(await alive(), []);
  });
});
