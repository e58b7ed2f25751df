// Lets an agent that was told to leave finish its setup or teardown. It must stay a member meanwhile, because the swarm
// repeats a phase as soon as that phase's agent has left the view.

import { setTimeout as sleep } from "node:timers/promises";

/** A higher value would leave too little of Kubernetes's 30 s for handing over the load and the results. */
const MAX_WAIT_MS = 15_000;
const POLL_MS = 20;

export class PhaseWait {
  readonly #isInPhase: () => boolean;
  readonly #untilMs = performance.now() + MAX_WAIT_MS;

  constructor(isInPhase: () => boolean) {
    this.#isInPhase = isInPhase;
  }

  isNeeded(): boolean {
    return performance.now() < this.#untilMs && this.#isInPhase();
  }

  async untilOver(): Promise<void> {
    while (this.isNeeded()) await sleep(POLL_MS);
  }
}
