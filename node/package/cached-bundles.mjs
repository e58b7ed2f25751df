// Keeps the bundles of an installed package in the cache, and makes new ones when they are stale or damaged.
//
// Bundling at install time is impossible: npm cannot install a git URL globally if the package has any script
// for installing or packing.
// @ts-check

import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryCacheFolder } from "../common/cache.mjs";

/** This file lists the bundles and all their inputs. It is written last, so its presence means the folder is complete. */
const RECORD = "files.json";
/** Outdated bundles are kept this long after they were made, because a command may still be making or running them. */
const KEEP_MS = 24 * 3600 * 1000;

/**
 * Returns the folder with the bundles.
 * @param {string} root The folder of the package.
 * @param {string} cache
 */
export async function cachedBundles(root, cache) {
  try {
    return await bundlesIn(cache, root);
  } catch (error) {
    // On a file system error, use the temporary folder: the cache may be full or partly owned by another user.
    if (/** @type {NodeJS.ErrnoException} */ (error).syscall === undefined) throw error;
    return bundlesIn(temporaryCacheFolder(), root);
  }
}

/** @type {(cache: string, root: string) => Promise<string>} */
async function bundlesIn(cache, root) {
  const node = process.execPath;
  // The code cache fits only the Node that has made it.
  const home = join(cache, "bundles", shortHash(`${root} ${node}`));
  mkdirSync(home, { recursive: true });
  const earlier = readdirSync(home).map((name) => join(home, name));
  const current = earlier.sort().findLast(isCurrent);
  if (current !== undefined) return current;
  const folder = mkdtempSync(join(home, `${Date.now()}-`));
  try {
    const files = await bundleInto(folder, root);
    writeFileSync(join(folder, RECORD), JSON.stringify([...files, node].map((file) => [file, stampOf(file)])));
  } catch (error) {
    rmSync(folder, { recursive: true, force: true });
    throw error;
  }
  for (const old of earlier)
    if (Date.now() - (statSync(old, { throwIfNoEntry: false })?.mtimeMs ?? 0) > KEEP_MS)
      rmSync(old, { recursive: true, force: true });
  return folder;
}

/**
 * Returns false after an upgrade, or if Node, a source, a dependency or a bundle has changed, moved or been removed.
 * @param {string} folder
 */
function isCurrent(folder) {
  try {
    /** @type {[file: string, stamp: string][]} */
    const files = JSON.parse(readFileSync(join(folder, RECORD), "utf8"));
    return files.some(([file]) => file.startsWith(folder)) && files.every(([file, stamp]) => stampOf(file) === stamp);
  } catch {
    return false;
  }
}

/** @param {string} file */
function stampOf(file) {
  const { ino, size, mtimeMs } = statSync(file);
  return `${ino} ${size} ${mtimeMs}`;
}

/**
 * Runs the bundler in a process of its own, so that the command does not keep its memory. Returns the files that it
 * read and wrote.
 * @type {(folder: string, root: string) => Promise<string[]>}
 */
async function bundleInto(folder, root) {
  const { spawnSync } = await import("node:child_process");
  const bundler = join(root, "node", "package", "bundle.mjs");
  const { stdout, stderr, error } = spawnSync(process.execPath, [bundler, folder], {
    encoding: "utf8",
    maxBuffer: 2 ** 26,
  });
  if (error !== undefined) throw new Error(`cannot start ${process.execPath}: ${error.message}`);
  const { files, message, syscall } = JSON.parse(stdout || "{}");
  if (files !== undefined) return files;
  const reason = message ?? /^\w*Error\b.*/m.exec(stderr)?.[0] ?? stderr.trim();
  throw Object.assign(new Error(`the program could not be prepared (${reason}); install loadswarm again`), { syscall });
}

/**
 * Computes the 64-bit FNV-1a hash, because loading node:crypto would delay every start.
 * @param {string} text
 */
function shortHash(text) {
  let hash = 0xcbf29ce484222325n;
  for (const byte of Buffer.from(text)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash.toString(16).padStart(16, "0");
}
