// Declares what the loader needs from a tool.

import { Registry } from "../common/registry.ts";
import type { PlanTool } from "../plan/tools.ts";
import type { Source } from "./source.ts";

export interface LoaderTool extends Pick<PlanTool, "kind" | "traits"> {
  /** Returns true if the name of a file is enough to tell that it is of this kind. */
  hasFile?(name: string): boolean;
  /** Turns the user's files into a plan document. */
  sources(): readonly Source[];
}

export const LOADER_TOOLS = new Registry<LoaderTool>();
