// Defines the code with which a tool executes the iterations and phases of a plan.

import type { Plan } from "../../plan/types.ts";
import type { Protocols } from "../../protocols/protocols.ts";
import type { Phase, RunInputs } from "../resources.ts";
import type { SessionContext } from "../session/context.ts";
import type { Runner } from "../session/runner.ts";
import type { PhaseEnd } from "./messages.ts";

/** Returns the runner of the context's scenario. */
export type RunnerFactory = (context: SessionContext) => Runner;
export type Runners = (plan: Plan) => RunnerFactory;
export type PhaseRunner = (
  phase: Phase,
  plan: Plan,
  context: SessionContext,
  skipsThinking?: boolean,
  /** Aborted shortly before the thread ends. */
  stop?: AbortSignal,
) => Promise<PhaseEnd>;

export interface PrecompilePlan {
  readonly plan: Plan;
  readonly inputs: RunInputs;
}

/** What a tool provides to run its tests in load threads. */
export interface Runtime {
  runnersOf(plan: Plan, skipsThinking?: boolean): RunnerFactory;
  /** Runs setup or teardown. It may be omitted if the tool's plans have neither. */
  readonly runPhase?: PhaseRunner;
  /** Called in the main thread before any load thread gets the plan. Throws if the plan cannot be run. */
  check?(plan: Plan): unknown;
  /** Called in each load thread before the run, so that the first iteration need not wait for modules to load. */
  preload?(plan: Plan, protocols: Protocols): void;
  /** Returns a test of this tool that sends the same requests as the plan `steps`, with which a thread precompiles. */
  precompilePlanOf?(steps: Plan): PrecompilePlan;
}
