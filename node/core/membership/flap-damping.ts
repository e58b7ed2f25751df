// Implements flap damping. An agent that is lost repeatedly waits before it rejoins, because every join and loss
// redivides the load among all members.

import { DAMPING } from "../limits.ts";

export class FlapDamping {
  readonly #lossesMs: number[] = [];

  /** Records that this agent was lost again. Returns how long it must wait before requesting to rejoin. */
  pauseMs(nowMs: number): number {
    // Also drop entries that lie in the future. They were recorded in another swarm whose time was ahead.
    while (this.#lossesMs.length > 0 && (this.#lossesMs[0]! < nowMs - DAMPING.memoryMs || this.#lossesMs[0]! > nowMs))
      this.#lossesMs.shift();
    this.#lossesMs.push(nowMs);
    const surplus = this.#lossesMs.length - DAMPING.free;
    return surplus <= 0 ? 0 : Math.min(DAMPING.maxMs, DAMPING.firstMs * 2 ** (surplus - 1));
  }
}
