// Computes the measurements of a run from the target's access log, with pure functions.
//
// Unlike a real swarm, the agents here share the cores of one host, and the measurements allow for that. If a timer
// thread sees the host stall for S ms, then S ms' worth of requests may arrive in the next window. Agents that wait W
// ms for a core correctly drop W ms' worth of requests.
//
// That never hides a missing agent. With forty agents, the takeover of a single one may read up to 0.75 s too low, so
// the table has the uncorrected values in brackets.

import type { Hit } from "./nginx-log.ts";

export const WINDOW_MS = 1000;
/** A window counts as full if it has this fraction of the arrivals that were due in it. */
const FULL = 0.99;
/** A request that arrives more than this long after its due time counts as missing. */
const ON_TIME_MS = 1000;
/** At most this much CPU wait is excused per window, because most waits are short and drop no requests. */
const MAX_EXCUSED_MS = 50;
/**
 * A window that lacks more than this fraction of one agent's share is never excused, so that CPU wait cannot hide a
 * crash.
 */
const MAX_OF_A_SHARE = 0.75;

/**
 * Returns the milliseconds that the host cost the agents in an interval, as its longest stall or as their mean CPU
 * wait.
 */
export type TakenMs = (fromMs: number, toMs: number) => number;

export interface Schedule {
  /** The due time of arrival 0, in milliseconds since the epoch. */
  readonly startMs: number;
  /** The swarm's total rate in arrivals per second. */
  readonly rate: number;
  /** The maximum number of agents that share the rate. */
  readonly agents: number;
}

export interface Worst {
  /** The number of requests in the busiest window divided by the planned number. */
  readonly ratio: number;
  /** The ratio of the busiest window after allowing for requests that host stalls pushed into it. */
  readonly excused: number;
}

/** Finds the busiest sliding second that ends between `fromMs` and `toMs`. `hits` must be sorted by time. */
export function worstSecond(hits: readonly Hit[], fromMs: number, toMs: number, rate: number, stall: TakenMs): Worst {
  let [ratio, excused] = [0, 0];
  let first = 0;
  for (const [last, { atMs }] of hits.entries()) {
    while (hits[first]!.atMs <= atMs - WINDOW_MS) first++;
    if (atMs < fromMs || atMs >= toMs) continue;
    const count = last - first + 1;
    const planned = (rate * WINDOW_MS) / 1000;
    ratio = Math.max(ratio, count / planned);
    excused = Math.max(excused, count / (planned * (1 + stall(atMs - 2 * WINDOW_MS, atMs) / WINDOW_MS)));
  }
  return { ratio, excused };
}

/** Counts the requests between `fromMs` and `toMs` that repeat an earlier arrival. */
export function twice(hits: readonly Hit[], fromMs: number, toMs: number): number {
  const seen = new Set<number>();
  let repeated = 0;
  for (const { atMs, k } of hits) {
    if (seen.has(k) && atMs >= fromMs && atMs < toMs) repeated++;
    seen.add(k);
  }
  return repeated;
}

export function onTime(hits: readonly Hit[], startMs: number, rate: number): Hit[] {
  return hits.filter(({ k, atMs }) => Math.abs(atMs - startMs - (k * 1000) / rate) < ON_TIME_MS);
}

export interface Recovery {
  /** The time from `fromMs` until every later second is full, or null if the last second is not full. */
  readonly ms: number | null;
  /** The number of arrivals in the emptiest second divided by the planned number. */
  readonly lowest: number;
}

/**
 * Measures how well the arrivals due in an interval kept to the schedule. Each arrival counts once, and only if it was
 * on time.
 */
export function recovery(
  hits: readonly Hit[],
  fromMs: number,
  toMs: number,
  { startMs, rate, agents }: Schedule,
  taken: TakenMs,
): Recovery {
  const dueMs = (k: number): number => startMs + (k * 1000) / rate;
  const from = Math.max(0, Math.ceil(((fromMs - startMs) * rate) / 1000));
  const to = Math.floor(((toMs - startMs) * rate) / 1000);
  const kept = new Uint8Array(Math.max(0, to - from));
  for (const { k } of onTime(hits, startMs, rate)) if (k >= from && k < to) kept[k - from] = 1;
  const window = Math.round((rate * WINDOW_MS) / 1000);
  const maxExcusedMs = Math.max(0, Math.min(MAX_EXCUSED_MS, (MAX_OF_A_SHARE / agents - (1 - FULL)) * WINDOW_MS));
  let count = 0;
  let lowest = 1;
  let lastLow: number | null = null;
  for (let i = 0; i < kept.length; i++) {
    count += kept[i]! - (i >= window ? kept[i - window]! : 0);
    if (i < window - 1) continue;
    lowest = Math.min(lowest, count / window);
    const first = from + i - window + 1;
    const takenMs = Math.min(maxExcusedMs, taken(dueMs(first), dueMs(first) + WINDOW_MS));
    if (count + (takenMs * rate) / 1000 < FULL * window) lastLow = first;
  }
  if (lastLow === null) return { ms: 0, lowest };
  const ms = dueMs(lastLow + 1) - fromMs;
  return { ms: lastLow + 1 + window > to ? null : ms, lowest };
}

/** Returns the time from `instantMs` to the last request, or 0 if none came later. `hits` must be sorted by time. */
export function lastAfter(hits: readonly Hit[], instantMs: number): number {
  return Math.max(0, (hits.at(-1)?.atMs ?? 0) - instantMs);
}
