// Lists the commands that take another tool's command line, with that tool's meaning.

import { TOOLS } from "../../tools/table.ts";

export const TOOL_COMMANDS = Object.fromEntries(
  TOOLS.flatMap(({ kind, command }) => (command === undefined ? [] : [[kind, command] as const])),
);
