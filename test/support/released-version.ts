// This checks out the last release, so that its agents can be started beside today's.

import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** This is the last release, whose agents share a swarm with today's. */
export const RELEASED_COMMIT = "ee3fc3339bcbdc85642b392e6d31b74096b3817e";
/** These are the releases 0.1.0 to 0.8.0. Their agents are refused, but what they stored must still open. */
export const OLDER_COMMITS = [
  "1b2c4404302ca5f04a3ab25549fdf7264a5b025a",
  "9f7def6d1ff81e56ab454c894aa23c8fe16fd3d0",
  "a9b49108d735f667cdc7ae73dd88978433f7f60a",
  "64de3280392774d38663b4f4091cf1d79f1a735c",
  "dfca4f5c29c8997d4fe468f2f98e4845cd41a971",
  "b485436c69eb230857f5e00daad8f92b46bb4d11",
  "72293bb830a54ea04ae9eeadbad35c96e9b29cc2",
  "1428e939762d49d781c9fead6fdb0bd0b79eb864",
];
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

/**
 * Makes `folder` a link to the release, and returns the path of its entry point. All tests share one copy, because Node's
 * compile cache goes by path, and stripping the types of the whole program takes seconds.
 */
export function checkOutRelease(folder: string, commit = RELEASED_COMMIT): string {
  const shared = join(tmpdir(), `loadswarm-release-${hash("sha256", ROOT + commit).slice(0, 16)}`);
  if (!existsSync(shared)) extract(commit, shared);
  symlinkSync(shared, folder);
  return join(shared, "node/main.ts");
}

function extract(commit: string, folder: string): void {
  const draft = mkdtempSync(`${folder}-`);
  const tar = execFileSync("git", ["archive", commit, ...PARTS], { cwd: ROOT, maxBuffer: 1 << 28 });
  execFileSync("tar", ["-C", draft, "-xf", "-"], { input: tar });
  symlinkSync(join(ROOT, "node_modules"), join(draft, "node_modules"));
  try {
    renameSync(draft, folder);
  } catch {
    // Another test was quicker.
    rmSync(draft, { recursive: true });
  }
}

/** Makes `folder` a link to the release, and returns its parser of plans. */
export async function importReleasedParser(folder: string, commit = RELEASED_COMMIT) {
  const node = dirname(checkOutRelease(folder, commit));
  if (existsSync(join(node, "tools/table.ts"))) await import(join(node, "tools/table.ts"));
  return import(join(node, "plan/parse.ts"));
}
