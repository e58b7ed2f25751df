// Provides this agent's local time and swarm time. node/timing/clock.ts explains how the two relate.

import { monotonicMs } from "../../timing/clock.ts";

/** If the wall clock is this far ahead of local and swarm time, either someone set it or the machine was suspended. */
const SLEPT_MS = 10_000;

export class SwarmClock {
  /** Local time minus monotonic time. It is fixed at startup, so later jumps of the wall clock have no effect. */
  readonly baseMs: number = performance.timeOrigin + performance.now() - monotonicMs();
  #offsetMs = 0;

  /** Returns this machine's local time in milliseconds since the epoch. */
  localMs(): number {
    return monotonicMs() + this.baseMs;
  }

  /** Returns swarm time, the clock that all agents share. Messages to other agents, output and logs use it. */
  nowMs(): number {
    return this.localMs() + this.#offsetMs;
  }

  /**
   * Returns the timestamp for metric samples. This is normally swarm time. If the machine has slept and no peer has
   * corrected swarm time yet, it is the wall clock instead, because receivers reject samples that are too old.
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
