// What the detectors of the timeline share: what they read, and the form in which they return a period.

import { LAST_INTERVAL } from "../../metrics/results.ts";
import { type Counts, countsOf, slotAt, WHERE } from "../../metrics/series/per-second.ts";
import { type Gauge, OTHER } from "../../metrics/series/series.ts";
import { ANSWERS } from "../../metrics/series/silences.ts";
import type { Plan } from "../../plan/types.ts";
import type { IterationCounts, Period, Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { compareText, tagOf } from "./series-table.ts";
import { sum } from "./sums.ts";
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

/** The part of a period of renewal in which the agents of the period `after` waited to resume. */
export type Wait = Span & { readonly after: Found<"no_quorum"> };

type Named = { names: readonly string[] };
type Counted = { count: number; share: number };
type Durations = Named & Counted & { slowMs: number; usualMs: number; spells?: number };

/** What each kind of period says. `Period` describes the fields. */
interface Facts {
  no_answer: Named & { share: number; total?: true; outage: true; isOfOneThread?: boolean };
  /** `hasWaited` is true for errors that came only after a long wait. */
  errors: Named &
    Counted & { detail: string; otherDetails?: string[]; total?: true; outage?: boolean; hasWaited?: boolean };
  slow: Durations;
  slowing: Durations;
  /** `suffered` counts the requests of these agents that got no response, or a very late one. */
  unreachable: Named & Counted & { detail?: string; suffered: number };
  agent_lost: Named & { count: number };
  no_quorum: Partial<Named> & { count: number; total?: true };
  /** `isEvident` is false if the only sign is a few late iterations, as on any busy machine. */
  overloaded: Partial<Named> & { count?: number; detail?: string; isEvident: boolean };
  vu_limit: { detail: string };
  renewal: { count?: number; detail?: string; share: number; wait?: Wait };
  overlap: Pick<Period, "names" | "owner" | "sameTarget" | "took"> & { share: 0 };
}

export type Found<K extends Period["kind"] = Period["kind"]> = {
  [Kind in K]: Readonly<Span & { kind: Kind; ongoing: boolean } & Facts[Kind]>;
}[K];

/** Load that a period has cost. A period may have several such entries. */
export interface Cost extends Pick<Period, "missedIterations" | "missedVuSeconds" | "withoutVu"> {
  readonly period: Found;
}

export const lengthOf = ({ fromMs, untilMs }: Span): number => untilMs - fromMs;
export const overlap = (a: Span, b: Span): boolean => a.fromMs < b.untilMs && b.fromMs < a.untilMs;
export const overlapMs = (a: Span, b: Span): number =>
  Math.max(0, Math.min(a.untilMs, b.untilMs) - Math.max(a.fromMs, b.fromMs));

export const spanOf = (all: readonly Span[]): Span => ({
  fromMs: Math.min(...all.map(({ fromMs }) => fromMs)),
  untilMs: Math.max(...all.map(({ untilMs }) => untilMs)),
});

export const isMostlyIn = (one: Span, other: Span): boolean => 2 * overlapMs(one, other) > lengthOf(one);

/** Returns what is left of a period around `gaps`, which must be in order. Parts may have no length. */
export function partsAround<T extends Span & { readonly ongoing: boolean }>(period: T, gaps: readonly Span[]): T[] {
  const parts: T[] = [];
  let { fromMs } = period;
  for (const gap of gaps) {
    parts.push({ ...period, fromMs, untilMs: gap.fromMs, ongoing: false });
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

export const slotsOf = ({ fromMs, untilMs }: Span): number[] =>
  Array.from({ length: slotAt(untilMs - 1) - slotAt(fromMs) + 1 }, (_, i) => slotAt(fromMs) + i);

export const countIn = (counts: Counts | undefined, span: Span): number =>
  sum(slotsOf(span).map((slot) => counts?.get(slot) ?? 0));

export const sumIn = (perSlot: readonly number[], { fromMs, untilMs }: Span): number =>
  sum(perSlot.slice(slotAt(fromMs), slotAt(untilMs - 1) + 1));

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
export function concurrent<T extends Span & { readonly count: number }>(
  all: readonly T[],
  alike: (a: T, b: T) => boolean = () => true,
): [T, ...T[]][] {
  const groups: [T, ...T[]][] = [];
  const isWith = (a: T, b: T): boolean => 2 * overlapMs(a, b) > Math.max(lengthOf(a), lengthOf(b)) && alike(a, b);
  for (const one of all.toSorted((a, b) => b.count - a.count)) {
    const group = groups.find(([main]) => isWith(main, one));
    if (group === undefined) groups.push([one]);
    else group.push(one);
  }
  return groups;
}
