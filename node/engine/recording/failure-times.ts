// Counts a load thread's failed requests by their cause and their second, and notes which endpoints had them.

import { keyOfWhere, PER_SECOND } from "../../metrics/series/per-second.ts";
import type { Recorder } from "./recorder.ts";
import { SecondCounter } from "./second-counter.ts";

/** Further causes are counted as one, because each adds series to every report. */
const MAX_CAUSES = 12;

interface Cause {
  readonly counter: SecondCounter;
  readonly name: string;
  /** The handle of each endpoint's series. */
  readonly endpoints: Map<string, number>;
}

/** All times count from the start of the run. */
export class FailureTimes {
  readonly #series: Recorder;
  readonly #causes = new Map<string | number, Cause>();

  constructor(series: Recorder) {
    this.#series = series;
  }

  /** `cause` is the kind of an error, or an unexpected status. */
  failed(endpoint: string, cause: string | number, atMs: number): void {
    const { counter, name, endpoints } = this.#causeOf(cause);
    const intern = (): number => this.#series.intern(keyOfWhere(PER_SECOND.failed, name, endpoint), "gauge");
    counter.add(atMs);
    this.#series.set(endpoints.get(endpoint) ?? endpoints.getOrInsertComputed(endpoint, intern), atMs, 0);
  }

  #causeOf(given: string | number): Cause {
    const known = this.#causes.get(given);
    if (known !== undefined) return known;
    const cause = this.#causes.size < MAX_CAUSES ? given : "other";
    const name = typeof cause === "number" ? `status ${cause}` : cause;
    const counter = SecondCounter.of(this.#series, PER_SECOND.failed, name);
    return this.#causes.getOrInsert(cause, { counter, name, endpoints: new Map() });
  }
}
