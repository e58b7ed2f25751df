// Sums ("folds") series that differ only in tag values that are not in the plan, for readers that cannot show them all.
// Totals and thresholds stay the same, because they select by reserved tags, and reserved tags keep their values.

import { ENDPOINT, endpointKeyOf } from "./endpoints.ts";
import { compareSeries, foldedKey, isEvictable, sortSeries } from "./merge.ts";
import { OTHER, type Series, type SeriesKey, type Tag } from "./series.ts";

/** Up to this many series are shown individually. More are summed (folded), which makes live tables update less often. */
export const MAX_UNFOLDED = 100;

/** Series are summed in cached chunks of this size, so a change re-sums only its chunk and then the chunks' sums. */
const CHUNK_SERIES = 64;

interface Chunk {
  readonly members: readonly Series[];
  readonly sums: readonly Series[];
}

/** Returns true if a series may be summed with others. Failure series are exempt: they are few, and are listed live. */
export function isFoldable(series: Series): boolean {
  return series.value.type !== "failures" && isEvictable(series);
}

/** Returns a `Folding` that keeps the first `maxValues` values of each tag, and sums series with later values as `OTHER`. */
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

/** Returns a `Folding` that gives each series of a URL the endpoint as its name, and no tag that says so. */
export function byEndpoint(): Folding {
  return new Folding(0, (series) => {
    const key = endpointKeyOf(series);
    return key && { metric: key.metric, tags: key.tags.filter(({ name }) => name !== ENDPOINT) };
  });
}

/** Folds successive versions of a sorted list of series. It reprocesses only the series objects that were replaced. */
export class Folding {
  readonly #maxUnfolded: number;
  readonly #keyOf: (series: Series) => SeriesKey | null;
  #list: readonly Series[] = [];
  #folded: readonly Series[] = [];
  readonly #unfoldable = new Set<Series>();
  readonly #chunks = new Set<Chunk>();
  readonly #chunkOf = new Map<Series, Chunk>();
  /** The foldable series that are not in a chunk, because there are too few of them to fill one. */
  readonly #loose = new Set<Series>();

  /** `keyOf` returns the key under which a series is summed, or null if it stays as it is. */
  constructor(maxUnfolded = MAX_UNFOLDED, keyOf = (series: Series) => (isFoldable(series) ? foldedKey(series) : null)) {
    this.#maxUnfolded = maxUnfolded;
    this.#keyOf = keyOf;
  }

  /** Returns the number of foldable series in the last list passed to `of`. */
  get count(): number {
    return this.#chunkOf.size + this.#loose.size;
  }

  /** Returns the folded list, or `list` itself if it has at most `maxUnfolded` foldable series. */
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

  /** Removes a series. It cannot be subtracted from its chunk's sum, so the chunk is dissolved and summed again later. */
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
