// Installs the packages in this folder's lock file once, into the user's cache. Inside test/, the runner would find their tests.

import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

const CACHE = join(homedir(), ".cache", "loadswarm-grafana");
const own = (name: string): string => join(import.meta.dirname, name);

/** Returns the folder that has Grafana's packages in its node_modules. */
export function grafanaFolder(): string {
  const folder = join(CACHE, hash("sha256", readFileSync(own("package-lock.json"))).slice(0, 16));
  if (existsSync(folder)) return folder;
  mkdirSync(CACHE, { recursive: true });
  const draft = mkdtempSync(`${folder}-`);
  try {
    for (const name of ["package.json", "package-lock.json", ".npmrc"]) copyFileSync(own(name), join(draft, name));
    execFileSync("npm", ["ci", "--include=dev", "--ignore-scripts", "--prefer-offline", "--prefix", draft]);
    renameSync(draft, folder);
  } catch (error) {
    // Another test may have finished the same installation first.
    if (!existsSync(folder)) throw error;
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return folder;
}
