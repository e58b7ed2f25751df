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
  for (const project of [".", "node/console"]) assertPasses("typescript/bin/tsc", "-p", project);
});
