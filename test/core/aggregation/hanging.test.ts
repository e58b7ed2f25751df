// Tests how the requests that still hang count for a threshold's window.

import { hangingOf } from "../../../node/core/aggregation/hanging.ts";
import { Readings } from "../../../node/core/aggregation/readings.ts";
import { crossingOf, seriesOfPart } from "../../../node/core/aggregation/window.ts";
import { HANGING } from "../../../node/metrics/series/silences.ts";
import { cases } from "../../support/cases.ts";
import { counter, requests } from "./recorded.ts";

const hang = (count, seconds, endpoint = "/a") => counter(HANGING, { endpoint, seconds: String(seconds) }, count);
const limit = (metric, more) => ({
  metric,
  tags: {},
  comparison: "<",
  bound: 0.1,
  aggregator: "avg",
  windowMs: 10_000,
  ...more,
});
const [TIME, FAILED] = [limit("http_req_duration"), limit("http_req_failed")];
const SERVED = requests({ name: "/a", scenario: "main" }, 5);
const found = (threshold, ...series) => hangingOf(threshold, new Readings(series));
const inMain = limit("http_req_duration", { tags: { scenario: "main" } });
const COUNTED = { reading: { type: "trend" } };

cases("requests that hang", found, [
  [
    "take as long as they have waited",
    TIME,
    SERVED,
    hang(2, 4),
    hang(1, 8),
    { isThroughout: false, reading: { sketch: { sum: 16_000, min: 4000, max: 8000, count: [2, 1] } } },
  ],
  [
    "have failed once that is the whole window",
    FAILED,
    SERVED,
    hang(2, 10),
    hang(5, 9),
    { isThroughout: true, reading: { type: "rate", hits: 2, total: 2 } },
  ],
  ["have not failed before", FAILED, SERVED, hang(2, 9), null],
  ["keep their times after the whole window", TIME, SERVED, hang(2, 10), { ...COUNTED, isThroughout: true }],
  ["are gone once their count is 0", TIME, SERVED, hang(0, 10), null],
  ...["http_req_latency", "http_req_waiting"].map((metric) => [
    `count for ${metric}`,
    limit(metric),
    SERVED,
    hang(1, 4),
    COUNTED,
  ]),
  ["count for a limit with <=", { ...TIME, comparison: "<=" }, SERVED, hang(1, 4), COUNTED],
  ["do not count for a lower limit", { ...TIME, comparison: ">" }, SERVED, hang(1, 4), null],
  ["do not count for a count", { ...TIME, aggregator: "count" }, SERVED, hang(1, 4), null],
  [
    "do not count for a status",
    { ...TIME, tags: { status: "200" } },
    requests({ name: "/a", status: "200" }, 5),
    hang(1, 4),
    null,
  ],
  ["do not count for another metric", limit("data_sent"), SERVED, hang(1, 10), null],
  [
    "count for tags that select all successes of their endpoint",
    inMain,
    SERVED,
    requests({ name: "/a", expected_response: "false" }, 1),
    hang(1, 4),
    COUNTED,
  ],
  [
    "do not count for tags that select some",
    inMain,
    SERVED,
    requests({ name: "/a", scenario: "other" }, 5),
    hang(1, 4),
    null,
  ],
  ["count without tags if their endpoint is unknown", TIME, SERVED, hang(1, 4, "/b"), COUNTED],
  ["do not count with tags then", inMain, SERVED, hang(1, 4, "/b"), null],
  ["do not count for a metric that has had no request", TIME, hang(1, 4), null],
]);

cases(
  "a window with a single failure",
  (hangs) => {
    const part = seriesOfPart(0, 10_000, {
      reading: { type: "rate", hits: 1, total: 1 },
      hasReturned: false,
      isPartial: false,
      hangs,
    });
    return crossingOf({ thresholds: [{ ...FAILED, aggregator: "rate" }] }, 0, part, true, new Readings([]));
  },
  [
    ["has too few samples", false, null],
    ["is crossed if that request has hung throughout", true, { value: 1, windowMs: 10_000 }],
  ],
);
