// The reference for the load of a swarm: one k6 that is never paused, with a schedule and a pool of VUs. It shares no
// code with the product. Times count from the start of the run.

/** From `atMs` on, this many iterations a second are due. */
export interface RateStep {
  readonly atMs: number;
  readonly perSecond: number;
}

/** Returns how long the `k`-th iteration takes if it starts at `atMs`. */
export type DurationOf = (k: number, atMs: number) => number;

/** Returns the times at which iterations are due. */
export function scheduleOf(steps: readonly RateStep[], durationMs: number): number[] {
  const timesMs: number[] = [];
  let dueBefore = 0;
  for (const [i, { atMs, perSecond }] of steps.entries()) {
    const untilMs = Math.min(durationMs, steps[i + 1]?.atMs ?? durationMs);
    const due = dueBefore + (Math.max(0, untilMs - atMs) * perSecond) / 1000;
    while (timesMs.length < due - 1e-9) timesMs.push(atMs + (1000 * (timesMs.length - dueBefore)) / perSecond);
    dueBefore = due;
  }
  return timesMs;
}

/**
 * Returns for each arrival whether it starts. It does if any VU is free, and is dropped otherwise. With `isBound`, arrival k
 * needs VU k mod `vus`.
 */
export function startsOfSchedule(
  timesMs: readonly number[],
  vus: number,
  durationOf: DurationOf,
  isBound = false,
): boolean[] {
  const freeAtMs = new Array<number>(vus).fill(0);
  let started = 0;
  return timesMs.map((atMs, k) => {
    const vu = freeAtMs.findIndex((freeMs, each) => freeMs <= atMs && (!isBound || each === k % vus));
    if (vu >= 0) freeAtMs[vu] = atMs + durationOf(started++, atMs);
    return vu >= 0;
  });
}

/** Each VU starts an iteration as soon as its last one has ended. */
export function startedInLoops(durationMs: number, vus: number, durationOf: DurationOf): number {
  let started = 0;
  for (let vu = 0; vu < vus; vu++) for (let atMs = 0; atMs < durationMs;) atMs += durationOf(started++, atMs);
  return started;
}
