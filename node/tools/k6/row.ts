// The row of k6's scripts.

import { createRequire } from "node:module";
import { isScriptFile } from "../../common/script-file.ts";
import type { Tool } from "../tool.ts";

const require = createRequire(import.meta.url);

export const k6: Tool = {
  kind: "k6",
  noun: "k6 script",
  hasCode: true,
  isScript: true,
  hasDocument: ({ script }) => typeof script === "object" && script !== null && !Array.isArray(script),
  hasFile: (name) => isScriptFile(name.replace(/\.tar$/i, ".js")),
  format: () => ({ ...require("../../plan/document/script-format.ts").format, tagsTrafficByIteration: true }),
  sources: () => require("./loader/sources.ts").sources,
  runtime: () => require("./runtime/runtime.ts").runtime,
  hooks: () => require("./command/hooks.ts").hooks,
  command: {
    summary: "take k6's command line: run, inspect, archive, new and version",
    load: () => import("./command/command.ts"),
  },
};
