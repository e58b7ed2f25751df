// Generates the table of Artillery's flags in docs/artillery.md.

import { RUN_FLAGS } from "../../node/tools/artillery/command/flags.ts";
import { fillSections } from "./pages.ts";
import { flagTable } from "./tool-flags.ts";

export const FILE = "docs/artillery.md";

export const render = (): string => fillSections(FILE, { flags: flagTable(RUN_FLAGS) });
