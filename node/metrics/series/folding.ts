// Sums the series whose tags the plan does not name, for readers that cannot show them all. Totals and thresholds are the
// same with and without folding, because every tag that they select by is reserved.

import { compareSeries, foldedKey, isEvictable, sortSeries } from "./merge.ts";
import { OTHER, type Series, type SeriesKey, type Tag } from "./series.ts";

/** Up to this many series are not worth folding. With more, small tests would get their live tables less often. */
export const MAX_UNFOLDED = 100;

/** A change costs the sum of one chunk, and every result costs the sum of all chunks' sums. */
const CHUNK_SERIES = 64;

interface Chunk {
  readonly members: readonly Series[];
  readonly sums: readonly Series[];
}

/** Failures keep their names and reasons, which live displays show and which have a small budget of their own. */
export function isFoldable(series: Series): boolean {
  return series.value.type !== "failures" && isEvictable(series);
}

/** Returns a folding that keeps the first values of each tag, so that a series never changes its folded key. */
export function foldingBeyond(maxValues: number): Folding {
  const kept = new Map<string, Set<string>>();
  const isKept = ({ name, value, isReserved }: Tag): boolean => {
    if (isReserved) return true;
    const values = kept.getOrInsertComputed(name, () => new Set());
    return (values.size < maxValues ? values.add(value) : values).has(value);
  };
  return new Folding(0, (series) => {
    if (!isFoldable(series) || series.tags.every(isKept)) return null;
    return { metric: series.metric, tags: series.tags.map((tag) => (isKept(tag) ? tag : { ...tag, value: OTHER })) };
  });
}

/** Folds successive versions of one sorted list. It reads only the series that are other objects than last time. */
export class Folding {
  readonly #maxUnfolded: number;
  readonly #keyOf: (series: Series) => SeriesKey | null;
  #list: readonly Series[] = [];
  #folded: readonly Series[] = [];
  readonly #unfoldable = new Set<Series>();
  readonly #chunks = new Set<Chunk>();
  readonly #chunkOf = new Map<Series, Chunk>();
  /** These series are too few for another chunk. */
  readonly #loose = new Set<Series>();

  /** `keyOf` returns the key under which a series is summed, or null if it stays as it is. */
  constructor(maxUnfolded = MAX_UNFOLDED, keyOf = (series: Series) => (isFoldable(series) ? foldedKey(series) : null)) {
    this.#maxUnfolded = maxUnfolded;
    this.#keyOf = keyOf;
  }

  /** This many series of the last list were foldable. */
  get count(): number {
    return this.#chunkOf.size + this.#loose.size;
  }

  /** Returns the list itself if it has few foldable series. */
  of(list: readonly Series[]): readonly Series[] {
    if (list === this.#list) return this.#folded;
    for (const series of this.#replace(list)) (this.#keyOf(series) ? this.#loose : this.#unfoldable).add(series);
    if (this.count <= this.#maxUnfolded) return (this.#folded = list);
    const folded = (series: Series): Series => ({ ...this.#keyOf(series)!, value: series.value });
    const loose = [...this.#loose];
    while (loose.length >= CHUNK_SERIES) {
      const members = loose.splice(0, CHUNK_SERIES);
      const chunk = { members, sums: sortSeries(members.map(folded)) };
      this.#chunks.add(chunk);
      for (const series of members) {
        this.#chunkOf.set(series, chunk);
        this.#loose.delete(series);
      }
    }
    const sums = [...this.#chunks].flatMap((chunk) => chunk.sums);
    return (this.#folded = sortSeries([...this.#unfoldable, ...sums, ...loose.map(folded)]));
  }

  /** Removes the series that the new list lacks, and returns those that it adds. */
  #replace(list: readonly Series[]): Series[] {
    const before = this.#list;
    const added: Series[] = [];
    let i = 0;
    for (const series of list) {
      while (i < before.length && before[i] !== series && compareSeries(before[i]!, series) <= 0)
        this.#remove(before[i++]!);
      if (before[i] === series) i++;
      else added.push(series);
    }
    while (i < before.length) this.#remove(before[i++]!);
    this.#list = list;
    return added;
  }

  /** Nothing can be taken out of a sum, so the other members of the chunk are summed again. */
  #remove(series: Series): void {
    const chunk = this.#chunkOf.get(series);
    if (chunk !== undefined) this.#chunks.delete(chunk);
    for (const member of chunk?.members ?? []) {
      this.#chunkOf.delete(member);
      this.#loose.add(member);
    }
    this.#loose.delete(series);
    this.#unfoldable.delete(series);
  }
}
