// Turns successive readings into batches and tracks which series are new, which continue and which have ended.

import type { Meter } from "../../metrics/catalogue/meter.ts";
import { COMMON_LABELS } from "../../metrics/catalogue/meters.ts";
import { labelsOf, type Reading, readingKey } from "../../metrics/catalogue/reading.ts";
import { CLASSIC_SERIES, classicHistogram } from "../../metrics/histograms/classic.ts";
import { MAX_BUCKETS, type NativeHistogram, nativeHistogram } from "../../metrics/histograms/native.ts";
import { EMPTY_SKETCH } from "../../metrics/sketch.ts";

/**
 * This value marks the end of a series. It is encoded as Prometheus' stale NaN, which a JavaScript number cannot hold
 * reliably.
 */
export const STALE = "stale";

export interface Point {
  /** The timestamp of the point, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly value: number | NativeHistogram | typeof STALE;
}

export interface Series {
  readonly meter: Meter;
  /** The labels, including `__name__`, sorted by name without regard to locale. Names are unique, and no value is empty. */
  readonly labels: readonly (readonly [name: string, value: string])[];
  /** True if the points of this series are native histograms. */
  readonly isHistogram: boolean;
  /** The time at which the series started counting, in milliseconds since the Unix epoch. It is 0 for gauges. */
  readonly startMs: number;
}

/** An entry holds one series and its points in ascending order of time. */
export interface Entry {
  readonly series: Series;
  readonly points: readonly Point[];
  readonly exemplars?: Reading["exemplars"];
}

export interface Batch {
  readonly atMs: number;
  readonly entries: readonly Entry[];
  /** `samples` counts the numeric points in the batch, and `histograms` counts the native histogram points. */
  readonly samples: number;
  readonly histograms: number;
}

export function batchOf(atMs: number, entries: readonly Entry[]): Batch {
  let samples = 0;
  let histograms = 0;
  for (const { series, points } of entries) {
    if (series.isHistogram) histograms += points.length;
    else samples += points.length;
  }
  return { atMs, entries, samples, histograms };
}

export type HistogramMode = "native" | "classic";

/** Returns the number of series that a reading produces. */
export function seriesOf(reading: Reading, mode: HistogramMode): number {
  return typeof reading.value === "number" || mode === "native" ? 1 : CLASSIC_SERIES;
}

/** Holds an active series and the time of the last batch that contained it. */
interface Known {
  readonly series: Series;
  atMs: number;
}

/**
 * Attaches exemplars to the entries of a histogram. A native histogram gets all of the exemplars. In a classic
 * histogram, each exemplar goes to the bucket that contains its duration.
 */
function withExemplars(entries: readonly Entry[], exemplars: NonNullable<Reading["exemplars"]>): Entry[] {
  let lowerMs = Number.NEGATIVE_INFINITY;
  return entries.map((entry) => {
    const le = entry.series.isHistogram ? "+Inf" : entry.series.labels.find(([name]) => name === "le")?.[1];
    if (le === undefined) return entry;
    const upperMs = le === "+Inf" ? Number.POSITIVE_INFINITY : 1000 * Number(le);
    const own = exemplars.filter(({ durationMs }) => durationMs > lowerMs && durationMs <= upperMs);
    lowerMs = upperMs;
    return { ...entry, exemplars: own };
  });
}

export class SeriesTable {
  readonly #common: readonly (readonly [string, string])[];
  #mode: HistogramMode;
  readonly #known = new Map<string, Known>();
  #lastMs: number;

  /**
   * `common` holds the values of COMMON_LABELS in order, and empty ones are omitted. No point is dated before
   * `sinceMs`, because it might be too old for the receiver or overlap with an earlier process of the same name.
   */
  constructor(common: readonly string[], mode: HistogramMode, sinceMs = Number.NEGATIVE_INFINITY) {
    this.#lastMs = Math.floor(sinceMs) - 1;
    this.#common = COMMON_LABELS.map((name, i) => [name, common[i] ?? ""] as const);
    this.#mode = mode;
  }

  get size(): number {
    return this.#known.size;
  }

  /**
   * Switches from native to classic histograms. The native series get no stale markers, because the receiver would
   * refuse those too. Other series are unaffected.
   */
  useClassic(): void {
    this.#mode = "classic";
    for (const [key, { series }] of this.#known) if (series.isHistogram) this.#known.delete(key);
  }

  /**
   * Returns the batch for `nowMs`. If the clock has stepped back, the batch is dated 1 ms after the previous one,
   * because receivers refuse out-of-order samples. A new counter or histogram also gets a zero at its start, so that
   * its first value counts as an increase. A series without a reading is marked stale. If a series has two readings,
   * only the first is used, because a duplicate would make receivers refuse the whole push. The series of `paused`
   * meters get neither a point nor a stale marker.
   */
  step(readings: readonly Reading[], nowMs: number, paused?: ReadonlySet<Meter>): Batch {
    const atMs = Math.max(Math.floor(nowMs), this.#lastMs + 1);
    const entries: Entry[] = [];
    for (const reading of readings) {
      const { meter, labels, value } = reading;
      if (paused?.has(meter)) continue;
      const key = readingKey(meter, labels, reading.tags);
      const first = entries.length;
      if (typeof value === "number") this.#add(entries, atMs, key, reading, meter.name, null, value);
      else if (this.#mode === "native")
        this.#add(entries, atMs, key, reading, meter.name, null, nativeHistogram(value, MAX_BUCKETS, meter.isCustom));
      else
        for (const { suffix, le, value: number } of classicHistogram(value, meter.isCustom))
          this.#add(entries, atMs, `${key}\u0000${suffix}${le ?? ""}`, reading, meter.name + suffix, le, number);
      if (reading.exemplars !== undefined) entries.push(...withExemplars(entries.splice(first), reading.exemplars));
    }
    for (const [key, known] of this.#known) {
      if (known.atMs === atMs || paused?.has(known.series.meter)) continue;
      entries.push({ series: known.series, points: [{ atMs, value: STALE }] });
      this.#known.delete(key);
    }
    this.#lastMs = atMs;
    return batchOf(atMs, entries);
  }

  #add(
    entries: Entry[],
    atMs: number,
    key: string,
    reading: Reading,
    name: string,
    le: string | null,
    value: Point["value"],
  ): void {
    const known = this.#known.get(key);
    const point = { atMs, value };
    if (known !== undefined) {
      if (known.atMs === atMs) return;
      known.atMs = atMs;
      entries.push({ series: known.series, points: [point] });
      return;
    }
    const series = this.#begin(reading, name, le, typeof value !== "number");
    this.#known.set(key, { series, atMs });
    const zeroMs = reading.meter.type === "gauge" ? null : this.#zeroMs(reading.startMs, atMs);
    const zero = series.isHistogram ? nativeHistogram(EMPTY_SKETCH, MAX_BUCKETS, reading.meter.isCustom) : 0;
    entries.push({ series, points: zeroMs === null ? [point] : [{ atMs: zeroMs, value: zero }, point] });
  }

  /**
   * Returns the timestamp for a new series' initial zero, or null if none fits before `atMs`. It is strictly after the
   * last push, because the series may have ended in that push, and two samples with the same timestamp make receivers
   * refuse the whole push.
   */
  #zeroMs(startMs: number, atMs: number): number | null {
    const zeroMs = Math.max(Math.floor(startMs), this.#lastMs + 1);
    return zeroMs < atMs && zeroMs > 0 ? zeroMs : null;
  }

  #begin(reading: Reading, name: string, le: string | null, isHistogram: boolean): Series {
    const { meter } = reading;
    const all = [["__name__", name] as const, ["le", le ?? ""] as const, ...this.#common, ...labelsOf(reading)];
    const labels = all.filter(([, value]) => value !== "").sort(([a], [b]) => (a < b ? -1 : 1));
    const startMs = meter.type === "gauge" ? 0 : Math.max(0, Math.floor(reading.startMs));
    return { meter, labels, isHistogram, startMs };
  }
}
