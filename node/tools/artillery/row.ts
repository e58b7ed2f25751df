// The row of Artillery's files. They run as scripts, unless they are converted to plans of flows.

import { createRequire } from "node:module";
import type { Tool } from "../tool.ts";

const require = createRequire(import.meta.url);

/**
 * This entry of `files` holds the flows of the Artillery file and its compiled processor. The document of such a plan
 * has no other mark, because agents of release 0.3 would refuse a new key.
 */
export const ARTILLERY_BUNDLE = "(Artillery test)";

export const artillery: Tool = {
  kind: "artillery",
  noun: "Artillery file",
  hasCode: true,
  isScript: true,
  hasDocument: ({ script }) => (script as { bundle?: unknown } | null | undefined)?.bundle === ARTILLERY_BUNDLE,
  format: () => require("../../plan/document/script-format.ts").format,
  sources: () => require("./loader/sources.ts").sources,
  runtime: () => require("./runtime/runtime.ts").runtime,
  summary: () => require("./summary.ts").artilleryOf,
  hooks: () => require("./command/hooks.ts").hooks,
  command: {
    summary: "take Artillery's command line: run, quick and report",
    load: () => import("./command/command.ts"),
  },
};
