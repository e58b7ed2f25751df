// Computes the results by zone.
//
// A `zone` tag on every series would multiply the series by the number of zones, and could clash with a user's tag.
// Instead, each agent also reports its totals in a few extra series that name its zone and merge like any others.

import type { Snapshot } from "../../metrics/results.ts";
import { type Counter, INTERNAL_PREFIX, type Series } from "../../metrics/series/series.ts";
import type { Plan } from "../../plan/types.ts";
import type { MemberId, MemberRecord, RunRecord } from "../records.ts";
import type { Summary, ZoneSummary } from "../summary-type.ts";
import { merge, NOTHING_ADDED_UP } from "./merge-reports.ts";
import { round, trendOf } from "./metrics.ts";
import { countOf, type Reading, type Readings, responseTimesOf, zoneKeyOf } from "./readings.ts";
import { compareText } from "./series-table.ts";
import { sum } from "./sums.ts";

const COUNTS = ["count", "failed", "unanswered"] as const;
const TRENDS = ["duration", "latency", "waiting"] as const;
const EMPTY_ZONE = `${INTERNAL_PREFIX}empty`;

/** Returns an agent's extra series for its zone: its request totals, and the values for that zone's thresholds. */
export function zoneSeries({ spec: { plan }, control }: RunRecord, snapshot: Snapshot, zone: string): Series[] {
  const { readings, readingsFor } = merge(plan, [{ ...snapshot, points: [] }], NOTHING_ADDED_UP, control.stopReason);
  const series = new Map<string, Series>();
  const add = (metric: string, value: Reading | null, tags = {}): void => {
    const key = zoneKeyOf(metric, { ...tags, zone });
    if (value !== null) series.set(JSON.stringify(key), { ...key, value: unpacked(value) });
  };
  const { all } = readings.requests;
  for (const field of COUNTS) add(INTERNAL_PREFIX + field, { type: "counter", sum: countOf(all, field) });
  for (const field of TRENDS) add(INTERNAL_PREFIX + field, { type: "trend", sketch: responseTimesOf(all, field) });
  for (const { metric, tags } of plan.thresholds) {
    const { zone: selected, ...others } = tags;
    if (selected !== zone) continue;
    const source = readings.sourceOf(metric, tags);
    add(source, readingsFor(tags).read(source, others), others);
  }
  return [...series.values()];
}

/** Unpacks a histogram into plain arrays, because trends are packed differently from requests on the wire. */
function unpacked(reading: Reading): Reading {
  if (reading.type !== "trend") return reading;
  const { index, count, sum, min, max } = reading.sketch;
  return { type: "trend", sketch: { index, count, sum, min, max } };
}

/** Returns the series with which an agent reports that a view had no member in a zone. */
export function emptyZoneSeries(zone: string): Series {
  return { ...zoneKeyOf(EMPTY_ZONE, { zone }), value: { type: "counter", sum: 1 } };
}

/** Returns the peak number of simultaneous members. A leave and a join at the same instant do not overlap. */
function peakOf(members: readonly MemberRecord[]): number {
  const starts = Float64Array.from(members, ({ fromMs }) => fromMs).sort();
  const ends = Float64Array.from(members, ({ untilMs }) => untilMs).sort();
  let gone = 0;
  return starts.reduce((peak, atMs, i) => {
    while (gone < ends.length && ends[gone]! <= atMs) gone++;
    return Math.max(peak, i + 1 - gone);
  }, 0);
}

/** `taking` lists the members that took part. `finished` holds those that completed the run, or is null while it runs. */
export function zonesOf(
  { zones = [] }: Plan,
  readings: Readings,
  taking: readonly MemberRecord[],
  finished: ReadonlySet<MemberId> | null,
): Pick<Summary, "zones"> {
  const agents = Map.groupBy(taking, ({ zone }) => zone);
  const weights = new Map(zones.map(({ name, weight }) => [name, weight]));
  const names = [...new Set([...agents.keys(), ...weights.keys()])].sort(compareText);
  if (names.length < 2) return {};
  const rowOf = (zone: string): ZoneSummary => {
    const own = agents.get(zone) ?? [];
    const read = (field: string): Reading | null => readings.ofZone(INTERNAL_PREFIX + field, { zone });
    const count = (field: string): number => (read(field) as Counter | null)?.sum ?? 0;
    const trends = TRENDS.flatMap((field) => {
      const reading = read(field);
      return reading?.type === "trend" ? [[`http_req_${field}`, { type: "trend", ...trendOf(reading.sketch) }]] : [];
    });
    // Also check whether any agent of the zone finished. If their loss broke the quorum, they are still in the view.
    const isGone = finished !== null && taking.length > 0 && !own.some(({ id }) => finished.has(id));
    const wasEmpty = weights.has(zone) && (isGone || readings.ofZone(EMPTY_ZONE, { zone }) !== null);
    const peakAgents = peakOf(own);
    return {
      agents: own.length,
      ...(peakAgents < own.length && { peakAgents }),
      ...(weights.size > 0 && { share: round((weights.get(zone) ?? 0) / sum([...weights.values()])) }),
      requests: { total: count("count"), failed: count("failed") },
      metrics: Object.fromEntries(trends),
      ...(wasEmpty && { withoutAgents: true }),
    };
  };
  return { zones: Object.fromEntries(names.map((zone) => [zone, rowOf(zone)])) };
}
