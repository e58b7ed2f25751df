// Describes Artillery files for tools/table.ts. Such a file runs as a script unless it is converted to a plan.

import { createRequire } from "node:module";
import type { Tool } from "../tool.ts";
import { ARTILLERY_BUNDLE } from "./plan/bundle.ts";

const require = createRequire(import.meta.url);

export const artillery: Tool = {
  kind: "artillery",
  noun: "Artillery file",
  traits: { hasCode: true, runsInSandbox: true, numbersIterations: true, countsAsK6: true },
  cost: {
    requestsPerCore: 800,
    benchmark: "an Artillery file with a small processor",
    runMiB: 125,
    workerMiB: 39,
    vuKiB: 24,
    pool: "per-iteration",
  },
  hasDocument: ({ script }) => (script as { bundle?: unknown } | null | undefined)?.bundle === ARTILLERY_BUNDLE,
  format: () =>
    (require("../../plan/document/script-format.ts") as typeof import("../../plan/document/script-format.ts")).format,
  sources: () => (require("./loader/sources.ts") as typeof import("./loader/sources.ts")).sources,
  runtime: () => (require("./runtime/runtime.ts") as typeof import("./runtime/runtime.ts")).runtime,
  summary: () => (require("./summary.ts") as typeof import("./summary.ts")).artilleryOf,
  hooks: () => (require("./command/hooks.ts") as typeof import("./command/hooks.ts")).hooks,
  command: {
    summary: "take Artillery's command line: run, quick and report",
    load: () => import("./command/command.ts"),
  },
};
