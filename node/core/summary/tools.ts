// Declares what the summary needs from a tool.

import type { Plan } from "../../plan/types.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";

export interface SummaryTool {
  /** Returns a pure function that gives the tool's own fields of a summary. */
  summary?(): (merged: Merged, plan: Plan) => Partial<Summary>;
}

/** The table of tools fills this list. It stays empty in the simulator, which runs no tool. */
export const SUMMARY_TOOLS: SummaryTool[] = [];
