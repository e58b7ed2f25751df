// Decodes exemplars as receivers do. The system test of traces has a real Prometheus, which speaks only version 1.0.

import assert from "node:assert/strict";
import { it } from "node:test";
import protobuf from "protobufjs";
import { withNewExemplars } from "../../node/metrics/catalogue/exemplars.ts";
import { RUN_METERS } from "../../node/metrics/catalogue/meters.ts";
import { encodeRequest } from "../../node/outputs/otlp/messages.ts";
import { encodeV2 } from "../../node/outputs/remote-write/encode-v2.ts";
import { batchOf, SKETCH, START } from "../metrics/readings.ts";
import { read } from "./otlp/collector.ts";

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
const request = { traceId, scenario: "s", name: "n", isFailed: false, durationMs: 30, endMs: START + 5, member: "" };
const reading = (...exemplars) => ({
  meter: RUN_METERS.requestDuration,
  labels: ["run", "s", "n", "ok"],
  value: SKETCH,
  startMs: START,
  exemplars,
});

it("an exporter gets each exemplar once, in the order of time", () => {
  const [first, second, third] = [1, 2, 3].map((ms) => ({ ...request, endMs: START + ms }));
  const reads = [[second, first], [third, second, first], [third]];
  const next = withNewExemplars(() => [reading(...reads.shift())]);
  for (const expected of [[first, second], [third], []]) assert.deepEqual(next()[0].exemplars, expected);
});

it("remote write 2.0 has an exemplar on the native histogram, or on the bucket that it falls into", () => {
  const type = protobuf.loadSync(`${import.meta.dirname}/remote-write/remote-write-2.proto`).lookupType("Request");
  for (const [mode, label] of [
    ["native", "loadswarm_request_duration_seconds"],
    ["classic", "0.05"],
  ]) {
    const { symbols, timeseries } = type.decode(encodeV2(batchOf([reading(request)], mode)));
    const [series, ...others] = timeseries.filter(({ exemplars }) => exemplars.length > 0);
    assert.deepEqual(others, []);
    assert.ok(series.labelsRefs.some((ref) => symbols[ref] === label));
    const [{ labelsRefs, value, timestamp }] = series.exemplars;
    assert.deepEqual(
      [...labelsRefs.map((ref) => symbols[ref]), value, timestamp],
      ["trace_id", traceId, 0.03, START + 5],
    );
  }
});

it("OTLP has the trace id of an exemplar as bytes", () => {
  const [exemplar] = read(encodeRequest([], [reading(request)], START + 10)).metrics[0].points[0].exemplars;
  assert.deepEqual([Buffer.from(exemplar.traceId).toString("hex"), exemplar.asDouble], [traceId, 0.03]);
  assert.equal(Math.round(exemplar.timeUnixNano / 1e6), START + 5);
});
