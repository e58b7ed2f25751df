// Builds the series that an agent's exporters read.

import { trendBucketOf, trendSketch } from "../../node/metrics/series/trend.ts";
import { SKETCH } from "./readings.ts";

export function seriesWith(metric, tags, value) {
  const names = Object.keys(tags).sort();
  return { metric, tags: names.map((name) => ({ name, value: tags[name], isReserved: true })), value };
}

/** The requests have the status 200 unless the tags give another one. */
export function requestSeries(tags, count, sketch = SKETCH) {
  const { status = "200" } = tags;
  const all = { protocol: "http", method: "GET", status, expected_response: String(status === "200"), ...tags };
  const sketches = { duration: sketch, latency: sketch, waiting: sketch };
  return seriesWith("http_reqs", all, {
    type: "requests",
    count,
    unanswered: 0,
    bytesSent: 5,
    bytesReceived: 10,
    ...sketches,
  });
}

export function trendOf(values) {
  const buckets = values.map((value) => [trendBucketOf(value), 1]);
  const sum = values.reduce((total, value) => total + value, 0);
  return { type: "trend", sketch: trendSketch(buckets, sum, Math.min(...values), Math.max(...values)) };
}
