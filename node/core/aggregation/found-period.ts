// What the detectors of the timeline share: what they read, and the form in which they return a period.

import { type Counts, countsOf, WHERE } from "../../metrics/series/per-second.ts";
import { type Gauge, OTHER } from "../../metrics/series/series.ts";
import type { Plan } from "../../plan/types.ts";
import type { IterationCounts, Period, Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { compareText, tagOf } from "./series-table.ts";
import type { VuLedger } from "./vu-time.ts";

/** A period that was last seen longer ago than this has ended. Reports are up to two seconds old. */
export const MAX_AGE_MS = 3000;

/** All times of the timeline count from the start of the run. */
export interface TimelineInput {
  readonly plan: Plan;
  readonly merged: Merged;
  readonly agents: Summary["agents"];
  readonly unreported: NonNullable<Summary["unreported"]>;
  readonly iterations: IterationCounts;
  readonly vuLedger: VuLedger | null;
  /** True if nobody has taken over the load of some lost agents, because their zone has no others. */
  readonly hasEmptyZone: boolean;
  readonly elapsedMs: number;
  /** The length of one interval of the time series. */
  readonly widthMs: number;
  readonly isFinal: boolean;
  membersAt(atMs: number): number;
  nameOf(member: string): string;
}

export interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

type Details = Pick<Period, "count" | "detail" | "share" | "slowMs" | "usualMs">;

export interface Found extends Span, Details {
  readonly kind: Period["kind"];
  readonly names?: readonly string[];
  readonly isTotal?: boolean;
  readonly isOutage?: boolean;
  readonly isOngoing: boolean;
  /** The load that a period has cost is known only once all periods are. */
  missedIterations?: number;
  missedVuMs?: number;
  withoutVu?: number;
}

export const lengthOf = ({ fromMs, untilMs }: Span): number => untilMs - fromMs;
export const overlap = (a: Span, b: Span): boolean => a.fromMs < b.untilMs && b.fromMs < a.untilMs;
export const overlapMs = (a: Span, b: Span): number =>
  Math.max(0, Math.min(a.untilMs, b.untilMs) - Math.max(a.fromMs, b.fromMs));

/** The reports of a run that has ended are complete, so a period must reach its last second. */
export function isOngoing(untilMs: number, { elapsedMs, isFinal }: TimelineInput): boolean {
  return elapsedMs - untilMs <= (isFinal ? 1000 : MAX_AGE_MS);
}

/** Returns the counts of one of `PER_SECOND` for each of its keys. */
export function countsByKey({ merged }: TimelineInput, metric: string): Map<string, Counts> {
  const groups = [...merged.readings.tableOf(metric).by("key")].sort(([a], [b]) => compareText(a, b));
  return new Map(groups.map(([key, pages]) => [key, countsOf(pages)]));
}

export function allCounts({ merged }: TimelineInput, metric: string): Counts {
  return countsOf(merged.readings.tableOf(metric).all);
}

/** Returns the endpoints or agents whose first and last events of this kind lie around some part of `span`. */
export function namesAround(span: Span, { merged }: TimelineInput, metric: string, key = ""): string[] {
  const names = merged.readings
    .tableOf(WHERE)
    .select({ of: metric, key })
    .filter(({ value }) => (value as Gauge).min < span.untilMs + 1000 && (value as Gauge).max > span.fromMs - 1000)
    .map((series) => tagOf(series, "name"));
  return names.includes(OTHER) ? [] : names.sort(compareText);
}
