// Finds out how to start the program: from which file and with which environment.
// @ts-check

import { join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheFolder } from "../common/cache.mjs";
import { cachedBundles } from "./cached-bundles.mjs";

const PACKAGE = fileURLToPath(new URL("../../", import.meta.url));

/**
 * The promise rejects with a one-line message.
 * @returns {Promise<{ main: string, env: Record<string, string> }>}
 */
export async function program() {
  const cache = cacheFolder();
  const bundles = PACKAGE.split(sep).includes("node_modules") ? await cachedBundles(PACKAGE, cache) : null;
  const env = {
    // Makes malloc return freed blocks of 32 KiB or more to the kernel (see node/cli/heap.ts).
    MALLOC_MMAP_THRESHOLD_: "32768",
    NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] || join(bundles ?? cache, "compiled"),
  };
  return { main: bundles === null ? join(PACKAGE, "node", "main.ts") : join(bundles, "main.mjs"), env };
}
