// Holds the series of one agent's newest report, and tracks which report last changed each of them.

import { areSameExamples, examplesIn, withExamples } from "../../metrics/series/examples.ts";
import { compareSeries, sortSeries, union } from "../../metrics/series/merge.ts";
import type { Series, SeriesValue } from "../../metrics/series/series.ts";
import { isSameSketch, type SketchData } from "../../metrics/sketch.ts";

export class SeriesChanges {
  #all: readonly Series[] = [];
  /** For each series, the sequence number of the last complete report that changed it. Only this agent's reports use it. */
  #changedIn: readonly number[] = [];
  /** The same for the examples of each failure. A count changes every second, and its examples seldom do. */
  readonly #examplesIn = new WeakMap<Series, number>();
  /** The sequence number of the last report that dropped a series, for example because the series was evicted. */
  #removedIn = 0;
  /**
   * Series that arrived in deltas. Replicas are rarely read, so these are merged into `#all` only when `all` is read or
   * when they outnumber `#all`.
   */
  #waiting: Series[] = [];

  get all(): readonly Series[] {
    if (this.#waiting.length > 0) this.#addWaiting();
    return this.#all;
  }

  /** An upper bound on the number of series, because a series in `#waiting` may also be in `#all`. */
  get count(): number {
    return this.#all.length + this.#waiting.length;
  }

  addDelta(changed: readonly Series[]): void {
    for (const series of sortSeries(changed)) this.#waiting.push(series);
    if (this.#waiting.length > this.#all.length) this.#addWaiting();
  }

  /** Applies a complete report. Series that are the same objects as in the previous report are not compared. */
  replace(reported: readonly Series[], sequence: number): void {
    const before = this.all;
    const changedIn = new Array<number>(reported.length);
    let i = 0;
    for (let at = 0; at < reported.length; at++) {
      const series = reported[at]!;
      let order = 0;
      if (before[i] !== series) {
        if (at > 0 && compareSeries(reported[at - 1]!, series) >= 0)
          return this.replace(sortSeries(reported), sequence);
        for (; (order = i < before.length ? compareSeries(before[i]!, series) : 1) < 0; i++) this.#removedIn = sequence;
      }
      const isSame = before[i] === series || (order === 0 && isSameValue(before[i]!.value, series.value));
      changedIn[at] = isSame ? this.#changedIn[i]! : sequence;
      if (series.value.type === "failures") {
        const isKnown = order === 0 && areSameExamples(examplesIn(before[i]!), examplesIn(series));
        this.#examplesIn.set(series, (isKnown && this.#examplesIn.get(before[i]!)) || sequence);
      }
      if (order === 0) i++;
    }
    if (i < before.length) this.#removedIn = sequence;
    this.#all = reported;
    this.#changedIn = changedIn;
  }

  /** Returns the series changed since report `sequence`, or null if a series was removed, which a delta cannot express. */
  after(sequence: number): readonly Series[] | null {
    if (sequence < this.#removedIn) return null;
    const changed = this.all.filter((_, i) => this.#changedIn[i]! > sequence);
    return changed.map((one) => ((this.#examplesIn.get(one) ?? Infinity) > sequence ? one : withExamples(one, [])));
  }

  /** Merges `#waiting` into `#all`. The sort is stable, so the last version of each series is the newest. */
  #addWaiting(): void {
    const later = this.#waiting.sort(compareSeries);
    const newest: Series[] = [];
    for (const series of later) {
      const isKnown = newest.length > 0 && compareSeries(newest.at(-1)!, series) === 0;
      newest.push(isKnown ? updated(newest.pop()!, series) : series);
    }
    this.#all = union(this.#all, newest, updated);
    this.#waiting = [];
  }
}

function updated(before: Series, after: Series): Series {
  return after.value.type === "failures" && !after.value.examples ? withExamples(after, examplesIn(before)) : after;
}

/** Compares two values of the same type. In most types, every field is a number, a string or a sketch. */
function isSameValue(a: SeriesValue, b: SeriesValue): boolean {
  if (a === b) return true;
  if (a.type === "traces") return JSON.stringify(a) === JSON.stringify(b);
  if (a.type === "failures" || a.type === "slowest") {
    const [left, right] = [a, b].map((value) => JSON.stringify({ ...value, examples: null }));
    return left === right && areSameExamples(examplesIn({ value: a }), examplesIn({ value: b }));
  }
  const fields = Object.keys(a) as (keyof SeriesValue)[];
  if (fields.length !== Object.keys(b).length) return false;
  return fields.every((field) => {
    const [left, right]: unknown[] = [a[field], b[field]];
    return typeof left === "object" ? isSameSketch(left as SketchData, right as SketchData) : left === right;
  });
}
