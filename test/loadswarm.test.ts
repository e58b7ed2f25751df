// Tests the `loadswarm` command outside the repository's root: how it resolves paths and finds its clone.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { temporaryFolder } from "./support/cli.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

test("paths given to `npm run loadswarm` are relative to the caller's folder, not to the package", () => {
  const args = ["--prefix", ROOT, "run", "-s", "loadswarm", "--", "validate", "baseline.yaml"];
  assert.match(execFileSync("npm", args, { cwd: join(ROOT, "examples"), encoding: "utf8" }), /^baseline\.yaml: ok/);
});

test("a symlink to the command works", () => {
  const folder = temporaryFolder();
  symlinkSync(join(ROOT, "node/loadswarm.sh"), join(folder, "loadswarm"));
  const env = { PATH: `${folder}:${process.env["PATH"]}` };
  assert.match(execFileSync("loadswarm", ["--version"], { cwd: folder, env, encoding: "utf8" }), /^\d+\.\d+\.\d+\n$/);
});
