// Declares what the summary needs from a tool.

import type { Plan } from "../../plan/types.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";

/** `seconds` is the time that the counts cover. */
export type EndedRun = Pick<Summary, "iterations"> & { readonly seconds: number };

/** A pure function that computes the tool-specific fields of a summary. Its `thresholds` are added to those of the plan. */
export type ToolFields = (merged: Merged, plan: Plan, ended: EndedRun | null) => Partial<Summary>;

export interface SummaryTool {
  summary?(): ToolFields;
}
