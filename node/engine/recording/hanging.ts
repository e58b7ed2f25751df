// Keeps the count of one endpoint's hanging requests up to date, for the thresholds that have a window.

import { HANGING } from "../../metrics/series/silences.ts";
import type { Recorder } from "./recorder.ts";

/** A wait is rounded down to one of these times. More of them would add series to every report. */
const SECONDS = [2, 3, 4, 6, 8, 10, 15, 20, 30, 60, 120, 300];

export class HangingRequests {
  readonly #series: Recorder;
  readonly #endpoint: string;
  /** For each of `SECONDS`, these have the requests of the present look, and those that the series has. */
  readonly #counts = SECONDS.map(() => 0);
  readonly #recorded = SECONDS.map(() => 0);

  constructor(series: Recorder, endpoint: string) {
    this.#series = series;
    this.#endpoint = endpoint;
  }

  add(waitedMs: number): void {
    const index = SECONDS.findLastIndex((seconds) => 1000 * seconds <= waitedMs);
    if (index >= 0) this.#counts[index]!++;
  }

  /** Sets the series to the requests that were added since the last call. */
  record(): void {
    for (const [index, count] of this.#counts.entries()) {
      if (count === this.#recorded[index]) continue;
      const tags = [
        { name: "endpoint", value: this.#endpoint, isReserved: true },
        { name: "seconds", value: String(SECONDS[index]), isReserved: true },
      ];
      this.#series.add(this.#series.intern({ metric: HANGING, tags }, "counter"), count - this.#recorded[index]!);
      this.#recorded[index] = count;
    }
    this.#counts.fill(0);
  }

  clear(): void {
    this.#counts.fill(0);
    this.record();
  }
}
