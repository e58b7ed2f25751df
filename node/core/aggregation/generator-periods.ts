// Finds the periods in which load had no owner, no lease, no CPU or no free VU, and says which period each dropped iteration
// belongs to.

import { type Counts, PER_SECOND, slotAt, startMsOf } from "../../metrics/series/per-second.ts";
import { LEASE_WINDOWS, WINDOW_MS } from "../limits.ts";
import { type Chain, chainsOf, timesOf } from "./chains.ts";
import type { Cost, Found, TimelineInput } from "./found-period.ts";
import { allCounts, countIn, countsByKey, isOngoing, namesAround, overlap, slotsOf } from "./found-period.ts";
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

const OF_VUS = ["max_vus", "vus_elsewhere"];

/** Returns the periods in which agents were lost or had no quorum. */
export function absencesOf(input: TimelineInput): Found[] {
  const lost = lostAgentsOf(input);
  return [...lost, ...withoutQuorum(input, lost)];
}

/** Gives each drop to the period among `others` that explains it, or else to a shortage of CPU, resources or VUs. */
export function shortagesOf(input: TimelineInput, others: readonly Found[]): { shortages: Found[]; costs: Cost[] } {
  const drops = countsByKey(input, PER_SECOND.dropped);
  const dropsOf = (...reasons: string[]): Counts => added(reasons.map((reason) => drops.get(reason) ?? new Map()));
  const [waits, held] = [others.filter(keepsRequests), others.filter(withholdsLoad)];
  const ofCpu = overloadedOf(input, dropsOf("late"), held);
  const ofResources = divided(dropsOf("no_connection"), waits, (chain) => ({
    kind: "overloaded",
    ...timesOf(chain, input),
    detail: "no_connection",
    isEvident: true,
  }));
  const overloads = ofCpu.own.map(({ period }) => period).filter((one) => one.kind === "overloaded" && one.isEvident);
  const ofVus = divided(dropsOf(...OF_VUS), [...waits, ...overloads, ...held], (chain) => ({
    kind: "vu_limit",
    ...timesOf(chain, input),
    detail: OF_VUS.reduce((a, b) => (countIn(drops.get(b), chain) > countIn(drops.get(a), chain) ? b : a)),
  }));
  const withoutVu = [...ofVus.own, ...ofVus.effects].map((cost) => ({
    ...cost,
    withoutVu: cost.missedIterations ?? 0,
  }));
  return {
    shortages: [...ofCpu.own, ...ofResources.own, ...ofVus.own].map(({ period }) => period),
    costs: [...ofCpu.own, ...ofCpu.effects, ...ofResources.own, ...ofResources.effects, ...withoutVu],
  };
}

function keepsRequests(one: Found): boolean {
  if (one.kind === "errors") return one.detail === "timeout" || one.detail === "status 504" || one.hasWaited === true;
  if (one.kind === "unreachable") return one.detail === undefined || one.detail === "timeout";
  return one.kind === "no_answer" || one.kind === "slow" || one.kind === "slowing";
}

export const withholdsLoad = (one: Found): boolean =>
  one.kind === "agent_lost" || one.kind === "no_quorum" || (one.kind === "renewal" && one.wait !== undefined);

/** `own` has the new periods, and `effects` what belongs to earlier ones. */
type Divided = Record<"own" | "effects", Cost[]>;

function divided(drops: Counts, causes: readonly Found[], periodOf: (chain: Chain) => Found): Divided {
  const { rest, effects } = effectsOf(causes, drops);
  return {
    own: chainsOf(rest).map((chain) => ({ period: periodOf(chain), missedIterations: countIn(rest, chain) })),
    effects,
  };
}

function lostAgentsOf(input: TimelineInput): Found<"agent_lost">[] {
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
    return { kind: "agent_lost", fromMs, untilMs, names, count: names.length, ongoing: isOngoing(untilMs, input) };
  });
}

function withoutQuorum(input: TimelineInput, lost: readonly Found<"agent_lost">[]): Found[] {
  const counts = allCounts(input, PER_SECOND.noLease);
  return chainsOf(counts).map((chain) => {
    const agents = agentsIn(chain, counts, PER_SECOND.noLease, input);
    const gone = sum(lost.filter((one) => overlap(one, chain)).map(({ count }) => count));
    const isTotal = 2 * (agents.count + gone) >= input.membersAt(chain.fromMs);
    return {
      kind: "no_quorum",
      ...timesOf(chain, input),
      ...(isTotal ? { total: true, count: agents.count } : agents),
    };
  });
}

/** What falls due while an agent has no lease, or while VUs move, is dropped as late without any shortage of CPU. */
function overloadedOf(input: TimelineInput, late: Counts, absent: readonly Found[]): Divided {
  const [paused, busy] = [allCounts(input, PER_SECOND.paused), allCounts(input, PER_SECOND.busy)];
  const short = added([paused, busy]);
  const [inShortage, others] = split(late, (slot) => short.has(slot) || short.has(slot + 1));
  const { rest, effects } = effectsOf(absent, others);
  const missed = added([inShortage, rest]);
  const behind = allCounts(input, PER_SECOND.behind);
  let earliest = 0;
  const own = chainsOf(added([short, missed])).map((chain): Cost => {
    const isPaused = countIn(paused, chain) > countIn(busy, chain);
    const [counts, metric] = isPaused ? [paused, PER_SECOND.paused] : [busy, PER_SECOND.busy];
    // A generator falls behind for some time before its first arrival expires.
    let { first } = chain;
    if (!isPaused) while (first > earliest && behind.has(first - 1)) first--;
    earliest = chain.last + 1;
    const [isShort, missedIterations] = [countIn(short, chain) > 0, countIn(missed, chain)];
    const period: Found = {
      kind: "overloaded",
      ...timesOf({ ...chain, fromMs: startMsOf(first) }, input),
      ...(isShort && agentsIn(chain, counts, metric, input)),
      ...(isPaused && { detail: "paused" }),
      isEvident: isShort || missedIterations >= MIN_LATE,
    };
    return { period, missedIterations };
  });
  return { own, effects };
}

/** Drops that began during one of `causes` are its effects, for as long as it lasts. Earlier ones have another cause. */
function effectsOf(causes: readonly Found[], drops: Counts): { rest: Counts; effects: Cost[] } {
  const rest = new Map(drops);
  const effects: Cost[] = [];
  for (const { first, last } of chainsOf(drops))
    for (let slot = first; slot <= last; slot++) {
      // A second counts if the cause reaches its middle.
      const period = causes.find(
        (one) => slotAt(one.fromMs) - 1 <= slot && startMsOf(slot) + 500 <= endOf(one) + RECOVERY_MS,
      );
      if (period === undefined) break;
      effects.push({ period, missedIterations: rest.get(slot) ?? 0 });
      rest.delete(slot);
    }
  return { rest, effects };
}

/** Returns the time until which a period keeps load from being sent. */
function endOf(one: Found): number {
  if (one.kind === "renewal") return (one.wait ?? one).untilMs;
  return one.untilMs + (one.kind === "agent_lost" ? TAKEOVER_MS : "slowMs" in one ? one.slowMs : 0);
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

function added(all: readonly Counts[]): Counts {
  const sums = new Map<number, number>();
  for (const [slot, count] of all.flatMap((counts) => [...counts])) sums.set(slot, (sums.get(slot) ?? 0) + count);
  return new Map([...sums].sort(([a], [b]) => a - b));
}

function split(counts: Counts, isFirst: (slot: number) => boolean): [Counts, Counts] {
  const { first = [], second = [] } = Object.groupBy(counts, ([slot]) => (isFirst(slot) ? "first" : "second"));
  return [new Map(first), new Map(second)];
}
