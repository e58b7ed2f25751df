// Measures how evenly requests arrived, by the target's own clock.

export interface Pacing {
  /**
   * These percentiles say how far each response lagged behind an even schedule. The schedule is the latest one that no
   * response precedes, so an even stream has zero lag.
   */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** This is the coefficient of variation of the request counts per 10 ms. A perfectly even stream has 0. */
  readonly variation: number;
}

const BIN_SECONDS = 0.01;

/** Computes the pacing of ascending times in seconds. Returns null if there are too few of them. */
export function pacingOf(times: readonly number[], perSecond: number): Pacing | null {
  if (times.length < perSecond / 10 || times.length < 10) return null;
  let ahead = Number.POSITIVE_INFINITY;
  times.forEach((at, i) => (ahead = Math.min(ahead, at - i / perSecond)));
  const late = times.map((at, i) => (at - i / perSecond - ahead) * 1000).sort((a, b) => a - b);
  const at = (q: number) => late[Math.min(late.length - 1, Math.ceil(q * late.length) - 1)]!;
  return { p50Ms: at(0.5), p99Ms: at(0.99), maxMs: late.at(-1)!, variation: variationOf(binned(times)) };
}

/** Counts the requests in each whole 10 ms bin between the first and the last request. */
export function binned(times: readonly number[]): number[] {
  const first = Math.floor(times[0]! / BIN_SECONDS) + 1;
  const last = Math.floor(times.at(-1)! / BIN_SECONDS);
  const bins = new Array<number>(Math.max(0, last - first)).fill(0);
  for (const at of times) {
    const bin = Math.floor(at / BIN_SECONDS + 1e-6) - first;
    if (bin >= 0 && bin < bins.length) bins[bin]!++;
  }
  return bins;
}

export function variationOf(values: readonly number[]): number {
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  const square = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / values.length;
  return Math.sqrt(square) / mean;
}
