// Runs a k6 script in a load thread of the sandbox.

import { ScriptRunner } from "../../../load/script/runner.ts";
import type { Runtime } from "../../../load/threads/runners.ts";

export const runtime: Runtime = {
  runnersOf: (plan, skipsThinking) => (context) => new ScriptRunner(plan, context, skipsThinking),
  runPhase: async (phase, plan, context) =>
    (await import("../../../load/script/phase.ts")).runScriptPhase(phase, plan, context),
};
