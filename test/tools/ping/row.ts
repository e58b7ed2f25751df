// A toy tool, which adding-a-tool.nightly.test.ts copies into node/tools. Its file is `USERS URL`, and each user sends
// one request from a child process.

import { createRequire } from "node:module";

const require = createRequire(import.meta.url);

export const ping = {
  kind: "ping",
  noun: "ping file",
  traits: { hasCode: true },
  hasDocument: (document) => document["ping"] !== undefined,
  format: () => require("./plan/format.ts").format,
  sources: () => require("./loader/sources.ts").sources,
  engine: () => require("./runtime/engine.ts").createEngine,
};
