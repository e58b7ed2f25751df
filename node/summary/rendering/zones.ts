// Prepares the results by zone for display, each with the thresholds that select it.

import type { Summary, ThresholdResult, Trend, ZoneSummary } from "../../core/summary-type.ts";
import { readTagList } from "../../plan/syntax/tag-list.ts";
import { duration, percent } from "../format.ts";
import { measuredText, trendOf } from "../metrics.ts";
import { byGravity, select, type Selection } from "../selection.ts";
import { isFailing } from "../state.ts";

export interface ZoneRow extends ZoneSummary {
  readonly name: string;
  /** The zone's name, or "(no zone)" for agents without a zone. */
  readonly label: string;
  /** This is null if no request of the zone has a duration. */
  readonly trend: Trend | null;
  /** This is the zone's p(95) as a fraction of the highest one. */
  readonly relativeP95: number;
  /** The zone's problems, the most serious first. */
  readonly problems: readonly { readonly tone: "bad" | "warn"; readonly text: string }[];
}

/** Selects the zones that have problems, have the most failures or are slowest. A run in a single zone gets no rows. */
export function selectZones(summary: Summary, limit = Number.POSITIVE_INFINITY): Selection<ZoneRow> {
  const { zones = {} } = summary;
  const crossed = Map.groupBy(byGravity(summary.thresholds.filter(({ ok }) => !ok)), (each) => zoneOf(each, zones));
  const p95Ms = (zone: ZoneSummary): number => trendOf(zone, "http_req_duration")?.["p(95)"] ?? 0;
  const highestMs = Math.max(0, ...Object.values(zones).map(p95Ms));
  const rows = Object.entries(zones).map(([name, zone]): ZoneRow => {
    const trend = trendOf(zone, "http_req_duration");
    const problems = (crossed.get(name) ?? []).map((result) => ({
      tone: isFailing(result) ? ("bad" as const) : ("warn" as const),
      text: `${result.metric} must be ${result.expression}, and is ${measuredText(result, summary)}`,
    }));
    return {
      ...zone,
      name,
      label: name || "(no zone)",
      trend: trend?.count ? trend : null,
      relativeP95: highestMs === 0 ? 0 : p95Ms(zone) / highestMs,
      problems: zone.withoutAgents ? [{ tone: "bad", text: "lost all its agents" }, ...problems] : problems,
    };
  });
  return select(
    rows.sort((a, b) => (b.share ?? 0) - (a.share ?? 0)),
    limit,
    ({ problems }) => problems.length,
    ({ requests }) => requests.failed,
    p95Ms,
  );
}

function zoneOf({ metric }: ThresholdResult, zones: object): string | undefined {
  const [, tags = ""] = /\{(.*)\}/s.exec(metric) ?? [];
  const read = readTagList(tags, (tag, value) => tag === "zone" && Object.hasOwn(zones, value));
  return read.ok ? read.value.tags["zone"] : undefined;
}

export interface ZoneColumn {
  readonly title: string;
  readonly value: (row: ZoneRow) => number | null;
  readonly text: (row: ZoneRow) => string;
}

/** Returns the figures that every table of zones has, so that the outputs agree. */
export function zoneColumns({ zones = {} }: Summary, statistics: readonly (keyof Trend)[]): ZoneColumn[] {
  const all = Object.values(zones);
  const total = all.reduce((sum, { requests }) => sum + requests.total, 0);
  const column = (title: string, value: ZoneColumn["value"], format: (value: number) => string): ZoneColumn => ({
    title,
    value,
    text: (row) => (value(row) === null ? "-" : format(value(row)!)),
  });
  return [
    {
      title: "agents",
      value: ({ agents, peakAgents = agents }) => peakAgents,
      text: ({ agents, peakAgents }) => (peakAgents === undefined ? `${agents}` : `${peakAgents} (${agents} in all)`),
    },
    ...(all.some(({ share }) => share !== undefined) ? [column("planned", ({ share = 0 }) => share, percent)] : []),
    column("sent", ({ requests }) => (total === 0 ? null : requests.total / total), percent),
    column("count", ({ requests }) => requests.total, String),
    column("failed", ({ requests }) => (requests.failed === 0 ? null : requests.failed / requests.total), percent),
    ...statistics.map((name) => column(name, ({ trend }) => trend?.[name] ?? null, duration)),
  ];
}
