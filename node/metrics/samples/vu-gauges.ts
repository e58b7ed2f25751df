// Sums the VU counts in the load threads' batches, and emits the sum as k6's `vus` and `vus_max` samples.

import { NO_PAIRS, type Pairs, type SampleSeries, type SampleSink } from "./sample.ts";

/** A thread with VUs reports every second. If it is silent for this long, the thread has crashed or its agent is gone. */
const FORGET_AFTER_MS = 10_000;

export class VuGauges {
  readonly #threads = new Map<string, { readonly vus: number; readonly heardAtMs: number }>();
  readonly #vus: SampleSeries;
  readonly #max: SampleSeries;
  #most: number;

  /** `vus_max` is the highest count so far, and at least `planned`. */
  constructor(tags: Pairs, planned = 0) {
    this.#vus = { metric: "vus", type: "gauge", contains: "default", tags };
    this.#max = { ...this.#vus, metric: "vus_max" };
    this.#most = planned;
  }

  heard({ source, vus }: { readonly source: string; readonly vus: number }, nowMs: number): void {
    if (vus === 0) this.#threads.delete(source);
    else this.#threads.set(source, { vus, heardAtMs: nowMs });
  }

  get isIdle(): boolean {
    return this.#threads.size === 0;
  }

  sample(sink: SampleSink, nowMs: number): void {
    let sum = 0;
    for (const [source, { vus, heardAtMs }] of this.#threads) {
      if (nowMs - heardAtMs > FORGET_AFTER_MS) this.#threads.delete(source);
      else sum += vus;
    }
    this.#most = Math.max(this.#most, sum);
    sink.add(this.#vus, nowMs, sum, NO_PAIRS);
    sink.add(this.#max, nowMs, this.#most, NO_PAIRS);
  }
}
