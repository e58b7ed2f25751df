// Provides this agent's local time and swarm time. node/engine/base/clock.ts explains how the two relate.

import { monotonicMs } from "../../engine/base/clock.ts";

/**
 * A wall clock that is this far ahead means that the machine slept or its clock was set. Monotonic time pauses during
 * sleep.
 */
const SLEPT_MS = 10_000;

export class SwarmClock {
  /**
   * This is local time minus monotonic time. It is fixed at startup, so later jumps of the wall clock have no effect.
   */
  readonly baseMs: number;
  #offsetMs = 0;

  constructor() {
    this.baseMs = performance.timeOrigin + performance.now() - monotonicMs();
  }

  /** Returns this machine's local time in milliseconds since the epoch. */
  localMs(): number {
    return monotonicMs() + this.baseMs;
  }

  /** Returns swarm time, which is used in messages to other agents, in output and in logs. */
  nowMs(): number {
    return this.localMs() + this.#offsetMs;
  }

  /**
   * Returns the timestamp for metric samples, which receivers reject if it is too old. This is swarm time, unless the
   * machine has slept since startup and no peer has corrected swarm time yet. In that case it is the wall clock.
   */
  sampleMs(): number {
    const wallMs = Date.now();
    const hasSlept = wallMs - Math.max(this.localMs(), this.nowMs()) > SLEPT_MS;
    return hasSlept ? wallMs : this.nowMs();
  }

  /** Sets the offset from local time to swarm time. The offset starts at 0. */
  setOffset(offsetMs: number): void {
    this.#offsetMs = offsetMs;
  }
}
