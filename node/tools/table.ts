// Lists the tools (the kinds of test that loadswarm runs), and registers them with each layer. Only the entry point of
// a process or a thread imports this file.

import { SUMMARY_TOOLS } from "../agent/runtime/tools.ts";
import { COMMAND_TOOLS } from "../cli/tools.ts";
import { ENGINE_TOOLS } from "../engine/threads/tools.ts";
import { LOADER_TOOLS } from "../loader/tools.ts";
import { PLAN_TOOLS } from "../plan/tools.ts";
import { artillery } from "./artillery/row.ts";
import { flow } from "./flow/row.ts";
import { jmeter } from "./jmeter/row.ts";
import { k6 } from "./k6/row.ts";
import { locust } from "./locust/row.ts";
import type { Tool } from "./tool.ts";

export const TOOLS: readonly Tool[] = [flow, k6, locust, artillery, jmeter];

for (const registry of [PLAN_TOOLS, ENGINE_TOOLS, LOADER_TOOLS, COMMAND_TOOLS, SUMMARY_TOOLS]) registry.register(TOOLS);
