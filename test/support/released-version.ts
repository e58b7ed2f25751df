// This checks out the last release, so that its agents can be started beside today's.

import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** This is the last release. Its agents run beside today's in test/chaos/upgrade.system.test.ts. */
export const RELEASED_COMMIT = "1b2c4404302ca5f04a3ab25549fdf7264a5b025a";
/** This is release 0.2.0, whose agents have protocol level 1. */
export const SECOND_RELEASE_COMMIT = "9f7def6d1ff81e56ab454c894aa23c8fe16fd3d0";
/** The plans and the files of all these releases must still open. */
export const RELEASES = [RELEASED_COMMIT, SECOND_RELEASE_COMMIT, "a9b49108d735f667cdc7ae73dd88978433f7f60a"];
const PARTS = ["node", "proto", "sim", "examples/target", "package.json"];

/** Returns whether the released commit is in this clone, which it may not be in a shallow one. */
export function hasReleasedCommit(commit = RELEASED_COMMIT): boolean {
  try {
    execFileSync("git", ["cat-file", "-e", commit], { cwd: ROOT, stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
}

/** Extracts the release into a new folder and returns the path of its entry point. */
export function checkOutRelease(folder: string, commit = RELEASED_COMMIT): string {
  mkdirSync(folder);
  const tar = execFileSync("git", ["archive", commit, ...PARTS], { cwd: ROOT, maxBuffer: 1 << 28 });
  execFileSync("tar", ["-C", folder, "-xf", "-"], { input: tar });
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  return join(folder, "node/main.ts");
}
