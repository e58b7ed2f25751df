// Takes the place of node/main.ts in an installed copy, and runs commands that are joined by `--and` in one process.
// 200 agents then fit into the memory of one machine.

import { cli } from "../../node/cli/cli.ts";
import { processIo } from "../../node/common/io.ts";
import "../../node/tools/table.ts";

const commands = process.argv.slice(2).join("\0").split("\0--and\0");
process.exit(await Promise.race(commands.map((command) => cli(command.split("\0"), processIo()))));
