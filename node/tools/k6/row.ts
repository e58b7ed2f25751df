// Describes k6 scripts for the list of supported tools in tools/table.ts.

import { createRequire } from "node:module";
import { isScriptFile } from "../../common/script-file.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import type { Tool } from "../tool.ts";
import { browserScenarios } from "./plan/browser.ts";

const require = createRequire(import.meta.url);

export const k6: Tool = {
  kind: "k6",
  noun: "k6 script",
  traits: {
    hasCode: true,
    runsInSandbox: true,
    numbersIterations: true,
    countsAsK6: true,
    mayExportRenew: true,
    hasRatesOfWholeRun: true,
    tagsTrafficByIteration: true,
  },
  traitsOf: (options) =>
    browserScenarios(options).length > 0 ? { ...k6.traits, program: "browser", hasMessages: true } : null,
  optionalProgram: "browser",
  findProgram: (named, env) =>
    (require("../../engine/browser/chromium.ts") as typeof import("../../engine/browser/chromium.ts")).findChromium(
      named,
      env,
    ),
  cost: {
    requestsPerCore: 11_000,
    benchmark: "a simple recorded script",
    runMiB: 125,
    workerMiB: 39,
    vuKiB: 24,
    pool: "per-vu",
    browserScenarios: (plan) => browserScenarios(k6OptionsOf(plan)),
  },
  startsAgentEarly: true,
  hasDocument: ({ script }) => typeof script === "object" && script !== null && !Array.isArray(script),
  hasFile: (name) => isScriptFile(name.replace(/\.tar$/i, ".js")),
  format: () =>
    (require("../../plan/document/script-format.ts") as typeof import("../../plan/document/script-format.ts")).format,
  sources: () => (require("./loader/sources.ts") as typeof import("./loader/sources.ts")).sources,
  runtime: () => (require("./runtime/runtime.ts") as typeof import("./runtime/runtime.ts")).runtime,
  hooks: () => (require("./command/hooks.ts") as typeof import("./command/hooks.ts")).hooks,
  command: {
    summary: "take k6's command line: run, inspect, archive, new and version",
    load: () => import("./command/command.ts"),
  },
};
