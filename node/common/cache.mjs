// Provides the folder that keeps what a first start prepares. It is plain JavaScript, because the launcher uses it too.
// @ts-check

import { accessSync, constants, lstatSync, mkdirSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";

/** Returns the user's cache folder, or else a private one among the temporary files. */
export function cacheFolder() {
  const { XDG_CACHE_HOME, LOCALAPPDATA } = process.env;
  try {
    const folder = join(XDG_CACHE_HOME || LOCALAPPDATA || join(homedir(), ".cache"), "loadswarm");
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    accessSync(folder, constants.W_OK);
    return folder;
  } catch {
    return temporaryCacheFolder();
  }
}

export function temporaryCacheFolder() {
  const uid = process.getuid?.();
  const folder = join(tmpdir(), `loadswarm-cache-${uid ?? "user"}`);
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    // Use the folder only if this user owns it, because code is run from it.
    if (uid === undefined || lstatSync(folder).uid === uid) return folder;
  } catch {
    // Ignore the failure. The error thrown below tells the user what to do.
  }
  throw new Error("there is no folder to keep a cache in; set XDG_CACHE_HOME to a folder that you can write to");
}
