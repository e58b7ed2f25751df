// Tests the `loadswarm` command outside the repository's root: how it resolves paths and which Node it runs on.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { temporaryFolder } from "./support/cli.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

test("paths given to `npm run loadswarm` are relative to the caller's folder, not to the package", () => {
  const args = ["--prefix", ROOT, "run", "-s", "loadswarm", "--", "validate", "baseline.yaml"];
  assert.match(execFileSync("npm", args, { cwd: join(ROOT, "examples"), encoding: "utf8" }), /^baseline\.yaml: ok/);
});

test("a symlink to the command, as `npm install -g .` creates, works without a suitable Node in PATH", () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "node"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  symlinkSync(join(ROOT, "node/loadswarm.sh"), join(folder, "loadswarm"));
  const env = { PATH: `${folder}:${process.env["PATH"]}` };
  assert.match(execFileSync("loadswarm", ["--version"], { cwd: folder, env, encoding: "utf8" }), /^\d+\.\d+\.\d+\n$/);
});
