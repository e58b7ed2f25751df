// Tests the OTLP export against a collector that decodes it by the published schema. Counts and quantiles must match
// the sketch, and failures of the collector must be reported.
// Process: its own, because its hooks would apply to the tests of other files.

import assert from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { afterEach, beforeEach, describe, it } from "node:test";
import type { Reading } from "../../../node/metrics/catalogue/reading.ts";
import { exponentialHistogram, MAX_SPAN } from "../../../node/metrics/histograms/exponential.ts";
import { quantile, sketchCount, type SketchData } from "../../../node/metrics/sketch.ts";
import { OtlpExport, type OtlpEvent } from "../../../node/outputs/otlp/otlp.ts";
import { durations, gauge, requests, share, sketchOf, START } from "../../metrics/readings.ts";
import { Collector, partialSuccess, quantileOf, type OtlpPoint } from "./collector.ts";

const LATENCIES = sketchOf(Array.from({ length: 3000 }, (_, i) => 3 + 200 * ((i * 0.6180339887498949) % 1) ** 3));

let collector: Collector;
let events: OtlpEvent[];
let errors: unknown[];

beforeEach(async () => {
  collector = await Collector.start();
  events = [];
  errors = [];
});
afterEach(() => collector[Symbol.asyncDispose]());

/** Starts an exporter whose interval is longer than any test, so that it exports only when it is told to. */
function start(readings: (nextInMs: number) => Reading[], url = collector.url): OtlpExport {
  return new OtlpExport({
    url,
    intervalMs: 3_600_000,
    resource: { "service.name": "loadswarm", "service.instance.id": "pod-1", "host.name": "" },
    collect: readings,
    now: () => START + 30_000,
    onEvent: (one) => events.push(one),
    onError: (error) => errors.push(error),
  });
}

const leave = (readings: Reading[]) => start(() => readings).leave();

it("deltas add up to the totals, and the next export covers one that was refused", async (t) => {
  process.env["OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE"] = "Delta";
  t.after(() => delete process.env["OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE"]);
  let count = 0;
  const exporter = start(() => [gauge(count), requests(count), durations(sketchOf(Array(count).fill(250)))]);
  for (count of [3, 5, 9]) {
    collector.respond = (response) => response.writeHead(count === 5 ? 400 : 200).end();
    assert.equal(await exporter.export(), count !== 5);
  }
  const [, , last] = collector.exported.map(({ metrics }) => metrics);
  const [level, sum, histogram] = last.map(({ temporality, points: [point] }) => ({ temporality, ...point }));
  assert.deepEqual([level.asDouble, sum.temporality, sum.asDouble], [9, 1, 6]);
  assert.deepEqual([histogram.temporality, histogram.count, histogram.sum], [1, 6, 1.5]);
  assert.equal(sum.startTimeUnixNano, collector.exported[0].metrics[1].points[0].timeUnixNano);
});

for (const [what, respond] of Object.entries({
  "comes too late": () => {},
  "is lost with its connection": (response) => response.destroy(),
  "is a gateway's timeout": (response) => response.writeHead(504).end(),
}))
  it(`deltas count once if the collector stores them and its answer ${what}`, async (t) => {
    const variables = {
      OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE: "delta",
      OTEL_EXPORTER_OTLP_TIMEOUT: "1500",
    };
    Object.assign(process.env, variables);
    t.after(() => Object.keys(variables).forEach((name) => delete process.env[name]));
    let count = 0;
    const exporter = start(() => [requests(count)]);
    for (count of [3, 5, 9]) {
      collector.respond = count === 5 ? respond : (response) => response.end();
      await exporter.export();
    }
    const stored = collector.exported.map(({ metrics }) => metrics[0].points[0].asDouble);
    assert.deepEqual(stored, [3, 2, 4]);
    assert.match(events[0].reason, /may have been stored/);
  });

describe("the end of a series", () => {
  const exported = () =>
    collector.exported.map(({ metrics }) =>
      metrics.flatMap(({ points }) => points.map((one) => `${one.asDouble ?? one.count}${one.flags ? " ends" : ""}`)),
    );

  it("is marked once when it is gone, also after a failed export, and for all series after the final values", async () => {
    let ofRun = [requests(7), durations(LATENCIES)];
    const one = start((nextInMs) => [gauge(nextInMs), ...ofRun]);
    await one.export();
    ofRun = [];
    for (const status of [400, 200]) {
      collector.respond = (response) => response.writeHead(status).end();
      await one.export();
    }
    assert.equal(await one.leave(), true);
    const ended = ["3600000", "7 ends", "3000 ends"];
    assert.deepEqual(exported(), [["3600000", "7", "3000"], ended, ended, ["0"], ["0 ends"]]);
    const [final, end] = collector.exported.slice(-2).map(({ metrics }) => metrics[0].points[0].timeUnixNano);
    assert.ok(end - final > 0.9e6);
  });

  it("repeats no delta", async (t) => {
    process.env["OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE"] = "delta";
    t.after(() => delete process.env["OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE"]);
    await leave([gauge(1), requests(7)]);
    assert.deepEqual(exported(), [["1", "7"], ["1 ends"]]);
  });
});

it("the final values are sent again after a 408", async () => {
  const statuses = [408];
  collector.respond = (response) => response.writeHead(statuses.pop() ?? 200).end();
  assert.deepEqual([await leave([requests(7)]), events], [true, []]);
});

describe("an export", () => {
  it("carries the catalogue's names, units, kinds and labels as protobuf over HTTP", async () => {
    await leave([requests(7), requests(5, "other"), gauge(1234), share(0.25), durations(LATENCIES)]);
    const [{ url, headers, resource, metrics }] = collector.exported as [(typeof collector.exported)[0]];
    assert.deepEqual([url, headers["content-type"]], ["/v1/metrics", "application/x-protobuf"]);
    assert.deepEqual(resource, { "service.name": "loadswarm", "service.instance.id": "pod-1" });
    assert.deepEqual(
      metrics.map(({ name, unit, kind, temporality, isMonotonic }) => [name, unit, kind, temporality, isMonotonic]),
      [
        ["process_resident_memory_bytes", "By", "gauge", null, false],
        ["loadswarm_swarm_share_ratio", "1", "gauge", null, false],
        ["loadswarm_requests_total", "", "sum", 2, true],
        ["loadswarm_request_duration_seconds", "s", "exponentialHistogram", 2, false],
      ],
    );
    const [search, other] = metrics[2]!.points;
    const labels = { run_id: "r-1", scenario: "browse", status_class: "2xx", outcome: "ok" };
    assert.deepEqual(search!.attributes, { ...labels, request: "search" });
    assert.deepEqual([search!.asDouble, other!.asDouble, metrics[0]!.points[0]!.asDouble], [7, 5, 1234]);
    assert.ok(
      Math.abs(search!.startTimeUnixNano / 1e6 - START) < 1 &&
        Math.abs(search!.timeUnixNano / 1e6 - START - 30_000) < 1,
    );
    assert.deepEqual(errors, []);
  });

  it("carries histograms with exact counts and with quantiles within 2 % of the sketch's", async () => {
    await leave([durations(LATENCIES)]);
    const [point] = collector.exported[0]!.metrics[0]!.points as [OtlpPoint];
    assert.equal(point.count, 3000);
    assert.equal(
      point.positive.bucketCounts.reduce((sum, n) => sum + n, point.zeroCount),
      3000,
    );
    assert.ok(Math.abs(point.sum * 1000 - LATENCIES.sum) < 1e-6);
    assert.ok(Math.abs(point.min * 1000 - LATENCIES.min) < 1e-9 && Math.abs(point.max * 1000 - LATENCIES.max) < 1e-9);
    for (const q of [0.1, 0.5, 0.9, 0.95, 0.99, 0.999]) {
      const error = (1000 * quantileOf(point, q)) / quantile(LATENCIES, q) - 1;
      assert.ok(Math.abs(error) < 0.02, `q ${q}: ${100 * error} %`);
    }
  });
});

describe("a histogram", () => {
  for (const [what, values] of [
    ["without values", []],
    ["of one value", [12.3]],
    ["of values below a microsecond", [0, 0.0001]],
    ["of values from microseconds to hours", Array.from({ length: 400 }, (_, i) => 0.002 * 1.06 ** i)],
    ["of zeros and hours", [0, 0, 7_200_000]],
  ] as const) {
    it(`${what} keeps every observation in at most ${MAX_SPAN} buckets that cover its range`, () => {
      const sketch: SketchData = sketchOf(values);
      const { scale, offset, counts, zeroCount, count } = exponentialHistogram(sketch);
      assert.ok(counts.length <= MAX_SPAN);
      assert.equal(count, sketchCount(sketch));
      assert.equal(
        counts.reduce((sum, n) => sum + n, zeroCount),
        values.length,
      );
      // A value may lie a fifth of a finest bucket beyond its own: milliseconds are turned into seconds.
      const base = 2 ** (2 ** -scale);
      const positive = values.filter((value) => value > 0.001);
      if (positive.length === 0) return;
      const seconds = positive.map((value) => value / 1000);
      assert.ok(
        Math.min(...seconds) > base ** offset * 0.997 &&
          Math.max(...seconds) <= base ** (offset + counts.length) * 1.003,
      );
    });
  }
});

it("a partial success is reported once, and an empty one is a full success", async () => {
  const one = start(() => [requests(1)]);
  for (const [rejected, reason] of [
    [0, ""],
    [0, "deprecated"],
    [3, "too old"],
    [4, "too old"],
  ] as const) {
    collector.respond = (response) => response.end(partialSuccess(rejected, reason));
    assert.equal(await one.export(), true);
  }
  assert.deepEqual(events, [
    { kind: "partial", rejectedPoints: 0, reason: "deprecated" },
    { kind: "partial", rejectedPoints: 3, reason: "too old" },
  ]);
});

describe("a failing export", () => {
  for (const [what, reply] of [
    ["refuses", (response: ServerResponse) => response.writeHead(400).end("no")],
    ["responds with 404", (response: ServerResponse) => response.writeHead(404).end("not found")],
    [
      "responds with many megabytes",
      (response: ServerResponse) => response.writeHead(200).end(Buffer.alloc(20e6, "x")),
    ],
    [
      "closes the connection mid-response",
      (response: ServerResponse) =>
        response.writeHead(400, { "content-length": "9" }).write("a", () => response.destroy()),
    ],
  ] as const) {
    it(`is counted and reported once, without throwing, if the collector ${what}`, async () => {
      collector.respond = reply;
      const one = start(() => [requests(1), ...one.readings()]);
      assert.deepEqual([await one.leave(), await one.leave()], [false, false]);
      assert.deepEqual(
        one.readings().map(({ labels, value }) => [...labels, value]),
        [
          ["taken", 0],
          ["failed", 2],
        ],
      );
      assert.deepEqual([events.map(({ kind }) => kind), errors], [["failing"], []]);
    });
  }

  it("is followed by a recovery event, and loses nothing because counts are cumulative", async () => {
    let count = 0;
    const one = start(() => [requests(++count)]);
    collector.respond = (response) => response.writeHead(400).end();
    await one.leave();
    collector.respond = (response) => response.writeHead(200).end();
    await one.leave();
    assert.deepEqual(
      events.map(({ kind }) => kind),
      ["failing", "recovered"],
    );
    assert.equal(collector.total("loadswarm_requests_total"), 2);
  });

  it("is reported with the status of the response", async () => {
    collector.respond = (response) => response.writeHead(401).end();
    await start(() => [requests(1)]).leave();
    assert.deepEqual(events, [{ kind: "failing", reason: "401 Unauthorized" }]);
  });

  it("is reported as an unresponsive collector if earlier exports are pending", async () => {
    const open: ServerResponse[] = [];
    collector.respond = (response) => open.push(response);
    const one = start(() => [requests(1)]);
    const ends = [one.leave(), one.leave()];
    while (open.length < 2) await new Promise((resolve) => setImmediate(resolve));
    await one.leave();
    assert.deepEqual(events, [{ kind: "failing", reason: "the collector has not responded to earlier exports yet" }]);
    for (const response of open) response.writeHead(200).end();
    await Promise.all(ends);
  });

  it("is reported if the collector does not respond before the agent leaves", async () => {
    collector.respond = () => {};
    await start(() => [requests(1)]).leave();
    assert.deepEqual(events, [{ kind: "failing", reason: "the collector did not respond within 3000 ms" }]);
  });

  it("is reported as an internal error, and nothing is sent, if reading the metrics throws", async () => {
    const fault = new Error("no");
    const one = start(() => {
      throw fault;
    });
    await one.leave();
    assert.deepEqual([errors, collector.exported.length], [[fault], 0]);
  });
});

it("an export follows the OTEL_EXPORTER_OTLP variables, and is repeated after a 503", async (t) => {
  const variables = {
    OTEL_EXPORTER_OTLP_HEADERS: "authorization=Basic%20YTpi==, x-team = a,broken",
    OTEL_EXPORTER_OTLP_METRICS_HEADERS: "X-Team=b",
    OTEL_EXPORTER_OTLP_COMPRESSION: "gzip",
  };
  Object.assign(process.env, variables);
  t.after(() => Object.keys(variables).forEach((name) => delete process.env[name]));
  const statuses = [503, 200];
  collector.respond = (response) => response.writeHead(statuses.shift() ?? 200).end();
  assert.equal(await leave([requests(7)]), true);
  const { headers, metrics } = collector.exported[1];
  assert.deepEqual(
    [headers.authorization, headers["x-team"], headers["content-encoding"]],
    ["Basic YTpi==", "b", "gzip"],
  );
  assert.deepEqual([metrics[0].points[0].asDouble, events.map(({ kind }) => kind)], [7, ["ignored"]]);
});
