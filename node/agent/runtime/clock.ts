// Provides this agent's local time and swarm time. node/timing/clock.ts explains how the two relate.

import { monotonicMs } from "../../timing/clock.ts";

/** Smaller steps of the wall clock are ignored. With a lower value, a pause between two readings would look like one. */
const MIN_WALL_STEP_MS = 500;

export class SwarmClock {
  /** Local time minus monotonic time. It is fixed at startup, so later jumps of the wall clock have no effect. */
  readonly baseMs: number = performance.timeOrigin + performance.now() - monotonicMs();
  #offsetMs = 0;
  #wallAheadMs = 0;

  /** Returns this machine's local time in milliseconds since the epoch. */
  localMs(): number {
    return monotonicMs() + this.baseMs;
  }

  /** Returns swarm time, the clock that all agents share. Messages to other agents, output and logs use it. */
  nowMs(): number {
    return this.localMs() + this.#offsetMs;
  }

  /**
   * Returns the timestamp for metric samples. `correctionMs` is how far most members' wall clocks are ahead of swarm time,
   * as after their machine has slept. Swarm time follows only between runs, but receivers reject samples that are too old.
   * Samples never step back early, because receivers reject those that are out of order too.
   */
  sampleMs(correctionMs: number): number {
    return this.nowMs() + Math.max(0, correctionMs);
  }

  /** If the wall clock has been set since the last call, returns how far it is ahead of local time. Otherwise returns null. */
  takeWallStep(): number | null {
    const aheadMs = Date.now() - this.localMs();
    if (Math.abs(aheadMs - this.#wallAheadMs) < MIN_WALL_STEP_MS) return null;
    this.#wallAheadMs = aheadMs;
    return aheadMs;
  }

  /** Sets the offset from local time to swarm time. The offset starts at 0. */
  setOffset(offsetMs: number): void {
    this.#offsetMs = offsetMs;
  }
}
