// Records arrival times per run, because `Target` only keeps the times of all runs together.

import type { RunId } from "../../node/core/records.ts";
import { type Target, worstSecondOf } from "../agent/target.ts";

export class Arrivals {
  readonly #timesMs = new Map<RunId, number[]>();
  readonly #target: Target;

  /** Wraps the target's `hit` method, so the instance must be created before the first arrival. */
  constructor(target: Target) {
    this.#target = target;
    const hit = target.hit.bind(target);
    target.hit = (run: RunId, k: number, atMs: number) => {
      hit(run, k, atMs);
      const timesMs = this.#timesMs.get(run);
      if (timesMs === undefined) this.#timesMs.set(run, [atMs]);
      else timesMs.push(atMs);
    };
  }

  count(run: RunId): number {
    return this.#timesMs.get(run)?.length ?? 0;
  }

  /** Returns the number of arrivals of a run, not counting duplicates. */
  distinct(run: RunId): number {
    return this.#target.distinct(run);
  }

  /** Returns the time of a run's last arrival in milliseconds since the epoch, or -Infinity if there was none. */
  lastMs(run: RunId): number {
    return (this.#timesMs.get(run) ?? []).reduce((last, atMs) => Math.max(last, atMs), Number.NEGATIVE_INFINITY);
  }

  /** Returns the largest number of arrivals of a run in any sliding window of one second. */
  worstSecond(run: RunId): number {
    return worstSecondOf(this.#timesMs.get(run) ?? []);
  }
}
