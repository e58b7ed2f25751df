// Emits one event for each state that a run enters as time passes or its record changes.

import type { RunState, SwarmEvent } from "../events.ts";
import type { RunId, RunRecord } from "../records.ts";
import { endAtMs, hasEnded, isActive, runStateAt, teardownUntilMs } from "./run-record.ts";
import type { Runs } from "./runs.ts";

export class RunStates {
  readonly #runs: Runs;
  readonly #emitted = new Map<RunId, RunState>();

  constructor(runs: Runs) {
    this.#runs = runs;
  }

  /**
   * Returns the state changes since the last call. It skips runs of other swarms and runs that had already ended when
   * this agent learned of them.
   */
  changes(nowMs: number): SwarmEvent[] {
    const events: SwarmEvent[] = [];
    for (const run of this.#runs.all()) {
      const { id } = run.spec;
      const emitted = this.#emitted.get(id);
      if (!this.#isWatched(run)) continue;
      const state = runStateAt(run, nowMs);
      if (state === emitted) continue;
      this.#emitted.set(id, state);
      if (emitted !== undefined || !hasEnded(state)) events.push({ type: "run", run: id, state, atMs: nowMs });
    }
    return events;
  }

  /** Returns the next time at which a run is scheduled to start or end. */
  nextChangeMs(nowMs: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const run of this.#runs.all()) {
      if (this.#isWatched(run)) next = Math.min(next, changeAtMs(run, nowMs));
    }
    return next;
  }

  /** A run is watched until its end has been emitted. A run of another swarm is watched only if it was active here before. */
  #isWatched(run: RunRecord): boolean {
    const emitted = this.#emitted.get(run.spec.id);
    return emitted === undefined ? this.#runs.isOurs(run) : !hasEnded(emitted);
  }

  forget(run: RunId): void {
    this.#emitted.delete(run);
  }
}

function changeAtMs(run: RunRecord, nowMs: number): number {
  const { startAtMs } = run.control;
  if (!isActive(run, nowMs) && nowMs < teardownUntilMs(run)) return teardownUntilMs(run);
  return startAtMs !== null && nowMs < startAtMs ? Math.min(startAtMs, endAtMs(run)) : endAtMs(run);
}
