// Stands in for the executor of a scenario with `startAfter`, until the swarm has agreed on its start.

import type { Runner } from "../session/runner.ts";
import type { Retarget, ScenarioLoad } from "./scenario.ts";

export const NO_RUNNER: Runner = {
  iterationOf(): never {
    throw new Error("a scenario that waits for others starts no iteration");
  },
  release() {},
};

export class WaitingLoad implements ScenarioLoad {
  #endMs: number;

  /** It keeps the run open in its thread until `endMs`, when the scenario can no longer start. */
  constructor(endMs: number) {
    this.#endMs = endMs;
  }

  turn(): boolean {
    return false;
  }

  nextAtMs(): number {
    return Number.POSITIVE_INFINITY;
  }

  isOver(nowMs: number): boolean {
    return nowMs >= this.#endMs;
  }

  retarget({ endAtMs }: Retarget): void {
    this.#endMs = endAtMs;
  }

  heldOutside(): number[] {
    return [];
  }

  recheck(): void {}
}
