// Follows sampled requests from the load threads' memory to another agent, and checks the settings of `trace`.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { traceUrlOf } from "../../node/common/trace-link.ts";
import { Recorder } from "../../node/engine/recording/recorder.ts";
import { allocateSeries } from "../../node/engine/recording/series-layout.ts";
import { SeriesReader } from "../../node/engine/recording/series-reader.ts";
import { Tracer } from "../../node/engine/session/tracer.ts";
import { overrideSettings } from "../../node/loader/overrides.ts";
import { TRACES } from "../../node/metrics/series/series.ts";
import { windowOf, WINDOWS } from "../../node/metrics/series/traces.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";
import { RequestEncoder } from "../../node/protocols/http/h1/request.ts";
import { seriesFromWire, seriesToWire } from "../../node/wire/series.ts";

const ID = "4bf92f3577b34da6a3ce929d0e0e4736";

describe("the kept requests", () => {
  const all = Array.from({ length: 3000 }, (_, i) => ({
    traceId: i.toString(16).padStart(32, "0"),
    scenario: "s",
    name: `GET /ü\n${i % 7}`,
    isFailed: i % 5 === 0,
    durationMs: ((i * 7919) % 3001) / 4,
    endMs: 1_700_000_000_000 + 50 * i,
    member: "",
  }));
  const reader = new SeriesReader();
  const recorders = [0, 1, 2].map(() => {
    const memory = allocateSeries();
    reader.add(memory);
    return new Recorder(memory);
  });
  for (const [i, request] of all.entries())
    recorders[i % 3].trace(recorders[i % 3].intern({ metric: TRACES, tags: [] }, "traces"), request);
  const sorted = all.toSorted((a, b) => b.durationMs - a.durationMs);

  it("are the ten slowest of all threads, and the slowest of each recent window", () => {
    const ofWindows = [...Map.groupBy(sorted, ({ endMs }) => windowOf(endMs))]
      .filter(([window]) => window > windowOf(all.at(-1).endMs) - WINDOWS)
      .map(([, [slowest]]) => slowest);
    const expected = sorted.filter((one, rank) => rank < 10 || ofWindows.includes(one));
    assert.deepEqual(reader.all()[0].value.requests, expected);
  });

  it("reach other agents as the ten slowest, and only with valid ids", () => {
    const wire = seriesToWire(reader.all());
    assert.deepEqual(seriesFromWire(wire)[0].value.requests, sorted.slice(0, 10));
    wire.series[0].traces[0] = { ...sorted[0], traceId: "<script>" };
    assert.throws(() => seriesFromWire(wire), { code: "WIRE_INVALID" });
  });
});

describe("a tracer", () => {
  const SENT = { writtenMs: 1, bytesSent: 1, status: 200 };
  const tracerOf = (sample) => Tracer.of({ trace: { sample } }, null);

  it("marks the planned fraction as sampled", () => {
    for (const [sample, min, max] of [
      [0, 0, 0],
      [0.1, 700, 1300],
      [1, 10_000, 10_000],
    ]) {
      const tracer = tracerOf(sample);
      const values = Array.from({ length: 10_000 }, () => tracer.traced({ headers: [] }).traceparent);
      assert.ok(values.every((value) => /^00-[\da-f]{32}-[\da-f]{16}-0[01]$/.test(value)));
      const sampled = values.filter((value) => value.endsWith("1")).length;
      assert.ok(sampled >= min && sampled <= max, `${sampled} with ${sample}`);
    }
  });

  it("gives only the sampled requests a header if it is told so", () => {
    const tracer = Tracer.of({ trace: { sample: 0.1, sampledOnly: true } }, null);
    const values = Array.from({ length: 10_000 }, () => tracer.traced({ headers: [] }).traceparent ?? []).flat();
    assert.ok(values.length > 700 && values.length < 1300 && values.every((value) => value.endsWith("-01")));
  });

  it("lists a request that ended in a reset among the slowest", () => {
    const listed = [];
    const series = { intern: () => 1, trace: (_, { durationMs, isFailed }) => listed.push([durationMs, isFailed]) };
    const tracer = Tracer.of({ trace: { sample: 1 } }, series, (ms) => ms);
    tracer.record({ durationOf: () => 9000 }, { error: "reset", endMs: 1, traceId: ID }, true);
    assert.deepEqual(listed, [[9000, true]]);
  });

  it("uses the id of the test's own header only if that is valid and sampled, and was sent", () => {
    const idOf = (value, exchange = SENT) => tracerOf(1).sampledIdOf({ headers: ["TRACEPARENT", value] }, exchange);
    assert.equal(idOf(`00-${ID}-00f067aa0ba902b7-03`), ID);
    assert.equal(idOf(`00-${ID}-00f067aa0ba902b7-01`, { writtenMs: 0, bytesSent: 0, status: 0 }), null);
    for (const value of [`00-${ID}-00f067aa0ba902b7-02`, `00-${"0".repeat(32)}-00f067aa0ba902b7-01`, "<b>", ""])
      assert.equal(idOf(value), null, value);
  });
});

it("a traced HTTP/1.1 request is the plain one and one more header, whatever its step sent before", () => {
  const [encoder, step, headers] = [new RequestEncoder("h"), {}, ["a", "b"]];
  for (const [i, [path, body]] of [
    ["/", null],
    ["/", null],
    ["/x", null],
    ["/x", "ab"],
    ["/x", "ü"],
  ].entries()) {
    const request = { method: "POST", path, body, headers, step };
    const plain = new RequestEncoder("h").encode(request);
    const line = `traceparent: ${i}\r\n`;
    const expected = {
      ...plain,
      head: plain.head.replace("content-length", `${line}$&`),
      sizeBytes: plain.sizeBytes + line.length,
    };
    assert.deepEqual(encoder.encode({ ...request, traceparent: String(i) }), expected);
  }
  assert.equal(encoder.encode({ method: "POST", path: "/ x", body: null, headers, step, traceparent: "1" }), null);
});

describe("the settings of trace", () => {
  const BAD_LINKS = [
    "javascript:alert({traceId})",
    "//x/{traceId}",
    "https://x/",
    "https://a:b@x/{traceId}",
    "http://",
  ];
  const scenarios = { s: { executor: "constant-vus", vus: 1, duration: "1s", flow: [{ get: "/" }] } };
  const parsed = (trace) => parsePlan(JSON.stringify({ name: "p", target: "http://127.0.0.1:1", scenarios, trace }));

  it("are refused in a plan and as flags unless they are a fraction and a web link", () => {
    for (const sample of [-1, 2, "1%", undefined]) assert.equal(parsed({ sample }).faults[0].path, "trace.sample");
    for (const link of BAD_LINKS) {
      assert.equal(parsed({ sample: 1, link }).faults[0].path, "trace.link");
      assert.throws(() => overrideSettings({ scenarios }, { trace: 1, "trace-link": link }), /--trace-link must be/);
    }
    assert.throws(() => overrideSettings({ scenarios }, { trace: 5 }), /from 0 to 1/);
    assert.throws(() => overrideSettings({ scenarios }, { "trace-link": "http://x/{traceId}" }), /needs --trace/);
    assert.throws(() => overrideSettings({ scenarios }, { "trace-sampled-only": true }), /sampled-only needs --trace/);
    assert.throws(() => overrideSettings({ locust: {} }, { trace: 1 }), /only for URLs, plans/);
  });

  it("give no link that runs code or leaves its template, whatever a summary file says", () => {
    for (const link of BAD_LINKS) assert.equal(traceUrlOf(link, ID), null);
    assert.equal(traceUrlOf("https://x/t/{traceId}", '"><b>/?'), "https://x/t/%22%3E%3Cb%3E%2F%3F");
  });
});
