// Ranks the periods of a run's timeline, so that the periods that a summary keeps are those that its verdict names first.

interface Ranked {
  readonly kind: string;
  readonly seconds: number;
  readonly share?: number;
}

/** A slow answer is still an answer, so it weighs less than a request that failed or was never sent. */
const WEIGHT_OF_SLOW = 0.5;
/** A period that has cost nothing measurable still ranks by its length. */
const MIN_SHARE = 0.01;

/** Returns the seconds of the whole load that a period has spoilt. */
function seriousnessOf({ kind, seconds, share = 1 }: Ranked): number {
  // What another run has cost is in periods of its own.
  if (kind === "overlap") return 0;
  return seconds * Math.max(MIN_SHARE, share) * (kind === "slow" || kind === "slowing" ? WEIGHT_OF_SLOW : 1);
}

export function mostSeriousFirst<T extends Ranked>(periods: readonly T[]): T[] {
  return periods.toSorted((a, b) => seriousnessOf(b) - seriousnessOf(a));
}
