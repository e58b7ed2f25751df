// Declares what the commands need from a tool.

import { Registry } from "../common/registry.ts";
import type { LoaderTool } from "../loader/tools.ts";
import type { Plan } from "../plan/types.ts";
import type { Cost } from "./capacity/cost.ts";
import type { CommandHooks, OwnCommand } from "./hooks.ts";

export interface CommandTool extends Pick<LoaderTool, "kind" | "traits" | "hasFile"> {
  /** `plan-capacity` and `up --for` size a swarm by these figures. */
  readonly cost: Cost;
  /** A file of the tool names no hosts, zones or program, so `run` starts its agent while the file is being loaded. */
  readonly startsAgentEarly?: true;
  /** Changes what loadswarm's own commands do with such a test. */
  hooks?(): CommandHooks;
  /** Takes the tool's own command line as `loadswarm KIND`. `summary` is its line in the help. */
  readonly command?: { readonly summary: string; load(): Promise<OwnCommand> };
}

export const COMMAND_TOOLS = new Registry<CommandTool>();

export function toolOf(plan: Plan): CommandTool {
  return COMMAND_TOOLS.of(plan);
}

/** Returns undefined if only the content of the file can tell. */
export function toolOfFile(name: string): CommandTool | undefined {
  return COMMAND_TOOLS.all().find((tool) => tool.hasFile?.(name));
}

/** Returns the commands that take another tool's command line, by their names. */
export function toolCommands(): Record<string, NonNullable<CommandTool["command"]>> {
  return Object.fromEntries(COMMAND_TOOLS.all().flatMap(({ kind, command }) => (command ? [[kind, command]] : [])));
}
