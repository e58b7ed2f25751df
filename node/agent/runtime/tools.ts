// Holds what the tools add to a summary. The core gets it as an argument, so that it has no global state.

import { Registry } from "../../common/registry.ts";
import type { SummaryTool, ToolFields } from "../../core/aggregation/tools.ts";

export const SUMMARY_TOOLS = new Registry<SummaryTool & { readonly kind: string }>();

/** All tools are asked, because a converted test still gets its tool's report. */
export const toolFieldsOf: ToolFields = (merged, plan, ended) =>
  Object.assign({}, ...SUMMARY_TOOLS.all().map((tool) => tool.summary?.()(merged, plan, ended)));
