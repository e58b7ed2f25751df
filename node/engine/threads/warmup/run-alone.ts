// Runs iterations of one scenario in the current thread, one after the other and outside any run or swarm.

import type { Plan } from "../../../plan/types.ts";
import { Protocols } from "../../../protocols/protocols.ts";
import { monotonicMs } from "../../base/clock.ts";
import { Gate } from "../../base/gate.ts";
import type { TargetGuard } from "../../base/guard.ts";
import type { RunInputs } from "../../base/resources.ts";
import { allocateArena, Arena, type ArenaMemory } from "../../recording/arena.ts";
import { shapeOf } from "../../recording/shape.ts";
import type { Observer } from "../../session/observer.ts";
import { Targets } from "../../session/targets.ts";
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
  const { guard, observer = null, run = "debug", iterations = 1, skipsThinking = false } = options;
  const shape = shapeOf(plan);
  const memory = allocateArena(shape);
  const arena = new Arena(shape, memory);
  const protocols = new Protocols(guard);
  const gate = new Gate(
    () => true,
    () => {},
  );
  const targets = new Targets(plan.targets);
  const resources = options.inputs && { resources: { ...options.inputs, log() {}, abort() {} } };
  const context = { ...resources, run, scenario, targets, arena, protocols, gate, observer, intervalOf: () => 0 };
  try {
    const runner = runtimeOf(plan).runnersOf(plan, skipsThinking)(context);
    for (let k = 0; k < iterations; k++)
      await new Promise((ended) => runner.iterationOf(k, 0, k, ended).begin(null, monotonicMs()));
  } finally {
    protocols.close();
  }
  return memory;
}
