// The entry points with which a sandboxed load thread runs an Artillery file as a script.

import type { Runtime } from "../../../engine/threads/runners.ts";
import { ArtilleryRunner, runArtilleryPhase } from "./runner.ts";

export const runtime: Runtime = {
  runnersOf: (plan, skipsThinking) => (context) => new ArtilleryRunner(plan, context, skipsThinking),
  runPhase: runArtilleryPhase,
};
