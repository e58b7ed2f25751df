// Counts a step's requests by the instance that has served them. A load balancer may send a step to only some of the
// instances, and it is then no wonder that its failures come from those.

import { MAX_SERIES } from "../../metrics/series/series.ts";
import type { ServingInstance } from "../../protocols/contract/driver.ts";
import type { Recorder } from "../recording/recorder.ts";

const byRecorder = new WeakMap<Recorder, Map<string, Served>>();

export class Served {
  readonly #counts: number[] = [];
  #total = 0;

  /** Returns the same object for a step each time, because each URL of an endpoint has an operation of its own. */
  static of(series: Recorder, step: string): Served {
    const known = byRecorder.getOrInsertComputed(series, () => new Map());
    if (known.size >= MAX_SERIES) return known.get(step) ?? new Served();
    return known.getOrInsertComputed(step, () => new Served());
  }

  add({ index }: ServingInstance): void {
    const counts = this.#counts;
    while (counts.length <= index) counts.push(0);
    counts[index]!++;
    this.#total++;
  }

  /** Returns 0 if all connections of this thread lead to one instance, since it then cannot tell how the step is spread. */
  shareOf({ index, hasSiblings }: ServingInstance): number {
    return hasSiblings ? (this.#counts[index] ?? 0) / Math.max(1, this.#total) : 0;
  }
}
