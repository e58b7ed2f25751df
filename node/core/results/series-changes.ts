// Holds the series of one agent's newest report, and tracks which report last changed each of them.

import { compareSeries, sortSeries } from "../../metrics/series/merge.ts";
import type { Series, SeriesValue } from "../../metrics/series/series.ts";
import { isSameSketch, type SketchData } from "../../metrics/sketch.ts";

export class SeriesChanges {
  all: readonly Series[] = [];
  /** This holds the sequence of the report that last changed each series of `all`. */
  #changedIn: readonly number[] = [];
  /** This is the sequence of the last report in which a series had vanished, as one does when it is evicted. */
  #removedIn = 0;

  /** Applies a report, which has either all series or, as a delta, only those that changed. */
  apply(reported: readonly Series[], isDelta: boolean, sequence: number): void {
    const before = this.all;
    const all: Series[] = [];
    const changedIn: number[] = [];
    let i = 0;
    const keep = (): void => {
      all.push(before[i]!);
      changedIn.push(this.#changedIn[i++]!);
    };
    const skip = (): void => {
      if (isDelta) return keep();
      this.#removedIn = sequence;
      i++;
    };
    for (const series of sortSeries(reported)) {
      let order = 1;
      while (i < before.length && (order = compareSeries(before[i]!, series)) < 0) skip();
      if (order === 0 && isSameValue(before[i]!.value, series.value)) keep();
      else {
        if (order === 0) i++;
        all.push(series);
        changedIn.push(sequence);
      }
    }
    while (i < before.length) skip();
    this.all = all;
    this.#changedIn = changedIn;
  }

  /** Returns the series that changed after a report, or null if one has vanished since, which no delta can say. */
  after(sequence: number): readonly Series[] | null {
    return sequence < this.#removedIn ? null : this.all.filter((_, i) => this.#changedIn[i]! > sequence);
  }
}

/** Compares two values of one type, whose fields are numbers, texts and sketches unless it has traces. */
function isSameValue(a: SeriesValue, b: SeriesValue): boolean {
  if (a === b) return true;
  if (a.type === "traces") return JSON.stringify(a) === JSON.stringify(b);
  const fields = Object.keys(a) as (keyof SeriesValue)[];
  if (fields.length !== Object.keys(b).length) return false;
  return fields.every((field) => {
    const [left, right]: unknown[] = [a[field], b[field]];
    return typeof left === "object" ? isSameSketch(left as SketchData, right as SketchData) : left === right;
  });
}
