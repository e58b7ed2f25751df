// What the detectors of the timeline share: what they read, and the form in which they return a period.

import { LAST_INTERVAL } from "../../metrics/results.ts";
import { type Counts, countsOf, slotAt, WHERE } from "../../metrics/series/per-second.ts";
import { type Gauge, OTHER } from "../../metrics/series/series.ts";
import { ANSWERS } from "../../metrics/series/silences.ts";
import type { Plan } from "../../plan/types.ts";
import type { IterationCounts, Period, Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { compareText, tagOf } from "./series-table.ts";
import type { VuLedger } from "./vu-time.ts";

/** A period that was last seen longer ago than this has ended. Reports are up to two seconds old. */
export const MAX_AGE_MS = 3000;
/** Two detectors date one moment up to this far apart. */
export const SLACK_MS = 1500;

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

type Details = Pick<Period, "count" | "detail" | "otherDetails" | "share" | "slowMs" | "usualMs">;
type OfOverlap = Pick<Period, "owner" | "sameTarget" | "took">;

export interface Found extends Span, Details, OfOverlap {
  readonly kind: Period["kind"];
  readonly names?: readonly string[];
  readonly isTotal?: boolean;
  readonly isOutage?: boolean;
  /** True for errors that came only after a long wait. */
  readonly hasWaited?: boolean;
  readonly isOngoing: boolean;
  /** The part of a period of renewal in which the agents of the period `after` waited to resume. */
  wait?: (Span & { readonly after: Found }) | null;
  /** The load that a period has cost is known only once all periods are. */
  missedIterations?: number;
  missedVuMs?: number;
  withoutVu?: number;
  causedBy?: string;
}

export const lengthOf = ({ fromMs, untilMs }: Span): number => untilMs - fromMs;
export const overlap = (a: Span, b: Span): boolean => a.fromMs < b.untilMs && b.fromMs < a.untilMs;
export const overlapMs = (a: Span, b: Span): number =>
  Math.max(0, Math.min(a.untilMs, b.untilMs) - Math.max(a.fromMs, b.fromMs));

export const isMostlyIn = (one: Span, other: Span): boolean => 2 * overlapMs(one, other) > lengthOf(one);

/** Returns what is left of a period around `gaps`, which must be in order. Parts may have no length. */
export function partsAround<T extends Span & { readonly isOngoing: boolean }>(period: T, gaps: readonly Span[]): T[] {
  const parts: T[] = [];
  let { fromMs } = period;
  for (const gap of gaps) {
    parts.push({ ...period, fromMs, untilMs: gap.fromMs, isOngoing: false });
    fromMs = Math.max(fromMs, gap.untilMs);
  }
  return [...parts, { ...period, fromMs }];
}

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

/** Returns the successful requests of each slot. Those of a wider interval are spread evenly over its slots. */
export function successesOf(input: TimelineInput, events: Counts): number[] {
  const { merged, widthMs, elapsedMs } = input;
  const lastSlot = Math.max(slotAt(elapsedMs - 1), [...events.keys()].at(-1) ?? 0);
  const successes = new Array<number>(lastSlot + 1).fill(0);
  for (const { index, requests, failed } of merged.intervals) {
    const untilMs = index === LAST_INTERVAL ? elapsedMs : Math.min(elapsedMs, (index + 1) * widthMs);
    const first = Math.min(lastSlot, slotAt(index * widthMs));
    const last = Math.max(first, slotAt(untilMs - 1));
    for (let slot = first; slot <= last; slot++) successes[slot]! += (requests - failed) / (last - first + 1);
  }
  return successes;
}

export function endpointCountOf({ merged }: TimelineInput): number {
  const names = merged.readings.tableOf(ANSWERS.first).by("endpoint");
  return names.size - Number(names.has(""));
}

/** Groups the periods that cover about the same time and are `alike`. Each group begins with the one of the most requests. */
export function concurrent(all: readonly Found[], alike: (a: Found, b: Found) => boolean = () => true): Found[][] {
  const groups: Found[][] = [];
  const isWith = (a: Found, b: Found): boolean =>
    2 * overlapMs(a, b) > Math.max(lengthOf(a), lengthOf(b)) && alike(a, b);
  for (const one of all.toSorted((a, b) => b.count! - a.count!)) {
    const group = groups.find(([main]) => isWith(main!, one));
    if (group === undefined) groups.push([one]);
    else group.push(one);
  }
  return groups;
}
