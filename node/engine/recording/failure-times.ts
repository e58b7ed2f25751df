// Counts a load thread's failed requests by their cause and their second, and notes which endpoints had them.

import { keyOfWhere, PER_SECOND } from "../../metrics/series/per-second.ts";
import type { Recorder } from "./recorder.ts";
import { SecondCounter } from "./second-counter.ts";

/** Further causes are counted as one, because each adds series to every report. */
const MAX_CAUSES = 12;
/** Successes are counted for this long after a failure. They show whether every request of that time failed. */
const AFTER_FAILURE_MS = 1500;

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
  readonly #successes: SecondCounter;
  #countsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(series: Recorder) {
    this.#series = series;
    this.#successes = SecondCounter.of(series, PER_SECOND.succeeded);
  }

  succeeded(endMs: number): void {
    if (endMs < this.#countsUntilMs) this.#successes.add(endMs);
  }

  /** `cause` is the kind of an error, or an unexpected status. */
  failed(endpoint: string, cause: string | number, sentMs: number, endMs: number): void {
    const { counter, name, endpoints } = this.#causeOf(cause);
    // A timeout, also that of a gateway, is known only long after the target has stopped answering.
    const atMs = cause === "timeout" || cause === 504 ? sentMs : endMs;
    const intern = (): number => this.#series.intern(keyOfWhere(PER_SECOND.failed, name, endpoint), "gauge");
    counter.add(atMs);
    this.#series.set(endpoints.get(endpoint) ?? endpoints.getOrInsertComputed(endpoint, intern), atMs, 0);
    this.#countsUntilMs = endMs + AFTER_FAILURE_MS;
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
