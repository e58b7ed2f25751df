// Provides the command that the benchmarks measure. It is this checkout as npm would install it, because an installed
// package starts from bundles, whereas a checkout loads its sources one by one.

import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Installed, installedPackage } from "../test/support/installed-package.ts";
import { IS_SMALL } from "./options.ts";

export const ROOT = join(import.meta.dirname, "..");
const PARTS = ["package.json", "node", "proto", "sim", "examples"];

/** With this value of NODE_OPTIONS, an agent's sandboxes have the same changed time as the agent. */
export const PASS_VARIABLES = `--import=${new URL("pass-variables.mjs", import.meta.url).href}`;

type Package = Pick<Installed, "launcher" | "env">;

/** Each checkout is installed once. Small runs share the package of the tests, because installing costs more than they do. */
const packages = new Map<string, Package>(IS_SMALL ? [[ROOT, await installedPackage()]] : []);

/** Copies the package below `folder`, with a link to the checkout's dependencies, and returns its launcher. */
export function installInto(folder: string, checkout = ROOT): string {
  const root = join(folder, "node_modules", "loadswarm");
  for (const part of PARTS) cpSync(join(checkout, part), join(root, part), { recursive: true });
  symlinkSync(join(checkout, "node_modules"), join(root, "node_modules"));
  return join(root, "node", "package", "launcher.mjs");
}

/** Installs a checkout for `installed`. `change` gets the package's folder before the bundles are made. */
export function install(checkout: string, change?: (root: string) => void): void {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-bench-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  packages.set(checkout, { launcher: installInto(folder, checkout), env: { XDG_CACHE_HOME: folder } });
  change?.(join(folder, "node_modules", "loadswarm"));
  // The first start makes the bundles.
  const [program, ...args] = installedCommand([], checkout);
  execFileSync(program, [...args, "--version"]);
}

export function installed(checkout = ROOT): Package {
  if (!packages.has(checkout)) install(checkout);
  return packages.get(checkout)!;
}

/** Returns the start of a command line. `nodeFlags` are passed to Node. */
export function installedCommand(nodeFlags: readonly string[] = [], checkout = ROOT): [string, ...string[]] {
  const { launcher, env } = installed(checkout);
  return ["env", `XDG_CACHE_HOME=${env.XDG_CACHE_HOME}`, process.execPath, ...nodeFlags, launcher];
}
