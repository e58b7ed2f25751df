// Runs iterations of one scenario in the current thread, one after the other and outside any run or swarm.

import type { TargetGuard } from "../../../net/guard.ts";
import type { Plan } from "../../../plan/types.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { allocateArena, type ArenaMemory } from "../../recording/arena.ts";
import { shapeOf } from "../../recording/shape.ts";
import { NO_INPUTS, type RunInputs } from "../../resources.ts";
import type { Observer } from "../../session/observer.ts";
import { standaloneContext } from "../standalone-context.ts";
import { runtimeOf } from "../tools.ts";

export interface AloneOptions {
  readonly guard: TargetGuard;
  readonly observer?: Observer;
  /** This is the value of `{{ run }}`. */
  readonly run?: string;
  /** These are the files, the secrets and the result of setup. The default is none. */
  readonly inputs?: RunInputs;
  /** The default is one iteration. */
  readonly iterations?: number;
  /** If true, think steps take no time. The observer still hears how long each would have taken. */
  readonly skipsThinking?: boolean;
}

/** Runs a scenario as VU 0 from iteration 0, closes its connections, and returns what was recorded. */
export async function runAlone(plan: Plan, scenario: number, options: AloneOptions): Promise<ArenaMemory> {
  const { guard, observer, run = "debug", inputs = NO_INPUTS, iterations = 1, skipsThinking = false } = options;
  const memory = allocateArena(shapeOf(plan));
  const resources = { ...inputs, log() {}, abort() {} };
  const context = standaloneContext(plan, { run, guard, memory, resources, scenario, observer });
  try {
    const runner = runtimeOf(plan).runnersOf(plan, skipsThinking)(context);
    for (let k = 0; k < iterations; k++)
      await new Promise((ended) => runner.iterationOf(k, 0, k, ended).begin(null, monotonicMs()));
  } finally {
    context.protocols.close();
  }
  return memory;
}
