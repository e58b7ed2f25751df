// Runs a k6 script in a load thread of the sandbox.

import type { Runtime } from "../../../engine/threads/runners.ts";
import { ScriptRunner } from "./runner.ts";

export const runtime: Runtime = {
  runnersOf: (plan, skipsThinking) => (context) => new ScriptRunner(plan, context, skipsThinking),
  runPhase: async (phase, plan, context) => (await import("./phase.ts")).runScriptPhase(phase, plan, context),
};
