// Decides which arrivals a child process starts, and when, if only the process can compute their times.
//
// Each arrival of this agent allows one start, which goes to its oldest arrival. Late arrivals wait in their pool, so they
// survive a crash of the process and move with their VU. They are made up as in plan/schedule/late-backlog.ts.

import type { NumberBatches, Taken } from "../../plan/number-batches.ts";
import { BACKLOG_SECONDS, LATE_LIMIT_MS, MAKE_UP_FRACTION, MIN_BACKLOG } from "../../plan/schedule/late-backlog.ts";

/** The times of the swarm's arrivals from number `first` on. They go on after the last one, to make up late arrivals. */
export interface Upcoming {
  readonly kind: "upcoming";
  readonly pool: number;
  readonly first: number;
  readonly timesMs: readonly number[];
  readonly peakRate: number;
  /** The process still has this many numbers whose start it has missed. */
  readonly spare: number;
  /** True if a start of the last second was delayed. That has used up the excess which a second may have. */
  readonly wasDelayed: boolean;
  /** The value of --late-limit, or null for the default. */
  readonly lateLimitMs: number | null;
}

/** The process starts its lowest number at each of `timesMs`, unless it is more than `limitMs` late. */
export function startsOf(batches: NumberBatches, upcoming: Upcoming) {
  const { pool, first, peakRate } = upcoming;
  const table = batches.ranges.tables[pool]!;
  const { vus, total } = table.pool;
  const take = (): Taken[] => batches.take({ pools: [pool], vu: null, count: 1 });
  const keptFrom = Math.min(first, total) - Math.max(MIN_BACKLOG * vus, BACKLOG_SECONDS * peakRate);
  let dropped = 0;
  while (batches.lowest(pool) < keptFrom && take().length > 0) dropped++;

  const givenMs = upcoming.lateLimitMs ?? LATE_LIMIT_MS;
  // The allowed excess is rounded up to a whole arrival, so at a rate of 1/s an arrival may be a second late.
  const roundedMs = 1000 * (Math.ceil(peakRate * (1 + givenMs / 1000)) / peakRate - 1);
  const limitMs = peakRate < 1000 / givenMs ? roundedMs : givenMs;
  const [timesMs, numbers] = [[] as number[], [] as Taken[]];
  for (const [i, atMs] of upcoming.timesMs.entries()) {
    const k = first + i;
    const turn = k / Math.round(1 / MAKE_UP_FRACTION);
    const hasExtra = k < total && Number.isInteger(turn) && !upcoming.wasDelayed;
    // The turns go round-robin to the VUs, so that only one agent uses each.
    for (const own of hasExtra ? [k, turn] : [k]) {
      if (table.threadOf(own % vus) < 0) continue;
      if (timesMs.length >= upcoming.spare && batches.lowest(pool) <= k) numbers.push(...take());
      if (timesMs.length < upcoming.spare + numbers.length) timesMs.push(atMs);
    }
  }
  return { timesMs, numbers, limitMs, dropped };
}
