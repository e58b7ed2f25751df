// Declares what the summary needs from a tool.

import type { Plan } from "../../plan/types.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";

/** A pure function that computes the tool-specific fields of a summary. */
export type ToolFields = (merged: Merged, plan: Plan) => Partial<Summary>;

export interface SummaryTool {
  summary?(): ToolFields;
}
