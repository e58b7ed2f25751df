// Describes loadswarm's own plans, whose scenarios are lists of steps, for tools/table.ts. It also covers `run URL`.

import { createRequire } from "node:module";
import type { Tool } from "../tool.ts";

const require = createRequire(import.meta.url);

export const flow: Tool = {
  kind: "flow",
  noun: "plan",
  traits: {},
  cost: {
    requestsPerCore: 9000,
    benchmark: "three steps with a capture and checks",
    runMiB: 45,
    workerMiB: 36,
    vuKiB: 14,
    pool: "shared",
  },
  hasDocument: () => true,
  format: () => (require("./plan/format.ts") as typeof import("./plan/format.ts")).format,
  sources: () => (require("./loader/sources.ts") as typeof import("./loader/sources.ts")).sources,
  runtime: () => (require("./runtime/runtime.ts") as typeof import("./runtime/runtime.ts")).runtime,
};
