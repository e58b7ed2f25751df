// Defines a row of the table of tools. Each layer declares its own part of the row.

import type { CommandTool } from "../cli/tools.ts";
import type { SummaryTool } from "../core/summary/tools.ts";
import type { EngineTool } from "../engine/threads/tools.ts";
import type { LoaderTool } from "../loader/tools.ts";
import type { PlanTool } from "../plan/tools.ts";

/**
 * Every process and thread loads all rows, so a row holds only plain facts. Its other parts are functions that load
 * their code when they are first called.
 */
export interface Tool extends PlanTool, EngineTool, LoaderTool, SummaryTool, CommandTool {}
