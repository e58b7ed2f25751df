// Chooses the code that executes a plan's iterations and phases: that for flows, or that for scripts.

import type { Plan } from "../../plan/types.ts";
import type { Phase } from "../base/resources.ts";
import type { SessionContext } from "../session/context.ts";
import type { PhaseEnd } from "./messages.ts";

export type PhaseRunner = (phase: Phase, plan: Plan, context: SessionContext) => Promise<PhaseEnd>;

export async function phaseRunnerOf(_plan: Plan): Promise<PhaseRunner> {
  return async (phase) => ({ outcome: "failed", data: null, error: `this agent cannot run ${phase} yet` });
}
