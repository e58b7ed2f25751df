// Runs the formatter, the linter and the type checker, so that `npm test` covers them.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { ROOT } from "./repository.ts";

function assertPasses(script: string, ...args: string[]) {
  const command = [join(ROOT, "node_modules", script), ...args];
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { cwd: ROOT, encoding: "utf8" });
  assert.equal(status, 0, stdout + stderr);
}

it("all code is formatted (`npm run format` does that)", () => assertPasses("oxfmt/bin/oxfmt", "--check"));

it("all code passes the linter, tests included", () => assertPasses("oxlint/bin/oxlint", "--quiet", "."));

it("the source passes the type checker", () => {
  // Only what a change can affect is checked again, and on one thread, because several repeat each other's work.
  for (const [name, project] of Object.entries({ root: ".", console: "node/console" })) {
    const cache = ["--incremental", "--tsBuildInfoFile", `node_modules/.cache/${name}.tsbuildinfo`];
    assertPasses("typescript/bin/tsc", "-p", project, "--singleThreaded", ...cache);
  }
});
