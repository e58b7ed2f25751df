// Counts the requests that hang for a threshold's window. A request is otherwise recorded only at its end, so a target that
// has frozen would be noticed only when they time out.

import { HANGING } from "../../metrics/series/silences.ts";
import { trendSketch } from "../../metrics/series/trend.ts";
import { bucketOf } from "../../metrics/sketch.ts";
import type { Threshold } from "../../plan/types.ts";
import type { Reading, Readings } from "./readings.ts";
import { tagOf } from "./series-table.ts";
import { sum } from "./sums.ts";

const OF_TIME = /^(?:http_req_(?:duration|latency|waiting)|grpc_req_duration|call_duration)$/;
const OF_FAILURES = /^(?:http_req|call)_failed$/;

export interface Hanging {
  readonly reading: Reading;
  /** Some of the requests have hung for the whole window. */
  readonly isThroughout: boolean;
}

/**
 * A request that hangs takes at least as long as it has waited, and counts as failed once that is the whole window.
 * Returns null if none counts for the threshold.
 */
export function hangingOf(threshold: Threshold, readings: Readings): Hanging | null {
  const { metric, tags, comparison, aggregator, windowMs } = threshold;
  // Nobody knows yet which status these requests will get.
  if (!comparison.startsWith("<") || aggregator === "count" || "status" in tags) return null;
  const all = readings.tableOf(HANGING).all.flatMap((series) => {
    const count = series.value.type === "counter" ? series.value.sum : 0;
    const isCounted = count > 0 && selects(threshold, tagOf(series, "endpoint"), readings);
    return isCounted ? [{ count, ms: 1000 * Number(tagOf(series, "seconds")) }] : [];
  });
  const throughout = sum(all.filter(({ ms }) => ms >= windowMs!).map(({ count }) => count));
  const isThroughout = throughout > 0;
  if (OF_FAILURES.test(metric) && isThroughout)
    return { reading: { type: "rate", hits: throughout, total: throughout }, isThroughout };
  if (!OF_TIME.test(metric) || all.length === 0) return null;
  const times = all.map(({ ms }) => ms);
  const buckets = all.map(({ ms, count }) => [bucketOf(ms), count] as const);
  const sketch = trendSketch(
    buckets,
    sum(all.map(({ ms, count }) => ms * count)),
    Math.min(...times),
    Math.max(...times),
  );
  return { reading: { type: "trend", sketch }, isThroughout };
}

/** Only the endpoint of such a request is known. It counts if the threshold has selected all earlier successes there. */
function selects({ metric, tags }: Threshold, name: string, readings: Readings): boolean {
  const earlier = readings.steps.select({ name }).filter(({ failed }) => failed === 0);
  // In a run with many names, they are summed under one.
  if (earlier.length === 0) return Object.keys(tags).length === 0 && readings.requestsOf(metric, tags).length > 0;
  const selected = new Set(readings.requestsOf(metric, tags));
  return earlier.every((one) => selected.has(one));
}
