// Declares what the commands need from a tool.

import { Registry } from "../common/registry.ts";
import type { LoaderTool } from "../loader/tools.ts";
import type { Plan } from "../plan/types.ts";
import type { Cost } from "./capacity/cost.ts";
import type { CommandHooks, OwnCommand } from "./hooks.ts";

export interface CommandTool extends Pick<LoaderTool, "kind" | "traits" | "hasFile"> {
  /** `plan-capacity` and `up --for` size a swarm by these figures. */
  readonly cost: Cost;
  /** Lets `run` start its agent while the test loads. Set it only if tests name no hosts, zones or external program. */
  readonly startsAgentEarly?: true;
  /** Returns hooks that change how loadswarm's own commands handle this tool's tests. */
  hooks?(): CommandHooks;
  /** The subcommand that accepts the tool's own command line, such as `loadswarm k6`. `summary` is its help line. */
  readonly command?: { readonly summary: string; load(): Promise<OwnCommand> };
}

export const COMMAND_TOOLS = new Registry<CommandTool>();

export function toolOf(plan: Plan): CommandTool {
  return COMMAND_TOOLS.of(plan);
}

/** Returns the tool for a file name, or undefined if the name alone does not identify one. */
export function toolOfFile(name: string): CommandTool | undefined {
  return COMMAND_TOOLS.all().find((tool) => tool.hasFile?.(name));
}

/** Returns the commands that take another tool's command line, by their names. */
export function toolCommands(): Record<string, NonNullable<CommandTool["command"]>> {
  return Object.fromEntries(COMMAND_TOOLS.all().flatMap(({ kind, command }) => (command ? [[kind, command]] : [])));
}
