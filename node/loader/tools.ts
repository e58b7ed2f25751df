// Declares what the loader needs from each kind of test (a tool), such as k6 or Locust.

import { Registry } from "../common/registry.ts";
import type { PlanTool } from "../plan/tools.ts";
import type { Source } from "./source.ts";

export interface LoaderTool extends Pick<PlanTool, "kind" | "traits"> {
  /** Returns true if the file name alone shows that the file belongs to this tool. */
  hasFile?(name: string): boolean;
  /** Returns the kinds of input that this tool accepts. Each one turns the user's files into a plan document. */
  sources(): readonly Source[];
}

export const LOADER_TOOLS = new Registry<LoaderTool>();
