// Runs an Artillery file with a processor in a load thread of the sandbox.

import type { Runtime } from "../../../engine/threads/runners.ts";
import { ArtilleryRunner, runArtilleryPhase } from "./runner.ts";

export const runtime: Runtime = {
  runnersOf: (plan, skipsThinking) => (context) => new ArtilleryRunner(plan, context, skipsThinking),
  runPhase: runArtilleryPhase,
};
