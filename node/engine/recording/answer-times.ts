// Records how long one endpoint took over time, for one scenario of a load thread (metrics/series/answer-times.ts).

import * as times from "../../metrics/series/answer-times.ts";
import { PER_SECOND, slotAt } from "../../metrics/series/per-second.ts";
import type { SeriesKey } from "../../metrics/series/series.ts";
import type { Recorder } from "./recorder.ts";
import { SecondCounter } from "./second-counter.ts";

const { cellOf, CLASSES, classOf, medianClassOf, msOf, pageAt, rowOf, slowFromMs, stepOf } = times;

/** Multiples of the golden ratio spread evenly, whatever pattern the requests follow. */
const DITHER_STEP = 0.618_033_988_749_895;

/** The number of these records in each thread. */
const inUse = new WeakMap<Recorder, number>();

export class AnswerTimes {
  /** From this time on, an answer is far slower than most of this thread's have been. */
  slowFromMs = Number.POSITIVE_INFINITY;
  readonly #series: Recorder;
  readonly #keyOf: (page: number, step: number) => SeriesKey;
  readonly #pages: { readonly handle: number; readonly step: number }[] = [];
  readonly #rows: SecondCounter[] = [];
  readonly #recorded = Array<number>(CLASSES).fill(0);
  /** The answers of the latest second wait here, so that most requests only increase a number. */
  readonly #waiting = new Uint32Array(CLASSES);
  #second = 0;
  #dither = 0.5;

  constructor(series: Recorder, endpoint: string, scenario: number) {
    this.#series = series;
    this.#keyOf = (page, step) => times.keyOfTimes(endpoint, page, scenario, step);
    inUse.set(series, (inUse.get(series) ?? 0) + 1);
  }

  /** Takes a successful request. `sentMs` counts from the start of the run. */
  add(sentMs: number, tookMs: number): void {
    const second = Math.floor(sentMs / 1000);
    const timeClass = classOf(tookMs, this.#dither);
    this.#dither += this.#dither < 1 - DITHER_STEP ? DITHER_STEP : DITHER_STEP - 1;
    if (second < this.#second) return this.#record(second, timeClass, 1);
    if (second > this.#second) this.flush();
    this.#second = second;
    this.#waiting[timeClass]!++;
  }

  flush(): void {
    if (!this.#waiting.some(Boolean)) return;
    this.#waiting.forEach((count, timeClass) => count > 0 && this.#record(this.#second, timeClass, count));
    this.#waiting.fill(0);
    this.slowFromMs = slowFromMs(msOf(medianClassOf(this.#recorded)));
  }

  #open(page: number): { handle: number; step: number } {
    const step = stepOf(page, inUse.get(this.#series)!);
    return { handle: this.#series.intern(this.#keyOf(page, step), "trend"), step };
  }

  #record(second: number, timeClass: number, count: number): void {
    const series = this.#series;
    const slot = slotAt(1000 * second);
    const { handle, step } = (this.#pages[pageAt(slot)] ??= this.#open(pageAt(slot)));
    series.observe(handle, cellOf(slot, timeClass, step), count);
    (this.#rows[timeClass] ??= SecondCounter.of(series, PER_SECOND.answered, rowOf(timeClass))).add(
      1000 * second,
      count,
    );
    this.#recorded[timeClass]! += count;
  }
}
