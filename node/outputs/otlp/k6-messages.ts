// Encodes the totals of samples as OTLP requests, with the names, units and buckets of k6's output `opentelemetry`.

import type { Pairs } from "../../metrics/samples/sample.ts";
import type { Total } from "../../metrics/samples/totals.ts";
import { attributesOf, CUMULATIVE, DELTA, encodeMetrics, nanosecondsOf } from "./messages.ts";

/** These are the default bounds of OpenTelemetry's histograms. */
const BOUNDS = [0, 5, 10, 25, 50, 75, 100, 250, 500, 750, 1000, 2500, 5000, 7500, 10_000];
const UNITS = { default: "", time: "ms", data: "By" } as const;
/** A request has at most this many series, which keeps it under the 4 MiB that a gRPC collector takes by default. */
const MAX_SERIES_PER_REQUEST = 2000;

export interface Naming {
  readonly resource: Pairs;
  readonly prefix: string;
  /** If false, a Rate metric is exported as two counters, `NAME.occurred` and `NAME.total`, as before k6 1.4. */
  readonly hasOneRateCounter: boolean;
}

/** Returns the index of the histogram bucket that `value` falls into. */
export function boundOf(value: number): number {
  let bucket = 0;
  while (bucket < BOUNDS.length && value > BOUNDS[bucket]!) bucket++;
  return bucket;
}

/** If `sinceMs` is given, the totals are deltas that cover the time since then. */
export function encodeTotals(totals: readonly Total[], naming: Naming, atMs: number, sinceMs?: number): Uint8Array[] {
  return Array.from({ length: Math.ceil(totals.length / MAX_SERIES_PER_REQUEST) }, (_, i) => {
    const some = totals.slice(i * MAX_SERIES_PER_REQUEST, (i + 1) * MAX_SERIES_PER_REQUEST);
    const byName = Map.groupBy(some, ({ series }) => series.metric);
    return encodeMetrics(
      naming.resource,
      "k6",
      [...byName.values()].flatMap((same) => metricsOf(same, naming, atMs, sinceMs)),
    );
  });
}

function metricsOf(
  totals: readonly Total[],
  { prefix, hasOneRateCounter }: Naming,
  atMs: number,
  sinceMs?: number,
): object[] {
  const aggregationTemporality = sinceMs === undefined ? CUMULATIVE : DELTA;
  const { metric, type, contains } = totals[0]!.series;
  const [name, unit] = [prefix + metric, UNITS[contains]];
  const pointOf = ({ series, startMs }: Total, value: object, more: Pairs = []): object => ({
    attributes: attributesOf([...new Map([...series.tags, ...more])]),
    startTimeUnixNano: nanosecondsOf(Math.min(sinceMs ?? startMs, atMs)),
    timeUnixNano: nanosecondsOf(atMs),
    ...value,
  });
  const counter = (suffix: string, dataPoints: object[]): object => {
    return { name: name + suffix, unit, sum: { dataPoints, aggregationTemporality, isMonotonic: true } };
  };
  const each = (valueOf: (total: Total) => object): object[] => totals.map((total) => pointOf(total, valueOf(total)));
  const counterOf = (suffix: string, valueOf: (total: Total) => object): object => counter(suffix, each(valueOf));
  if (type === "counter") return [counterOf("", ({ sum }) => ({ asDouble: sum }))];
  if (type === "gauge") return [{ name, unit, gauge: { dataPoints: each(({ last }) => ({ asDouble: last })) } }];
  if (type === "trend") {
    const dataPoints = each(({ count, sum, min, max, buckets }) => {
      const bucketCounts = Array.from({ length: BOUNDS.length + 1 }, (_, i) => buckets.get(i) ?? 0);
      return { count, sum, min, max, bucketCounts, explicitBounds: BOUNDS };
    });
    return [{ name, unit, histogram: { dataPoints, aggregationTemporality } }];
  }
  if (!hasOneRateCounter)
    return [
      counterOf(".occurred", ({ nonZero }) => ({ asInt: nonZero })),
      counterOf(".total", ({ count }) => ({ asInt: count })),
    ];
  const conditions = totals.flatMap((total) =>
    Object.entries({ nonzero: total.nonZero, zero: total.count - total.nonZero })
      .filter(([, count]) => count > 0)
      .map(([condition, asInt]) => pointOf(total, { asInt }, [["condition", condition]])),
  );
  return [counter(".total", conditions)];
}
