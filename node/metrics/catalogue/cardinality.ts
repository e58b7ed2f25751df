// Limits the number of series that an agent exports. Names beyond the limit are counted together as `__other__`.

import { OTHER } from "../series/series.ts";
import { overflowMeter } from "./custom.ts";
import type { Meter } from "./meter.ts";
import { METERS, RUN_METERS, TOTAL_METERS } from "./meters.ts";
import { addUp, type Reading, readingKey } from "./reading.ts";
import { REPORT_METERS } from "./report-meters.ts";
import { TagBudget } from "./tag-budget.ts";

/**
 * The maximum number of series per agent. A plan with 20 requests produces about 210, so it takes about a hundred
 * requests to reach the limit. Receivers are sized by series (200 agents at this limit produce 200,000), so raise it
 * only together with their capacity.
 */
export const MAX_SERIES = 1000;
/** This many of the `MAX_SERIES` series are reserved for `__other__`, and for metrics without labels from the plan. */
const RESERVED = 200;

/** A plan chooses the values of these labels freely, so their cardinality is unbounded. */
const OPEN_LABELS: readonly string[] = ["request", "check", "scenario", "protocol", "method"];
/** These meters have at least one label whose values come from the plan. */
const OPEN_METERS: ReadonlySet<Meter> = new Set(
  METERS.filter(({ labels }) => labels.some((name) => OPEN_LABELS.includes(name))),
);

const TOTALS: ReadonlySet<Meter> = new Set([...Object.values(TOTAL_METERS), ...Object.values(REPORT_METERS)]);
const MERGED: ReadonlySet<Meter> = new Set([
  RUN_METERS.mergedRequestDuration,
  RUN_METERS.swarmRequests,
  RUN_METERS.swarmRequestDuration,
]);

/**
 * Applies the series limit separately to an agent's own series and to the swarm-wide series that it exports, so that
 * neither kind displaces the other. The few totals of each run and its report are always exported.
 */
export class Cardinality {
  readonly #own: SeriesBudget;
  readonly #merged: SeriesBudget;

  constructor(maxSeries = MAX_SERIES) {
    this.#own = new SeriesBudget(maxSeries);
    this.#merged = new SeriesBudget(maxSeries);
  }

  /** Returns the number of readings that are currently counted under `__other__`, plus the omitted gauges. */
  get refused(): number {
    return this.#own.refused + this.#merged.refused;
  }

  /**
   * Returns the readings to export, with the overflow folded into `__other__`. `weightOf` returns the number of series
   * that a reading produces.
   */
  admit(readings: readonly Reading[], weightOf: (reading: Reading) => number): Reading[] {
    const kindOf = ({ meter }: Reading) => (TOTALS.has(meter) ? "totals" : MERGED.has(meter) ? "merged" : "own");
    const { own = [], merged = [], totals = [] } = Object.groupBy(readings, kindOf);
    return [...this.#own.admit(own, weightOf), ...this.#merged.admit(merged, weightOf), ...totals];
  }
}

/** Admits or refuses each series once and keeps that decision, so that counters never decrease. */
class SeriesBudget {
  readonly #maxSeries: number;
  readonly #maxNamedSeries: number;
  readonly #tags = new TagBudget();
  /** The keys of the admitted series that carry a name from the plan. */
  readonly #admitted = new Set<string>();
  /** The keys of the series that did not fit within the limit. */
  readonly #refused = new Set<string>();
  /** The number of gauges that the last call to `admit` omitted. */
  #omittedGauges = 0;
  /**
   * True while the `__other__` series are summed across all runs. This mode lasts until no series is refused, because
   * switching between per-run and combined series would make counters decrease.
   */
  #areRunsCombined = false;
  /**
   * While runs are combined, `#counted` holds each run's contribution to the combined series, and `#ended` holds the
   * final counts of the runs that have ended.
   */
  #counted = new Map<string, Reading>();
  #ended: Reading[] = [];

  constructor(maxSeries: number) {
    this.#maxSeries = maxSeries;
    this.#maxNamedSeries = maxSeries - RESERVED;
  }

  get refused(): number {
    return this.#refused.size + this.#tags.refused + this.#omittedGauges;
  }

  admit(readings: readonly Reading[], weightOf: (reading: Reading) => number): Reading[] {
    const present = new Set<string>();
    let used = 0;
    const admitted: Reading[] = [];
    const open: [key: string, reading: Reading][] = [];
    for (const reading of this.#tags.admit(readings, weightOf)) {
      if (!OPEN_METERS.has(reading.meter) && !reading.meter.isCustom) {
        admitted.push(reading);
        continue;
      }
      const key = readingKey(reading.meter, reading.labels, reading.tags);
      present.add(key);
      if (this.#admitted.has(key)) {
        used += weightOf(reading);
        admitted.push(reading);
      } else {
        open.push([key, reading]);
      }
    }
    for (const [key, reading] of open) {
      const weight = weightOf(reading);
      const fits = !this.#refused.has(key) && used + weight <= this.#maxNamedSeries;
      if (fits) used += weight;
      (fits ? this.#admitted : this.#refused).add(key);
      if (fits) admitted.push(reading);
      else if (isSummable(reading.meter)) admitted.push(asOther(reading));
    }
    // Forget the series that are no longer present, such as those of ended runs, to make room for new series.
    for (const known of [this.#admitted, this.#refused])
      for (const key of known) if (!present.has(key)) known.delete(key);
    return this.#bound(this.#refused.size === 0 ? admitted : addUp(admitted), weightOf);
  }

  /** Enforces the overall limit, which dozens of concurrent runs would exceed with their basic series alone. */
  #bound(readings: Reading[], weightOf: (reading: Reading) => number): Reading[] {
    const weight = (some: readonly Reading[]) => some.reduce((sum, one) => sum + weightOf(one), 0);
    this.#omittedGauges = 0;
    if (this.#refused.size === 0) this.#areRunsCombined = false;
    if (weight(readings) > this.#maxSeries) this.#areRunsCombined = true;
    if (!this.#areRunsCombined) {
      this.#counted.clear();
      this.#ended = [];
      return readings;
    }
    const combined = this.#combineRuns(readings);
    let excess = weight(combined) - this.#maxSeries;
    // Omit per-run gauges until the limit is met, since that changes no total. Start with the newest runs, so that
    // older runs keep their series.
    return combined
      .reverse()
      .filter((one) => {
        const isOmitted = excess > 0 && one.meter.type === "gauge" && one.meter.labels.includes("run_id");
        if (!isOmitted) return true;
        excess -= weightOf(one);
        this.#omittedGauges++;
        return false;
      })
      .reverse();
  }

  /**
   * Sums the `__other__` series across runs. The sums include the runs that have ended, because counters must not
   * decrease.
   */
  #combineRuns(readings: readonly Reading[]): Reading[] {
    const counted = new Map<string, Reading>();
    const all = readings.map((one) => {
      if (!one.labels.includes(OTHER) || one.tags !== undefined) return one;
      const acrossRuns = { ...one, labels: withoutRun(one) };
      if (one.meter.type !== "gauge") counted.set(readingKey(one.meter, one.labels), acrossRuns);
      return acrossRuns;
    });
    const gone = [...this.#counted].filter(([key]) => !counted.has(key)).map(([, one]) => one);
    if (gone.length > 0) this.#ended = addUp([...this.#ended, ...gone]);
    this.#counted = counted;
    return addUp([...all, ...this.#ended]);
  }
}

/** Returns false for quantiles and custom gauges. Their sum is meaningless, so they are omitted when over the limit. */
function isSummable({ labels, type, isCustom }: Meter): boolean {
  return !labels.includes("quantile") && !(isCustom && type === "gauge");
}

/** Returns a reading without its tags, and with `__other__` for each name that a user chose. */
function asOther({ meter, labels, value, startMs }: Reading): Reading {
  const others = labels.map((text, i) =>
    (text !== "" || meter.isCustom) && OPEN_LABELS.includes(meter.labels[i]!) ? OTHER : text,
  );
  return { meter: meter.isCustom ? overflowMeter(meter) : meter, labels: others, value, startMs };
}

function withoutRun({ meter, labels }: Reading): string[] {
  return labels.map((value, i) => (meter.labels[i] === "run_id" ? OTHER : value));
}
