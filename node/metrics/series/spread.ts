// Defines how the failures of one cause are spread over time, agents, instances, data rows and VUs.
//
// A summary only asks whether nearly all of them share one value. So each load thread reports just its most frequent
// value of each kind, and a merge keeps a few. A count can therefore be too low, but never too high.

/** Kinds are sent by index, so new ones must be appended. */
export const TALLY_KINDS = ["agent", "zone", "instance", "row", "vu"] as const;
export type TallyKind = (typeof TALLY_KINDS)[number];

/** Says that at least `count` failures had the same value. */
export interface Tally {
  readonly kind: TallyKind;
  /** The name of the agent, zone or instance, or the file of the row. */
  readonly name: string;
  /** The line of the row, or the number of the VU. */
  readonly number: number;
  readonly count: number;
  /** The part of all the step's requests that has this value, as far as the load threads can tell, and otherwise 0. */
  readonly share: number;
  /** For an agent, the number of its requests of this step. */
  readonly requests: number;
}

export interface Spread {
  /** The swarm times at which the first and the last failure began. */
  readonly firstMs: number;
  readonly lastMs: number;
  /** The iterations that had such a failure. Failures of one iteration share everything, so they count as one trial. */
  readonly iterations: number;
  readonly tallies: readonly Tally[];
}

/** A value is named only if at least this part of the failures has it. */
export const NEARLY_ALL = 0.9;

/** A merge keeps this many values of each kind. A higher value would make reports larger. */
export const MAX_TALLIES = 8;

export function mergeSpreads(a: Spread, b: Spread): Spread {
  return {
    firstMs: Math.min(a.firstMs, b.firstMs),
    lastMs: Math.max(a.lastMs, b.lastMs),
    iterations: a.iterations + b.iterations,
    tallies: keptTallies([...a.tallies, ...b.tallies]),
  };
}

/** Sums the tallies of each value, and returns the largest of each kind, the largest first. */
export function keptTallies(all: readonly Tally[]): Tally[] {
  const sums = [...Map.groupBy(all, keyOf).values()].map((same) => same.reduce(sumOf));
  sums.sort((a, b) => b.count - a.count || (keyOf(a) < keyOf(b) ? -1 : 1));
  return TALLY_KINDS.flatMap((kind) => sums.filter((one) => one.kind === kind).slice(0, MAX_TALLIES));
}

const keyOf = ({ kind, number, name }: Tally): string => `${kind} ${number} ${name}`;

function sumOf(a: Tally, b: Tally): Tally {
  const count = a.count + b.count;
  const isMixed = a.share > 0 && b.share > 0 && a.share !== b.share;
  const share = isMixed ? Math.min(1, (a.share * a.count + b.share * b.count) / count) : Math.max(a.share, b.share);
  return { ...a, count, share, requests: a.requests + b.requests };
}
