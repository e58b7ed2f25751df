// The row of loadswarm's own plans, whose scenarios are flows of steps. A URL becomes such a plan too.

import { createRequire } from "node:module";
import type { Tool } from "../tool.ts";

const require = createRequire(import.meta.url);

export const flow: Tool = {
  kind: "flow",
  noun: "plan",
  hasDocument: () => true,
  format: () => require("./plan/format.ts").format,
  sources: () => require("./loader/sources.ts").sources,
  runtime: () => require("./runtime/runtime.ts").runtime,
};
