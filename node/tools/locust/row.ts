// Registers Locust in the table of tools. Locust itself runs the locustfiles, in Python processes.

import { createRequire } from "node:module";
import type { Tool } from "../tool.ts";
import { isLocustfile } from "./plan/file-name.ts";
import type { LocustPlan } from "./plan/types.ts";

const require = createRequire(import.meta.url);

export const locust: Tool = {
  kind: "locust",
  noun: "locustfile",
  traits: { hasCode: true, program: "python" },
  cost: {
    requestsPerCore: 900,
    benchmark: "a locustfile with FastHttpUser (HttpUser is slower)",
    runMiB: 0,
    workerMiB: 65,
    vuKiB: 35,
    pool: "per-vu",
    processes: {
      maxVus: 10_000,
      maxPerAgent: ({ locust }: LocustPlan) => (locust!.processes === -1 ? null : locust!.processes),
    },
  },
  hasDocument: (document) => document["locust"] !== undefined,
  hasFile: isLocustfile,
  format: () => (require("./plan/format.ts") as typeof import("./plan/format.ts")).format,
  sources: () => (require("./loader/sources.ts") as typeof import("./loader/sources.ts")).sources,
  engine: () => (require("./runtime/engine.ts") as typeof import("./runtime/engine.ts")).createEngine,
  findProgram: (named, env) =>
    (
      require("../../engine/programs/find-python.ts") as typeof import("../../engine/programs/find-python.ts")
    ).findPython(named, env),
  installed: async (python) => (await import("./runtime/workspace.ts")).installedPackages(python),
  summary: () => (require("./summary.ts") as typeof import("./summary.ts")).locustOf,
  hooks: () => (require("./command/hooks.ts") as typeof import("./command/hooks.ts")).hooks,
  command: {
    summary: "take Locust's command line, and run the locustfile in your own Python",
    load: () => import("./command/command.ts"),
  },
};
