// Chooses the external programs, such as Python, for the agents that a command starts on this machine.

import type { Io } from "../../common/io.ts";
import { orElse } from "../../common/or-else.ts";
import { ENGINE_TOOLS, type EngineTool } from "../../engine/threads/tools.ts";
import type { Plan } from "../../plan/types.ts";
import { type NamedPrograms, programsIn } from "../../tools/flags.ts";

/** Finds the one program that the plan needs, and sets the others to null. @throws LoadswarmError CONFIG_INVALID */
export function localPrograms(plan: Plan, named: NamedPrograms, io: Io): Required<NamedPrograms> {
  if (plan.program === undefined) return programsIn({});
  const name = plan.program as keyof NamedPrograms;
  return programsIn({ [name]: ENGINE_TOOLS.of(plan).findProgram!(named[name] ?? null, io.env) });
}

/** An agent that starts before its test is loaded gets the program that the test may need, if there is one. */
export function earlyPrograms(tool: EngineTool, named: NamedPrograms, io: Io): Required<NamedPrograms> {
  const name = tool.optionalProgram as keyof NamedPrograms | undefined;
  return programsIn(name ? { [name]: orElse(() => tool.findProgram!(named[name] ?? null, io.env), null) } : {});
}
