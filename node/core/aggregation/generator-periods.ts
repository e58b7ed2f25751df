// Finds the periods in which load had no owner, no lease, no CPU or no free VU, and gives each the iterations that were
// dropped in it.

import { type Counts, PER_SECOND, slotAt, startMsOf } from "../../metrics/series/per-second.ts";
import { LEASE_WINDOWS, WINDOW_MS } from "../limits.ts";
import { type Chain, chainsOf, countIn, foundOf, slotsOf } from "./chains.ts";
import type { Found, TimelineInput } from "./found-period.ts";
import { allCounts, countsByKey, isOngoing, namesAround, overlap } from "./found-period.ts";
import { waitIn } from "./renewal-periods.ts";
import { compareText } from "./series-table.ts";
import { sum } from "./sums.ts";

/** An agent reports once a second, so on average it has lived this long after its last report. */
const AFTER_REPORT_MS = 500;
/** Agents whose last reports are this close were lost together. */
const TOGETHER_MS = 2000;
/** After an agent's removal, the others may wait this long for its lease to end before they take over its load. */
export const TAKEOVER_MS = (LEASE_WINDOWS + 1) * WINDOW_MS;
/** Drops go on for this long after their cause, until the backlog is gone. */
const RECOVERY_MS = 3000;
const MIN_LATE = 10;

const OF_CPU = ["late"];
const OF_RESOURCES = ["no_connection"];
const OF_VUS = ["max_vus", "vus_elsewhere"];

/** `ofTarget` gains the iterations that were dropped because requests waited for the target. */
export function generatorPeriodsOf(
  input: TimelineInput,
  ofTarget: readonly Found[],
  renewals: readonly Found[],
): Found[] {
  const drops = countsByKey(input, PER_SECOND.dropped);
  const lost = lostAgentsOf(input);
  const absent = [...lost, ...withoutQuorum(input, lost)];
  const waits = ofTarget.filter(
    ({ kind, detail, hasWaited }) => kind !== "errors" || detail === "timeout" || detail === "status 504" || hasWaited,
  );
  for (const one of renewals)
    one.wait = waitIn(
      one,
      absent.filter(({ kind }) => kind === "no_quorum"),
    );
  const held = [...absent, ...renewals.filter(({ wait }) => wait !== null)];
  const overloaded = overloadedOf(input, dropsOf(drops, OF_CPU), held);
  const limited = (kind: Found["kind"], reasons: readonly string[], causes: readonly Found[]): Found[] => {
    const own = withoutEffectsOf(causes, dropsOf(drops, reasons), kind === "vu_limit");
    return chainsOf(own).map((chain) => ({
      ...foundOf(kind, chain, input),
      detail: mostFrequent(reasons, (reason) => countIn(drops.get(reason), chain)),
      missedIterations: countIn(own, chain),
      withoutVu: kind === "vu_limit" ? countIn(own, chain) : 0,
    }));
  };
  return [
    ...absent,
    ...overloaded,
    ...limited("overloaded", OF_RESOURCES, waits),
    ...limited("vu_limit", OF_VUS, [...waits, ...overloaded.filter(isEvident), ...held]),
  ];
}

/** Returns false for an overload whose only sign is a few late iterations, as on any busy machine. */
export function isEvident({ kind, count, detail, missedIterations = 0 }: Found): boolean {
  return kind !== "overloaded" || count !== undefined || detail !== undefined || missedIterations >= MIN_LATE;
}

function lostAgentsOf(input: TimelineInput): Found[] {
  const groups: { agent: string; fromMs: number; untilMs: number }[][] = [];
  const all = input.unreported.map(({ agent, afterSeconds, maxSeconds }) => ({
    agent,
    fromMs: 1000 * afterSeconds + Math.min(AFTER_REPORT_MS, 500 * maxSeconds),
    untilMs: 1000 * (afterSeconds + maxSeconds),
  }));
  for (const one of all.sort((a, b) => a.fromMs - b.fromMs || compareText(a.agent, b.agent))) {
    const group = groups.at(-1);
    if (group !== undefined && one.fromMs - group[0]!.fromMs < TOGETHER_MS) group.push(one);
    else groups.push([one]);
  }
  return groups.map((group) => {
    const untilMs = input.hasEmptyZone ? input.elapsedMs : Math.max(...group.map((one) => one.untilMs));
    const names = group.map(({ agent }) => agent);
    const { fromMs } = group[0]!;
    return { kind: "agent_lost", fromMs, untilMs, names, count: names.length, isOngoing: isOngoing(untilMs, input) };
  });
}

function withoutQuorum(input: TimelineInput, lost: readonly Found[]): Found[] {
  const counts = allCounts(input, PER_SECOND.noLease);
  return chainsOf(counts).map((chain) => {
    const agents = agentsIn(chain, counts, PER_SECOND.noLease, input);
    const gone = sum(lost.filter((one) => overlap(one, chain)).map(({ count }) => count!));
    const isTotal = 2 * (agents.count + gone) >= input.membersAt(chain.fromMs);
    return { ...foundOf("no_quorum", chain, input), ...(isTotal ? { isTotal, count: agents.count } : agents) };
  });
}

/** What falls due while an agent has no lease, or while VUs move, is dropped as late without any shortage of CPU. */
function overloadedOf(input: TimelineInput, late: Counts, absent: readonly Found[]): Found[] {
  const [paused, busy] = [allCounts(input, PER_SECOND.paused), allCounts(input, PER_SECOND.busy)];
  const short = added([paused, busy]);
  const [inShortage, others] = split(late, (slot) => short.has(slot) || short.has(slot + 1));
  const own = added([inShortage, withoutEffectsOf(absent, others)]);
  const behind = allCounts(input, PER_SECOND.behind);
  let earliest = 0;
  return chainsOf(added([short, own])).map((chain) => {
    const isPaused = countIn(paused, chain) > countIn(busy, chain);
    const [counts, metric] = isPaused ? [paused, PER_SECOND.paused] : [busy, PER_SECOND.busy];
    // A generator falls behind for some time before its first arrival expires.
    let { first } = chain;
    if (!isPaused) while (first > earliest && behind.has(first - 1)) first--;
    earliest = chain.last + 1;
    return {
      ...foundOf("overloaded", { ...chain, fromMs: startMsOf(first) }, input),
      ...(countIn(short, chain) > 0 && agentsIn(chain, counts, metric, input)),
      ...(isPaused && { detail: "paused" }),
      missedIterations: countIn(own, chain),
    };
  });
}

/**
 * Gives the drops that began during one of `causes` to that cause, for as long as it lasts, and returns the others. Drops
 * that had begun before it have another cause.
 */
function withoutEffectsOf(causes: readonly Found[], drops: Counts, lackVus = false): Counts {
  const rest = new Map(drops);
  const reachOf = ({ kind, untilMs, wait, slowMs = 0 }: Found): number =>
    (wait?.untilMs ?? untilMs) + slowMs + RECOVERY_MS + (kind === "agent_lost" ? TAKEOVER_MS : 0);
  for (const { first, last } of chainsOf(drops)) {
    const covers = (one: Found, slot: number): boolean =>
      slotAt(one.fromMs) - 1 <= slot && startMsOf(slot) < reachOf(one);
    for (let slot = first; slot <= last; slot++) {
      const cause = causes.find((one) => covers(one, slot));
      if (cause === undefined) break;
      const count = rest.get(slot) ?? 0;
      cause.missedIterations = (cause.missedIterations ?? 0) + count;
      if (lackVus) cause.withoutVu = (cause.withoutVu ?? 0) + count;
      rest.delete(slot);
    }
  }
  return rest;
}

/** The names are left out if more agents had such a time somewhere around this one than were in it at once. */
function agentsIn(
  chain: Chain,
  counts: Counts,
  metric: string,
  input: TimelineInput,
): { count: number; names: string[] } {
  const count = slotsOf(chain).reduce((most, slot) => Math.max(most, counts.get(slot) ?? 0), 0);
  const members = namesAround(chain, input, metric);
  return { count, names: members.length === count ? members.map(input.nameOf).sort(compareText) : [] };
}

const dropsOf = (drops: ReadonlyMap<string, Counts>, reasons: readonly string[]): Counts =>
  added(reasons.map((reason) => drops.get(reason) ?? new Map()));

const mostFrequent = (names: readonly string[], countOf: (name: string) => number): string =>
  names.reduce((most, name) => (countOf(name) > countOf(most) ? name : most));

function added(all: readonly Counts[]): Counts {
  const sums = new Map<number, number>();
  for (const [slot, count] of all.flatMap((counts) => [...counts])) sums.set(slot, (sums.get(slot) ?? 0) + count);
  return new Map([...sums].sort(([a], [b]) => a - b));
}

function split(counts: Counts, isFirst: (slot: number) => boolean): [Counts, Counts] {
  const { first = [], second = [] } = Object.groupBy(counts, ([slot]) => (isFirst(slot) ? "first" : "second"));
  return [new Map(first), new Map(second)];
}
