// Numbers the iterations of a script's constant-vus or ramping-vus scenario, for k6's `iterationInTest`.

import type { IterationPool } from "../../plan/schedule/iteration-shares.ts";
import type { Ownership } from "../../plan/schedule/ownership.ts";

/** The numbers that count up from 0 stay below this one, which is more than any plan may have iterations. */
const FIRST_LATE_NUMBER = 2 ** 40;

/**
 * Scripts index their data with these numbers, so they count up from 0. Number n belongs for good to the thread that
 * had VU n mod VUs at the start, whichever VUs that thread has later. A thread that had none cannot know which numbers
 * are free, and uses large ones.
 */
export class ScriptNumbers {
  readonly #ownership: Ownership;
  readonly #vus: number;
  #pool: IterationPool | null | undefined;

  constructor(ownership: Ownership, vus: number) {
    this.#ownership = ownership;
    this.#vus = vus;
  }

  /** `sparse` is a number that no other iteration of the scenario has. */
  take(sparse: number): number {
    if (this.#pool === undefined) this.#pool = this.#ownership.firstNumbers(this.#vus);
    return this.#pool?.take() ?? FIRST_LATE_NUMBER + sparse;
  }
}
