// Reduces sketches to the small histograms from which the report and the console draw the distribution of durations.

import { PROMETHEUS_OFFSET, type SketchData } from "../../metrics/sketch.ts";
import type { Histogram, Step } from "../summary-type.ts";

/** More bars would be too narrow on a phone. */
const MAX_BUCKETS = 64;
const SKETCH_SCALE = 6;

/** A histogram adds up to half to the size of its row. A live summary has fewer, because it is fetched every second. */
const MAX_ROWS = { live: 20, final: 100 };

/** Joins neighbouring buckets until they are few enough. No bucket is split, so the counts stay exact. */
export function histogramOf({ index, count }: SketchData): Histogram {
  // The sketch's first bucket reaches down to 0, which has no place on a logarithmic axis.
  const first = Number(index[0] === 0);
  const zeroCount = first === 0 ? 0 : count[0]!;
  if (index.length === first) return { scale: SKETCH_SCALE, offset: 0, counts: [], zeroCount };
  let halvings = 0;
  const bucketAt = (i: number): number => (index[i]! + PROMETHEUS_OFFSET - 1) >> halvings;
  const span = (): number => bucketAt(index.length - 1) - bucketAt(first) + 1;
  while (span() > MAX_BUCKETS) halvings++;
  const offset = bucketAt(first);
  const counts = new Array<number>(span()).fill(0);
  for (let i = first; i < index.length; i++) counts[bucketAt(i) - offset]! += count[i]!;
  return { scale: SKETCH_SCALE - halvings, offset, counts, zeroCount };
}

/** Returns the rows that get a histogram. The slowest, the busiest and those that failed most take turns. */
export function rowsWithHistogram(rows: readonly Step[], isFinal: boolean): Step[] {
  const limit = isFinal ? MAX_ROWS.final : MAX_ROWS.live;
  const timed = rows.filter(({ duration }) => duration.count > 0);
  if (timed.length <= limit) return timed;
  const scores = [(row: Step) => row.duration["p(95)"], (row: Step) => row.requests, (row: Step) => row.failed];
  const rankings = scores.map((score) => timed.filter((row) => score(row) > 0).sort((a, b) => score(b) - score(a)));
  const turns = Array.from({ length: limit }, (_, rank) => rankings.flatMap((ranking) => ranking[rank] ?? []));
  return [...new Set(turns.flat())].slice(0, limit);
}
