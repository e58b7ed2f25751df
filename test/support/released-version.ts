// This checks out the last release, so that its agents can be started beside today's.

import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** This is the last release. Its agents run beside today's in test/chaos/upgrade.test.ts. */
export const OLDER_COMMIT = "1b2c4404302ca5f04a3ab25549fdf7264a5b025a";
const PARTS = ["node", "proto", "sim", "examples/target", "package.json"];

/** Where the repository's history ends, as it may in a clone for a test, the commit is not there. */
export function hasOlderCommit(): boolean {
  try {
    execFileSync("git", ["cat-file", "-e", OLDER_COMMIT], { cwd: ROOT, stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
}

/** Puts it into `folder`, which must not be there. @returns its node/main.ts */
export function checkOutOlder(folder: string): string {
  mkdirSync(folder);
  const tar = execFileSync("git", ["archive", OLDER_COMMIT, ...PARTS], { cwd: ROOT, maxBuffer: 1 << 28 });
  execFileSync("tar", ["-C", folder, "-xf", "-"], { input: tar });
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  return join(folder, "node/main.ts");
}
