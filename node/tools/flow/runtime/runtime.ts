// Runs flows in a load thread.

import { compileFlows, type Flow, loadDrivers } from "../../../load/flow/flow.ts";
import { runFlowPhase } from "../../../load/flow/phase.ts";
import { FlowRunner } from "../../../load/flow/runner.ts";
import type { Runtime } from "../../../load/threads/runners.ts";

export const runtime: Runtime = {
  runnersOf(plan, skipsThinking) {
    let flows: Flow[] | undefined;
    // All scenarios of a run have the same resources.
    return (context) =>
      new FlowRunner((flows ??= compileFlows(plan, context.resources))[context.scenario]!, context, skipsThinking);
  },
  runPhase: runFlowPhase,
  check: compileFlows,
  preload: loadDrivers,
};
