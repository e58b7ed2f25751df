// Decides what a simulated agent records besides its iterations: series of every type, whose keys and values differ
// from agent to agent. They follow from the agent's number and its count of iterations, so they draw no random numbers.

import type { Snapshot } from "../../node/metrics/results.ts";
import { compareSeries } from "../../node/metrics/series/merge.ts";
import {
  CHECKS,
  FAILURES,
  NUMBERS_READ,
  REQUESTS,
  type Series,
  type SeriesValue,
} from "../../node/metrics/series/series.ts";
import { trendBucketOf, trendSketch } from "../../node/metrics/series/trend.ts";
import { bucketOf, EMPTY_SKETCH, type SketchData } from "../../node/metrics/sketch.ts";

/** The simulator's plans have one step with this name. */
export const STEP = "hit";

/** This holds the plain numbers behind one report. The checks compare summaries with these, and not with any series. */
export interface Recorded {
  /** This is the agent's number in the world. */
  readonly agent: number;
  readonly sequence: number;
  readonly atMs: number;
  readonly requests: number;
  readonly durationMs: number;
  /** These requests got `status`. They are fewer than a tenth, which is the bound of the histories' thresholds. */
  readonly failed: number;
  readonly status: number;
  readonly reason: string;
  readonly sample: string;
  /** This is the sum of the counter `spent`, apart from `users`. Tenths make a sum depend on its order if it rounds. */
  readonly spent: number;
  /** This many users, whom no other agent has, added 1 each to `spent` under a tag value of their own. */
  readonly users: number;
  /** This is the value of the gauge `queue`. */
  readonly queue: number;
  /** These are the hits of the rate `cached`, out of `requests`. */
  readonly cached: number;
  /** The trend `balance` has this value once for each request. */
  readonly balance: number;
}

export function recordedBy(agent: number, users: number, sequence: number, atMs: number, requests: number): Recorded {
  return {
    agent,
    sequence,
    atMs,
    requests,
    durationMs: 1 + (agent % 40),
    failed: Math.floor(requests / (11 + (agent % 7))),
    status: 500 + (agent % 4),
    reason: `reason ${agent % 3}`,
    sample: `body ${(agent * 7) % 23}`,
    spent: (requests * (1 + (agent % 9))) / 10,
    users,
    queue: ((agent * 13 + requests) % 101) - 50,
    cached: Math.floor(requests / (2 + (agent % 3))),
    balance: ((agent % 11) - 5) * 0.3 * 10 ** (agent % 4),
  };
}

/** Returns the name of a counter that only one agent has. It shows which of that agent's reports a summary includes. */
export function sequenceMetric(agent: number): string {
  return `sequence_of_${agent}`;
}

/** Puts the series into a report. A simulated script also reads the number of each iteration, up to `highest`. */
export function withRecorded(snapshot: Snapshot, recorded: Recorded, highest: number | null): Snapshot {
  const series = allSeries(recorded);
  if (highest !== null)
    series.push(
      seriesOf(NUMBERS_READ, { scenario: "hits" }, { type: "gauge", value: highest, atMs: 0, min: 0, max: highest }),
    );
  return { ...snapshot, totals: { ...snapshot.totals, series: series.sort(compareSeries) } };
}

/** Returns the requests, checks and custom metrics of a report. */
function allSeries(recorded: Recorded): Series[] {
  const { requests, failed, status, durationMs } = recorded;
  const series = [...customSeries(recorded), ...failureSeries(recorded)];
  const counts = [[200, requests - failed] as const, [status, failed] as const].filter(([, count]) => count > 0);
  const timed = (count: number) => {
    const duration = sketchOf(bucketOf(durationMs), durationMs, count);
    return { unanswered: 0, bytesSent: 0, bytesReceived: 0, duration, latency: duration, waiting: duration };
  };
  for (const [code, count] of counts) {
    const tags = { expected_response: String(code === 200), name: STEP, status: String(code) };
    series.push(seriesOf(REQUESTS, tags, { type: "requests", count, ...timed(count) }));
  }
  return series;
}

function customSeries(recorded: Recorded): Series[] {
  const { agent, sequence, atMs, requests, spent, users, queue, cached, balance } = recorded;
  const tags = { shard: String(agent % 5) };
  const balances = trendSketch([[trendBucketOf(balance), requests]], balance * requests, balance, balance);
  return [
    seriesOf(sequenceMetric(agent), {}, { type: "counter", sum: sequence }),
    seriesOf("spent", tags, { type: "counter", sum: spent }),
    seriesOf("queue", tags, { type: "gauge", value: queue, atMs, min: queue, max: queue }),
    seriesOf("cached", tags, { type: "rate", hits: cached, total: requests }),
    seriesOf("balance", tags, { type: "trend", sketch: balances }),
    // The user's number comes first, so that every agent has keys that are kept and keys that are folded.
    ...Array.from({ length: users }, (_, user) =>
      seriesOf("spent", { ...tags, user: `${user}-${agent}` }, { type: "counter", sum: 1 }),
    ),
  ];
}

function failureSeries({ requests, failed, status, reason, sample }: Recorded): Series[] {
  const check = seriesOf(
    CHECKS,
    { check: "ok", name: STEP },
    { type: "rate", hits: requests - failed, total: requests },
  );
  const tags = { kind: "status", name: STEP, reason, status: String(status) };
  return failed === 0 ? [check] : [check, seriesOf(FAILURES, tags, { type: "failures", count: failed, sample })];
}

const UNRESERVED = new Set(["shard", "user", "reason"]);

/** The tags must be given in alphabetical order. */
function seriesOf(metric: string, tags: Readonly<Record<string, string>>, value: SeriesValue): Series {
  const list = Object.entries(tags).map(([name, text]) => ({ name, value: text, isReserved: !UNRESERVED.has(name) }));
  return { metric, tags: list, value };
}

function sketchOf(bucket: number, value: number, count: number): SketchData {
  return count === 0 ? EMPTY_SKETCH : { index: [bucket], count: [count], sum: value * count, min: value, max: value };
}
