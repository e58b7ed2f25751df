// Provides the command that the benchmarks measure. It is this checkout as npm would install it, because an installed
// package starts from bundles, whereas a checkout loads its sources one by one.

import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "..");
const PARTS = ["package.json", "node", "proto", "sim", "examples"];

/** With this value of NODE_OPTIONS, an agent's sandboxes have the same changed time as the agent. */
export const PASS_VARIABLES = `--import=${new URL("pass-variables.mjs", import.meta.url).href}`;

let home: string | undefined;

/** Copies the package below `folder`, with a link to the checkout's dependencies, and returns its launcher. */
export function installInto(folder: string, checkout = ROOT): string {
  const root = join(folder, "node_modules", "loadswarm");
  for (const part of PARTS) cpSync(join(checkout, part), join(root, part), { recursive: true });
  symlinkSync(join(checkout, "node_modules"), join(root, "node_modules"));
  return join(root, "node", "package", "launcher.mjs");
}

/** Installs the package for `installedCommand`. `change` gets the package's folder before the bundles are made. */
export function install(change?: (root: string) => void): string {
  const folder = (home = mkdtempSync(join(tmpdir(), "loadswarm-bench-")));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  installInto(folder);
  change?.(join(folder, "node_modules", "loadswarm"));
  // The first start makes the bundles.
  const [program, ...args] = installedCommand();
  execFileSync(program, [...args, "--version"]);
  return folder;
}

/** Returns the start of a command line. `nodeFlags` are passed to Node. */
export function installedCommand(nodeFlags: readonly string[] = []): [string, ...string[]] {
  home ??= install();
  const launcher = join(home, "node_modules", "loadswarm", "node", "package", "launcher.mjs");
  return ["env", `XDG_CACHE_HOME=${home}`, process.execPath, ...nodeFlags, launcher];
}
