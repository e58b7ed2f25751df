// Runs the iterations of a scenario that calls a function of a k6 script.

import type { Plan } from "../../plan/types.ts";
import type { SessionContext } from "../session/context.ts";
import type { Iteration, OnEnded, Runner } from "../session/runner.ts";

export class ScriptRunner implements Runner {
  /** Runs the scenario `context.scenario` of a plan with a script. `context.resources` must have the plan's files. */
  constructor(_plan: Plan, _context: SessionContext, _skipsThinking = false) {
    throw new Error("Scripts cannot run yet.");
  }

  iterationOf(_k: number, _vu: number, _row: number, _onEnd: OnEnded): Iteration {
    throw new Error("Scripts cannot run yet.");
  }

  release(_vus: readonly number[], _haveMoved: boolean): void {}
}
