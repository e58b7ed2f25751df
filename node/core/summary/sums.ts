// Adds up numbers and sketches, in time that is linear in their size.

import { EMPTY_SKETCH, mergeSketch, type SketchData } from "../../metrics/sketch.ts";

/** Up to this many sketches are merged in pairs, which is faster than counting in an array of all buckets. */
const MAX_PAIRWISE = 8;

export function sum(values: readonly number[]): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}

/** Merges any number of sketches. Merging many in pairs would copy the growing result once for each of them. */
export function mergeAll(sketches: readonly SketchData[]): SketchData {
  const filled = sketches.filter(({ index }) => index.length > 0);
  if (filled.length <= MAX_PAIRWISE) return filled.reduce(mergeSketch, EMPTY_SKETCH);
  let [first, last, total, min, max] = [Infinity, -Infinity, 0, Infinity, -Infinity];
  for (const sketch of filled) {
    first = Math.min(first, sketch.index[0]!);
    last = Math.max(last, sketch.index.at(-1)!);
    total += sketch.sum;
    min = Math.min(min, sketch.min);
    max = Math.max(max, sketch.max);
  }
  const buckets = new Float64Array(last - first + 1);
  for (const sketch of filled) addTo(buckets, first, sketch);
  const index: number[] = [];
  const count: number[] = [];
  for (let i = 0; i < buckets.length; i++) {
    if (buckets[i] === 0) continue;
    index.push(first + i);
    count.push(buckets[i]!);
  }
  return { index, count, sum: total, min, max };
}

function addTo(buckets: Float64Array, first: number, { index, count }: SketchData): void {
  for (let i = 0; i < index.length; i++) buckets[index[i]! - first]! += count[i]!;
}

/** Adds `count` to the entry of `key`. */
export function addCount<K>(counts: Map<K, number>, key: K, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}
