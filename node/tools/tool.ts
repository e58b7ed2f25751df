// Defines `Tool`, an entry of the list in table.ts. Each layer (plan, engine, loader and so on) declares its fields.

import type { CommandTool } from "../cli/tools.ts";
import type { SummaryTool } from "../core/summary/tools.ts";
import type { EngineTool } from "../engine/threads/tools.ts";
import type { LoaderTool } from "../loader/tools.ts";
import type { PlanTool } from "../plan/tools.ts";

/**
 * One kind of test, such as k6 scripts. Every process and thread loads all tools, so a `Tool` holds only plain data and
 * functions that load their code on first use.
 */
export interface Tool extends PlanTool, EngineTool, LoaderTool, SummaryTool, CommandTool {}
