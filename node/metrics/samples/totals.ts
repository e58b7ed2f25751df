// Adds samples up by series from the start of a run, for the outputs that push totals instead of samples.

import { OTHER } from "../series/series.ts";
import { TagValues } from "../series/tag-values.ts";
import { trendBucketOf, trendSketch } from "../series/trend.ts";
import type { SketchData } from "../sketch.ts";
import type { SampleSeries, SampleSink } from "./sample.ts";

/** Dashboards select by these tags, so they keep their values when there are too many series. */
const KEPT_TAGS = new Set(["expected_response", "method", "scenario", "status", "testid"]);

export class Total {
  readonly series: SampleSeries;
  readonly startMs: number;
  /** Totals are numbered in the order of their first samples. */
  readonly number: number;
  /** This names the run that added the latest sample. */
  run = "";
  count = 0;
  nonZero = 0;
  sum = 0;
  min = Number.POSITIVE_INFINITY;
  max = Number.NEGATIVE_INFINITY;
  last = 0;
  /** For a trend, the number of values in each bucket, as assigned by `TotalsOptions.bucketOf`. */
  readonly buckets = new Map<number, number>();

  constructor(series: SampleSeries, startMs: number, number: number) {
    this.number = number;
    this.series = series;
    this.startMs = startMs;
  }

  /** Returns a trend's sketch. This is valid only if the default `bucketOf` was used. */
  sketch(): SketchData {
    return trendSketch(this.buckets, this.sum, this.min, this.max);
  }
}

export interface TotalsOptions {
  /**
   * Beyond this many series, the tags with too many values become `__other__`, and most others if that is not enough.
   * Beyond twice as many, new series lose all tags.
   */
  readonly maxSeries: number;
  /** If true, the times of trends are converted to seconds. */
  readonly inSeconds: boolean;
  bucketOf?(value: number): number;
}

export class Totals implements SampleSink {
  /** The samples that are added next belong to this run. */
  run = "";
  /** True once a series has been merged into another because of `maxSeries`. */
  hasOverflowed = false;
  readonly #options: Required<TotalsOptions>;
  readonly #byKey = new Map<string, Total>();
  #bySeries = new WeakMap<SampleSeries, Total>();
  #values = new TagValues();
  #made = 0;

  constructor(options: TotalsOptions) {
    this.#options = { bucketOf: trendBucketOf, ...options };
  }

  add(series: SampleSeries, atMs: number, given: number): void {
    let total = this.#bySeries.get(series);
    if (total === undefined) this.#bySeries.set(series, (total = this.#totalOf(series, atMs)));
    const isTrend = series.type === "trend";
    const value = isTrend && series.contains === "time" && this.#options.inSeconds ? given / 1000 : given;
    total.run = this.run;
    total.count++;
    total.sum += value;
    total.last = value;
    if (value !== 0) total.nonZero++;
    if (!isTrend) return;
    if (value < total.min) total.min = value;
    if (value > total.max) total.max = value;
    const bucket = this.#options.bucketOf(value);
    total.buckets.set(bucket, (total.buckets.get(bucket) ?? 0) + 1);
  }

  all(): Total[] {
    return [...this.#byKey.values()];
  }

  /** Drops the series whose latest sample came from `run`. */
  forget(run: string): void {
    for (const [key, total] of this.#byKey) if (total.run === run) this.#byKey.delete(key);
    this.#bySeries = new WeakMap();
    if (this.#byKey.size > 0) return;
    this.hasOverflowed = false;
    this.#values = new TagValues();
  }

  #totalOf(series: SampleSeries, atMs: number): Total {
    const { maxSeries } = this.#options;
    // Drop empty tags, because Prometheus and OpenTelemetry treat an empty value as an absent label.
    const own = series.tags.filter(([, value]) => value !== "");
    for (const [name, value] of own) if (!KEPT_TAGS.has(name)) this.#values.add(name, value);
    const fold = (isChosen: (name: string) => boolean) =>
      own.map(([name, value]) => [name, isChosen(name) && !KEPT_TAGS.has(name) ? OTHER : value] as const);
    const withoutIds = fold((name) => this.#values.hasTooMany(name));
    const folded = fold(() => true);
    const hasIds = withoutIds.some(([, value]) => value === OTHER);
    const limits = [maxSeries, hasIds ? 1.5 * maxSeries : 0, 2 * maxSeries, Number.POSITIVE_INFINITY];
    for (let i = 0; ; i++) {
      const tags = [own, withoutIds, folded, []][i]!;
      const key = JSON.stringify([series.metric, series.type, series.contains, tags]);
      if (this.#byKey.has(key) || this.#byKey.size < limits[i]!)
        return this.#byKey.getOrInsertComputed(key, () => new Total({ ...series, tags }, atMs, this.#made++));
      this.hasOverflowed = true;
    }
  }
}
