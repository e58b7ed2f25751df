// Tells whether a file exists, also in a process that may read only some folders, such as the one that loads an upload.

import { existsSync } from "node:fs";
import { resolve } from "node:path";

/** Returns false for a path that Node's permission model hides, where `existsSync` would throw. */
export function exists(path: string): boolean {
  return process.permission?.has("fs.read", resolve(path)) !== false && existsSync(path);
}
