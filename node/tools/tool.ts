// Defines `Tool`, an entry of the list in table.ts. Each layer, such as the engine, declares the fields that it needs.

import type { CommandTool } from "../cli/tools.ts";
import type { SummaryTool } from "../core/aggregation/tools.ts";
import type { EngineTool } from "../engine/threads/tools.ts";
import type { LoaderTool } from "../loader/tools.ts";
import type { PlanTool } from "../plan/tools.ts";

/**
 * One kind of test, such as k6 scripts. Every process and thread loads all tools, so a `Tool` holds only plain data and
 * functions that load their code on first use.
 */
export interface Tool extends PlanTool, EngineTool, LoaderTool, SummaryTool, CommandTool {}
