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
const PARTS = ["node", "proto", "sim", "k8s", "examples/target", "package.json"];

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
