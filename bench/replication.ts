// Measures what an agent sends to its replicas, and how far they fall behind, by encoding reports in simulated time.

import { Slowdown } from "../node/core/agreement/failure-detector/slowdown.ts";
import type { Frame } from "../node/core/frame.ts";
import { Members } from "../node/core/membership/members.ts";
import { Outbox } from "../node/core/outbox.ts";
import { Results } from "../node/core/results/results.ts";
import { Chain } from "../node/core/view/chain.ts";
import { AgreedView } from "../node/core/view/view.ts";
import { NO_TOTALS } from "../node/metrics/merge.ts";
import { sortSeries } from "../node/metrics/series/merge.ts";
import { CHECKS, REQUESTS, type Series, type Tag } from "../node/metrics/series/series.ts";
import { BOUNDS, onGrid, type SketchData, sketchCount } from "../node/metrics/sketch.ts";
import { aliveMember } from "./member.ts";

const START_MS = 1_700_000_000_000;
const SECONDS = 180;

export interface ReplicationCost {
  /** This is the sum over all replicas. */
  readonly bytesPerSecond: number;
  /** A crash loses at most this much, since a gather takes the newest replica. */
  readonly newestBehindSeconds: number;
  readonly oldestBehindSeconds: number;
}

/** Returns a bell-shaped sketch with 150 buckets, whose tails have gaps and whose highest count is about `peak`. */
function bell(first: number, peak: number): SketchData {
  const index = Array.from({ length: 150 }, (_, i) => first + i + Math.max(0, i - 135) * 2);
  const count = index.map((_, i) => Math.ceil(peak * Math.exp(-(((i - 60) / 30) ** 2))));
  const sum = onGrid(index.reduce((total, bucket, i) => total + BOUNDS[bucket]! * count[i]!, 0));
  return { index, count, sum, min: BOUNDS[first]!, max: BOUNDS[index.at(-1)!]! };
}

/** Returns the series of steps named "step 0" and so on, each with three different sketches and a check. */
export function busySeries(names: number, peak: number): readonly Series[] {
  const [duration, latency, waiting] = [bell(800, peak), bell(805, peak), bell(790, peak)];
  const count = sketchCount(duration);
  const tag = (name: string, value: string): Tag => ({ name, value, isReserved: true });
  const list = Array.from({ length: names }, (_, i): Series[] => {
    const step = [tag("method", "GET"), tag("name", `step ${i}`), tag("protocol", "http"), tag("scenario", "hits")];
    const sizes = { bytesSent: 120 * count, bytesReceived: 2000 * count };
    return [
      {
        metric: REQUESTS,
        tags: [tag("expected_response", "true"), ...step, tag("status", "200")],
        value: { type: "requests", count, unanswered: 0, ...sizes, duration, latency, waiting },
      },
      {
        metric: CHECKS,
        tags: [tag("check", `step ${i}: status is 200`), ...step],
        value: { type: "rate", hits: count, total: count },
      },
    ];
  });
  return sortSeries(list.flat());
}

/** Reports once a second for three minutes. All of the request names change in every report. */
export function measureReplication(names: number, encode: (frame: Frame) => Uint8Array): ReplicationCost {
  const ids = ["a", "b", "c", "d", "e"];
  const members = new Members();
  const out = new Outbox();
  for (const id of ids) {
    members.merge(aliveMember(id, 0, START_MS));
    if (id !== "a") out.links.add(id);
  }
  const view = AgreedView.of({
    number: 1,
    fromWindow: 0,
    members: ids.map((id) => ({ id, incarnation: 1, weight: 1, fromWindow: 0 })),
  });
  const agreement = {
    lineage: { id: "l", bornMs: 0 },
    view,
    chain: new Chain(view),
    isExcluded: () => false,
    slowdown: new Slowdown(),
  };
  const results = new Results(
    "a",
    { agreement, members, neighbours: ids.slice(1) },
    out,
    () => true,
    () => 0,
  );
  const held = new Map(ids.slice(1).map((id) => [id, 0]));
  let [bytes, newest, oldest] = [0, 0, 0];
  for (let second = 1; second <= SECONDS; second++) {
    const atMs = START_MS + 1000 * second;
    newest = Math.max(newest, second - Math.max(...held.values()));
    oldest = Math.max(oldest, second - Math.min(...held.values()));
    const totals = { ...NO_TOTALS, series: busySeries(names, second) };
    results.own({ run: "r", member: "a", sequence: second, atMs, done: false, totals, points: [] });
    for (let nowMs = atMs; nowMs < atMs + 1000; nowMs = Math.max(nowMs, results.nextMs())) results.turn(nowMs);
    for (const effect of out.take()) {
      if (effect.kind !== "send") continue;
      bytes += encode(effect.frame).length;
      for (const { snapshot } of effect.frame.reports ?? []) held.set(effect.to, snapshot.sequence);
    }
  }
  return { bytesPerSecond: bytes / SECONDS, newestBehindSeconds: newest, oldestBehindSeconds: oldest };
}
