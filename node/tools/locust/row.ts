// The row of locustfiles, which real Locust runs in Python processes.

import { createRequire } from "node:module";
import type { Tool } from "../tool.ts";

const require = createRequire(import.meta.url);

export function isLocustfile(name: string): boolean {
  return name.endsWith(".py") && !name.includes("://");
}

export const locust: Tool = {
  kind: "locust",
  noun: "locustfile",
  hasCode: true,
  needsPython: true,
  hasDocument: (document) => document["locust"] !== undefined,
  hasFile: isLocustfile,
  hasLiveVus: (plan) => plan.locust!.shape === "live",
  hasMessages: (plan) => plan.locust!.master !== undefined,
  format: () => require("./plan/format.ts").format,
  sources: () => require("./loader/sources.ts").sources,
  engine: () => require("./runtime/engine.ts").createEngine,
  summary: () => require("./summary.ts").locustOf,
  hooks: () => require("./command/hooks.ts").hooks,
  command: {
    summary: "take Locust's command line, and run the locustfile in your own Python",
    load: () => import("./command/command.ts"),
  },
};
