// Tests that the metrics which a run exports to an OpenTelemetry collector match its summary.

import assert from "node:assert/strict";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, it } from "node:test";
import type { Summary } from "../../node/core/summary-type.ts";
import { Collector, type OtlpPoint, quantileOf } from "../outputs/otlp/collector.ts";
import { loadswarm } from "../support/cli.ts";

let target: Server;
let url = "";

before(async () => {
  let k = 0;
  target = createServer(
    (_, response) => void setTimeout(() => response.end("ok"), 4 + 40 * ((k++ * 0.6180339887498949) % 1)),
  );
  await new Promise<void>((resolve) => target.listen(0, "127.0.0.1", resolve));
  url = `http://127.0.0.1:${(target.address() as AddressInfo).port}/`;
});

after(() => {
  target.closeAllConnections();
  return new Promise((resolve) => target.close(resolve));
});

/** Runs a URL while exporting to the collector every second, and returns the summary. */
async function runTest(collector: Collector, requests: number, ...more: string[]): Promise<Summary> {
  const otlp = ["--otlp-url", new URL(collector.url).origin, "--otlp-interval", "1s"];
  const load = ["-n", String(requests), "-c", "2"];
  const { stdout, stderr, code } = await loadswarm("run", url, ...load, "--json", "-", ...otlp, ...more);
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout);
}

const pointsOf = (collector: Collector, name: string): readonly OtlpPoint[] =>
  collector.exported.at(-1)!.metrics.find((metric) => metric.name === name)?.points ?? [];

it("a run with --otlp-url: totals are the summary's exactly, quantiles within 2 %", async () => {
  await using collector = await Collector.start();
  const { requests, iterations, metrics } = await runTest(collector, 300);
  assert.equal(requests.total, 300);
  assert.equal(collector.exported.at(-1)!.url, "/v1/metrics");
  assert.equal(collector.total("loadswarm_requests_total"), requests.total);
  assert.equal(collector.total("loadswarm_iterations_total"), iterations.started);
  assert.equal(collector.total("loadswarm_received_bytes_total"), requests.bytesReceived);
  const [next] = pointsOf(collector, "loadswarm_next_push_seconds");
  assert.deepEqual([next.asDouble, next.flags], [0, 1], "the agent says that it has left");
  const durations = pointsOf(collector, "loadswarm_request_duration_seconds");
  const trend = metrics["http_req_duration"]!;
  assert.deepEqual(
    durations.map(({ count }) => count),
    [trend.count],
  );
  for (const [q, ms] of [
    [0.5, trend.med],
    [0.95, trend["p(95)"]],
    [0.99, trend["p(99)"]],
  ] as const) {
    // The two sides round a rank differently, and after a stall the slowest durations lie far apart.
    const [low, high] = [-1, 1].map((ranks) => 1000 * quantileOf(durations[0]!, q + ranks / trend.count));
    assert.ok(ms > 0.98 * low && ms < 1.02 * high, `q ${q}: ${low} to ${high} ms instead of ${ms} ms`);
  }
});

it("in lean mode the agents' own series have no request names, and one agent exports the names for the swarm", async () => {
  await using collector = await Collector.start();
  // The counts by name are up to 4.5 s old, and these requests take at least 12 s.
  const { requests, steps } = await runTest(collector, 1000, "--metrics-detail", "lean");
  assert.equal(collector.total("loadswarm_requests_total"), requests.total);
  for (const { attributes } of pointsOf(collector, "loadswarm_requests_total")) assert.ok(!("request" in attributes));
  const named = pointsOf(collector, "loadswarm_swarm_requests_total");
  assert.deepEqual([...new Set(named.map(({ attributes }) => attributes["request"]))], Object.keys(steps));
  const known = collector.total("loadswarm_swarm_requests_total");
  assert.ok(known > 0 && known <= requests.total, `${known} of ${requests.total}`);
});
