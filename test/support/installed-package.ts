// Packs the checkout and lays it out as `npm install -g` does: outside the checkout, and without the development
// dependencies. The others are taken from the checkout, so that this needs no registry and gets the locked versions.
// test/package/install.system.test.ts tests npm's own ways of installing.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { FILES, read, ROOT } from "../conventions/repository.ts";

const HOME = join(homedir(), ".cache/loadswarm-test-packages");
const PACKAGE = "lib/node_modules/loadswarm";
/** An installation that no test has asked for in this time is removed. No test file runs as long. */
const KEEP_MS = 3600_000;

export interface Installed {
  /** This is the file behind the `loadswarm` command. It finds its bundles if it gets `env`. */
  readonly launcher: string;
  /** This is the bundle that the launcher starts. */
  readonly main: string;
  readonly env: { readonly XDG_CACHE_HOME: string };
}

/** Installs the package and makes its bundles, unless that was done since the last change to its files. */
export async function installedPackage(): Promise<Installed> {
  const prefix = join(HOME, stampOfSources());
  if (!existsSync(prefix)) {
    installOnce(prefix);
    removeUnused();
  }
  utimesSync(prefix, new Date(), new Date());
  const [root, cache] = [join(prefix, PACKAGE), join(prefix, "cache")];
  const { cachedBundles } = await import(pathToFileURL(join(root, "node/package/cached-bundles.mjs")).href);
  const bundles = await cachedBundles(`${root}/`, join(cache, "loadswarm"));
  const launcher = join(root, JSON.parse(read("package.json")).bin.loadswarm);
  return { launcher, main: join(bundles, "main.mjs"), env: { XDG_CACHE_HOME: cache } };
}

function stampOfSources(): string {
  const hash = createHash("sha256").update(ROOT);
  for (const file of [...FILES.filter((file) => !file.startsWith("test/")), "node_modules/.package-lock.json"]) {
    const stats = statSync(join(ROOT, file), { throwIfNoEntry: false });
    hash.update(`${file} ${stats?.size} ${stats?.mtimeMs}\n`);
  }
  return hash.digest("hex").slice(0, 16);
}

/** Several test files may install at the same time, and the first to finish wins. */
function installOnce(prefix: string): void {
  mkdirSync(HOME, { recursive: true });
  const temporary = mkdtempSync(`${prefix}-`);
  try {
    install(temporary);
    renameSync(temporary, prefix);
  } catch (error) {
    if (!existsSync(prefix)) throw error;
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

function install(prefix: string): void {
  const root = join(prefix, PACKAGE);
  mkdirSync(root, { recursive: true });
  const options = { cwd: ROOT, encoding: "utf8" } as const;
  const tarball = join(prefix, execFileSync("npm", ["pack", "--silent", "--pack-destination", prefix], options).trim());
  execFileSync("tar", ["-xzf", tarball, "-C", root, "--strip-components=1"]);
  rmSync(tarball);
  // The lock file also lists the optional packages of other platforms.
  for (const [path, { dev }] of Object.entries<{ dev?: true }>(JSON.parse(read("package-lock.json")).packages))
    if (path !== "" && !dev && existsSync(join(ROOT, path))) copyPackage(join(ROOT, path), join(root, path));
}

/** Copies a package without those inside it, which the lock file lists by themselves. */
function copyPackage(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, copy] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isFile()) linkOrCopy(source, copy);
    else if (entry.isDirectory() && entry.name !== "node_modules") copyPackage(source, copy);
  }
}

function linkOrCopy(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch {
    // A hard link cannot lead to another file system.
    copyFileSync(from, to);
  }
}

function removeUnused(): void {
  for (const folder of readdirSync(HOME).map((name) => join(HOME, name))) {
    const usedMs = statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (Date.now() - usedMs > KEEP_MS) rmSync(folder, { recursive: true, force: true });
  }
}
