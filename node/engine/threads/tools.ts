// Declares what the engine needs from a tool.

import { Registry } from "../../common/registry.ts";
import type { PlanTool } from "../../plan/tools.ts";
import type { Plan } from "../../plan/types.ts";
import type { Installed, Variables } from "../programs/program.ts";
import type { EngineFactory } from "./process-engine.ts";
import type { Runners, Runtime } from "./runners.ts";

export interface EngineTool extends Pick<PlanTool, "kind" | "traits"> {
  /** Runs the iterations in load threads. A tool defines either `runtime` or `engine`. */
  runtime?(): Runtime;
  /** Runs the test in processes of its own. */
  engine?(): EngineFactory;
  /** The program that only some of the tool's tests need. */
  readonly optionalProgram?: string;
  /** Returns the absolute path of `traits.program`, which the user may have named. @throws LoadswarmError CONFIG_INVALID */
  findProgram?(named: string | null, env: Variables): string;
  /** Lists what is installed beside that program, so that a command can send what an agent lacks. */
  installed?(path: string): Promise<Installed>;
}

interface Cost {
  readonly vuKiB: number;
  readonly processes?: { maxPerAgent(plan: Plan): number | null };
}

export const ENGINE_TOOLS = new Registry<EngineTool & { readonly cost?: Cost }>();

export function runtimeOf(plan: Plan): Runtime {
  return ENGINE_TOOLS.of(plan).runtime!();
}

export function loadRunners(isInSandbox: boolean): Runners {
  // Load the first matching tool's runtime, which is the most commonly used, while the thread waits for its plan.
  ENGINE_TOOLS.all().find(({ traits }) => (traits.runsInSandbox ?? false) === isInSandbox)!.runtime!();
  return (plan) => runtimeOf(plan).runnersOf(plan);
}
