// Generates random series of every type, with few enough distinct keys that two lists share many of them.

import { mergeValues, sortSeries } from "../../../node/metrics/series/merge.ts";
import { FAILURES, OTHER, REQUESTS } from "../../../node/metrics/series/series.ts";
import { trendBucketOf, trendSketch } from "../../../node/metrics/series/trend.ts";
import { sketch } from "../../core/support.ts";

const LATENCIES = [sketch(), sketch(0, 3.3), sketch(0.1, 12.7, 12.8, 9e7), sketch(...new Array(200).fill(5))];

export const tag = (name, value, isReserved = true) => ({ name, value, isReserved });

/** Returns a number of any magnitude, or one that makes floating-point addition round or overflow. */
export function anyNumber(random) {
  const special = [0, 0.1, 1, 2 ** 53, Number.MAX_VALUE, Number.MIN_VALUE, 1e-310];
  const magnitude = random.next() < 0.5 ? random.pick(special) : random.next() * 10 ** random.integer(-300, 300);
  return (random.next() < 0.3 ? -magnitude : magnitude) || 0;
}

export function trendOf(value) {
  return { type: "trend", sketch: trendSketch([[trendBucketOf(value), 1]], value, value, value) };
}

function customValue(random) {
  const value = anyNumber(random);
  switch (random.integer(0, 3)) {
    case 0:
      return mergeValues({ type: "counter", sum: value }, { type: "counter", sum: anyNumber(random) });
    case 1:
      return { type: "gauge", value, atMs: random.integer(1, 2), min: value, max: value };
    case 2:
      return { type: "rate", hits: random.integer(0, 3), total: random.integer(3, 9) };
    default:
      return mergeValues(trendOf(value), trendOf(anyNumber(random)));
  }
}

function oneSeries(random, values) {
  const text = () => (random.next() < 0.02 ? random.pick([OTHER, "", "é\0", "\x01"]) : `v${random.integer(0, values)}`);
  const step = (name) => [tag("name", name), tag("protocol", "http")];
  const kind = random.integer(0, 9);
  if (kind < 6) {
    const tags = random.next() < 0.1 ? [] : [tag("user", text(), random.next() < 0.1)];
    return { metric: random.pick(["cart", "orders"]), tags, value: customValue(random) };
  }
  if (kind < 8) {
    const [duration, latency, waiting] = [0, 1, 2].map(() => random.pick(LATENCIES));
    const counts = {
      count: random.integer(1, 9),
      unanswered: random.integer(0, 1),
      bytesSent: 7,
      bytesReceived: 2 ** 33,
    };
    const tags = [
      tag("expected_response", "false"),
      ...step("hit"),
      tag("scenario", "hits"),
      tag("status", "503"),
      tag("user", text(), false),
    ];
    return { metric: REQUESTS, tags, value: { type: "requests", ...counts, duration, latency, waiting } };
  }
  const name = tag("name", random.next() < 0.3 ? "hit" : text());
  const tags = [
    tag("kind", "status"),
    name,
    tag("reason", text(), random.next() < 0.2),
    tag("scenario", "hits"),
    tag("status", "503"),
  ];
  const sample = random.next() < 0.3 ? "" : `body ${random.integer(0, 99)}`;
  return { metric: FAILURES, tags, value: { type: "failures", count: random.integer(1, 9), sample } };
}

/** Returns a sorted list of at most `length` series, whose tags have about `values` distinct values. */
export function randomSeries(random, length, values) {
  return sortSeries(Array.from({ length }, () => oneSeries(random, values)));
}
