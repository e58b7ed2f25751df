// The entry for JMeter in the table of tools. Real JMeter runs the plans, in one JVM on each agent.

import { createRequire } from "node:module";
import type { Tool } from "../tool.ts";

const require = createRequire(import.meta.url);

export const jmeter: Tool = {
  kind: "jmeter",
  noun: "JMeter plan",
  // An agent compiles the adapter for its first plan, and is then ready many seconds after the others.
  traits: { hasCode: true, program: "jmeter", hasFixedLoad: true, hasArrivalsAsIterations: true, stragglerMs: 60_000 },
  cost: {
    requestsPerCore: 4000,
    benchmark: "a JMeter plan with one HTTP sampler",
    runMiB: 800,
    workerMiB: 0,
    vuKiB: 300,
    pool: "per-vu",
    // One JVM uses all cores of its agent, so each core counts as a worker.
    processes: { maxVus: 1000, maxPerAgent: () => null },
  },
  hasDocument: (document) => document["jmeter"] !== undefined,
  hasFile: (name) => /\.jmx$/i.test(name),
  format: () => (require("./plan/format.ts") as typeof import("./plan/format.ts")).format,
  sources: () => (require("./loader/sources.ts") as typeof import("./loader/sources.ts")).sources,
  engine: () => (require("./runtime/engine.ts") as typeof import("./runtime/engine.ts")).createEngine,
  summary: () => (require("./summary.ts") as typeof import("./summary.ts")).vuGroupsOf,
  findProgram: (named, env) =>
    (require("./runtime/find-jmeter.ts") as typeof import("./runtime/find-jmeter.ts")).findJmeter(named, env),
  installed: async (home) => (await import("./runtime/installed-jars.ts")).hashedJarsIn(home),
  hooks: () => (require("./command/hooks.ts") as typeof import("./command/hooks.ts")).hooks,
  command: {
    summary: "take JMeter's command line, and run the plan in your own JMeter",
    load: () => import("./command/command.ts"),
  },
};
