// The entry points with which a load thread runs the steps of a plan.

import type { Runtime } from "../../../engine/threads/runners.ts";
import { compileFlows, type Flow, loadDrivers } from "./flow.ts";
import { runFlowPhase } from "./phase.ts";
import { FlowRunner } from "./runner.ts";

export const runtime: Runtime = {
  runnersOf(plan, skipsThinking) {
    let flows: Flow[] | undefined;
    // Compile only once, which is safe because all scenarios of a run have the same resources.
    return (context) =>
      new FlowRunner((flows ??= compileFlows(plan, context.resources))[context.scenario]!, context, skipsThinking);
  },
  runPhase: runFlowPhase,
  check: compileFlows,
  preload: loadDrivers,
};
