// Declares what the summary needs from a tool.

import type { Plan } from "../../plan/types.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";

export interface SummaryTool {
  /** Returns a pure function that computes the tool-specific fields of a summary. */
  summary?(): (merged: Merged, plan: Plan) => Partial<Summary>;
}

/** node/tools/table.ts fills this list. It stays empty in the simulator, which runs no tool. */
export const SUMMARY_TOOLS: SummaryTool[] = [];
