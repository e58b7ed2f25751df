// Counts a step's requests by the instance that has served them, and by their row. A load balancer may send a step to
// only some instances, and a script may give it only some rows. It is then no wonder that its failures have those.

import type { RowSource, UsedRow } from "../../common/actor.ts";
import { MAX_SERIES } from "../../metrics/series/series.ts";
import type { ServingInstance } from "../../protocols/contract/driver.ts";
import type { Recorder } from "../recording/recorder.ts";

const byRecorder = new WeakMap<Recorder, Map<string, Served>>();

/** Rows are counted by their index modulo this, which can only make a row seem more common than it is. */
const ROW_COUNTERS = 64;

export class Served {
  /** The last counter of each source has the sum of the others. */
  #rows: Map<RowSource, Float64Array> | null = null;
  readonly #counts: number[] = [];
  #total = 0;

  /** Returns the same object for a step each time, because each URL of an endpoint has an operation of its own. */
  static of(series: Recorder, scenario: string | number, name: string): Served {
    const step = `${scenario} ${name}`;
    const known = byRecorder.getOrInsertComputed(series, () => new Map());
    if (known.size >= MAX_SERIES) return known.get(step) ?? new Served();
    return known.getOrInsertComputed(step, () => new Served());
  }

  add({ index }: ServingInstance, requests = 1): void {
    const counts = this.#counts;
    while (counts.length <= index) counts.push(0);
    counts[index]! += requests;
    this.#total += requests;
  }

  addRows(rows: readonly UsedRow[]): void {
    for (const { source, row } of rows) {
      if (source.isPicked !== true) continue;
      const counts = (this.#rows ??= new Map()).getOrInsertComputed(source, newCounters);
      counts[row % ROW_COUNTERS]!++;
      counts[ROW_COUNTERS]!++;
    }
  }

  /** Returns 0 for a row that is not counted. */
  shareOfRow(source: RowSource, row: number): number {
    const counts = this.#rows?.get(source);
    return counts === undefined ? 0 : counts[row % ROW_COUNTERS]! / counts[ROW_COUNTERS]!;
  }

  /** Returns 0 if all connections of this thread lead to one instance, since it then cannot tell how the step is spread. */
  shareOf(instance: ServingInstance | undefined): number {
    return instance?.hasSiblings ? (this.#counts[instance.index] ?? 0) / Math.max(1, this.#total) : 0;
  }
}

const newCounters = (): Float64Array => new Float64Array(ROW_COUNTERS + 1);
