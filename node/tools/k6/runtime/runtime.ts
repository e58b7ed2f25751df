// Runs a k6 script in a load thread of the sandbox.

import type { Runtime } from "../../../engine/threads/runners.ts";
import { precompilePlanOf } from "./precompile.ts";
import { ScriptRunner } from "./runner.ts";
import { VuPool } from "./vu-pool.ts";

export const runtime: Runtime = {
  runnersOf(plan, skipsThinking) {
    const pool = new VuPool(plan);
    return (context) => new ScriptRunner(plan, context, skipsThinking, pool);
  },
  precompilePlanOf,
  runPhase: async (phase, plan, context, _skipsThinking, stop) =>
    (await import("./phase.ts")).runScriptPhase(phase, plan, context, stop),
};
