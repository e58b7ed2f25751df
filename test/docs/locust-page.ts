// Generates the table of Locust's flags that do not apply, in docs/locust.md. Locust itself defines the others.

import { NOT_HONOURED } from "../../node/tools/locust/command/flags.ts";
import { fillSections } from "./pages.ts";
import { flagTable } from "./tool-flags.ts";

export const FILE = "docs/locust.md";

export const render = (): string => fillSections(FILE, { flags: flagTable(Object.values(NOT_HONOURED)) });
