// Adds up numbers and sketches (mergeable histograms), in time that is linear in their size.

import { BucketReader } from "../../metrics/packed-buckets.ts";
import { packedTextOf } from "../../metrics/packed-sketch.ts";
import { BUCKETS, EMPTY_SKETCH, mergeSketch, type SketchData } from "../../metrics/sketch.ts";

/** Up to this many histograms are merged pairwise, which is faster for so few than using `SketchSum`. */
const MAX_PAIRWISE = 8;

export function sum(values: readonly number[]): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}

/**
 * Merges the histograms of any number of items. Merging many in pairs would copy the growing result for each of them.
 * Each histogram is visited only once, because fetching it from memory costs more than adding it.
 */
export function mergeAll<T>(items: readonly T[], sketchOf: (item: T) => SketchData): SketchData {
  if (items.length <= MAX_PAIRWISE) return items.reduce((all, item) => mergeSketch(all, sketchOf(item)), EMPTY_SKETCH);
  const total = new SketchSum();
  for (const item of items) total.add(sketchOf(item));
  return total.extract();
}

/** Counts observations in an array that grows to cover the buckets that it has seen. */
class SketchSum {
  #counts = new Float64Array(0);
  /** The bucket index that `#counts[0]` stands for. */
  #first = 0;
  readonly #stats = { sum: 0, min: Infinity, max: -Infinity };

  add(sketch: SketchData): void {
    const text = packedTextOf(sketch);
    if (text !== undefined) this.#addPacked(text);
    else if (sketch.index.length > 0) this.#addPlain(sketch);
    else return;
    this.#stats.sum += sketch.sum;
    this.#stats.min = Math.min(this.#stats.min, sketch.min);
    this.#stats.max = Math.max(this.#stats.max, sketch.max);
  }

  #addPlain({ index, count }: SketchData): void {
    this.#cover(index[0]!, index[index.length - 1]!);
    const counts = this.#counts;
    const first = this.#first;
    for (let i = 0; i < index.length; i++) counts[index[i]! - first]! += count[i]!;
  }

  /** Adds a histogram directly from its packed text, because unpacking it would allocate two temporary arrays. */
  #addPacked(text: string): void {
    this.#cover(0, BUCKETS - 1);
    const counts = this.#counts;
    const first = this.#first;
    for (const reader = new BucketReader(text, 0); reader.next();) counts[reader.bucket - first]! += reader.count;
  }

  /** Grows `#counts` to cover the buckets `low` to `high`. It adds spare room on both sides, so that copies are rare. */
  #cover(low: number, high: number): void {
    const old = this.#counts;
    const from = old.length === 0 ? low : this.#first;
    if (low >= from && high < from + old.length) return;
    this.#first = Math.min(low, from) - old.length;
    this.#counts = new Float64Array(Math.max(high + 1, from + old.length) + old.length - this.#first);
    this.#counts.set(old, from - this.#first);
  }

  extract(): SketchData {
    const counts = this.#counts;
    const index: number[] = [];
    const count: number[] = [];
    for (let i = 0; i < counts.length; i++) {
      if (counts[i] === 0) continue;
      index.push(this.#first + i);
      count.push(counts[i]!);
    }
    return index.length === 0 ? EMPTY_SKETCH : { index, count, ...this.#stats };
  }
}

/** Adds `count` to the entry of `key`. */
export function addCount<K>(counts: Map<K, number>, key: K, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}
