// Local time and swarm time of this agent (load/base/clock.ts says how they hang together).

import { monotonicMs } from "../../load/base/clock.ts";

/** The wall clock is ahead by so much only where the machine slept or was set: monotonic time stands still meanwhile. */
const SLEPT_MS = 10_000;

export class SwarmClock {
  /** Local minus monotonic time. Fixed at start: a wall clock that jumps later changes nothing. */
  readonly baseMs: number;
  #offsetMs = 0;

  constructor() {
    this.baseMs = performance.timeOrigin + performance.now() - monotonicMs();
  }

  /** The machine's time. */
  localMs(): number {
    return monotonicMs() + this.baseMs;
  }

  /** Swarm time: what other agents, people and logs are told. */
  nowMs(): number {
    return this.localMs() + this.#offsetMs;
  }

  /**
   * For samples, whose receivers refuse what is old: swarm time, or the wall clock where the machine has slept since the
   * start and no other agent has set swarm time right.
   */
  sampleMs(): number {
    const wallMs = Date.now();
    const hasSlept = wallMs - Math.max(this.localMs(), this.nowMs()) > SLEPT_MS;
    return hasSlept ? wallMs : this.nowMs();
  }

  /** Swarm time is local time plus this from now on; 0 until then. */
  setOffset(offsetMs: number): void {
    this.#offsetMs = offsetMs;
  }
}
