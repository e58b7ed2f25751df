// Runs an Artillery file with a processor in a load thread of the sandbox.

import { ArtilleryRunner, runArtilleryPhase } from "../../../load/artillery/runner.ts";
import type { Runtime } from "../../../load/threads/runners.ts";

export const runtime: Runtime = {
  runnersOf: (plan, skipsThinking) => (context) => new ArtilleryRunner(plan, context, skipsThinking),
  runPhase: runArtilleryPhase,
};
