// Counts one kind of event of a load thread by the second of the run (metrics/series/per-second.ts).

import { keyOfPage, pageOf, slotAt, valueOf } from "../../metrics/series/per-second.ts";
import type { Recorder } from "./recorder.ts";

const all = new WeakMap<Recorder, Map<string, Map<string, SecondCounter>>>();

export class SecondCounter {
  readonly #series: Recorder;
  readonly #metric: string;
  readonly #key: string;
  /** The handle of each page's series. */
  readonly #pages = new Map<number, number>();
  /** Events come in crowds, so what is needed for the latest slot is kept. */
  #slot = -1;
  #handle = 0;
  #value = 0;

  static of(series: Recorder, metric: string, key = ""): SecondCounter {
    const byKey = all.getOrInsertComputed(series, () => new Map()).getOrInsertComputed(metric, () => new Map());
    return byKey.getOrInsertComputed(key, () => new SecondCounter(series, metric, key));
  }

  private constructor(series: Recorder, metric: string, key: string) {
    this.#series = series;
    this.#metric = metric;
    this.#key = key;
  }

  /** `runMs` is NaN outside a run's load, and nothing is counted then. */
  add(runMs: number, times = 1): void {
    const slot = slotAt(runMs);
    if (!Number.isFinite(slot) || times === 0) return;
    if (slot !== this.#slot) this.#moveTo(slot);
    this.#series.observe(this.#handle, this.#value, times);
  }

  #moveTo(slot: number): void {
    const intern = (page: number): number => this.#series.intern(keyOfPage(this.#metric, this.#key, page), "trend");
    this.#slot = slot;
    this.#handle = this.#pages.getOrInsertComputed(pageOf(slot), intern);
    this.#value = valueOf(slot);
  }
}
