// Finds out how to start the program: with which Node, from which file and with which environment.
// @ts-check

import { join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheFolder } from "../common/cache.mjs";
import { cachedBundles } from "./cached-bundles.mjs";
import { suitableNode } from "./runtime.mjs";

const PACKAGE = fileURLToPath(new URL("../../", import.meta.url));

/**
 * `note` is called with a message before any slow step. The promise rejects with a one-line message.
 * @param {(text: string) => void} note
 * @returns {Promise<{ node: string, main: string, env: Record<string, string> }>}
 */
export async function program(note) {
  const cache = cacheFolder();
  const node = await suitableNode(PACKAGE, cache, note);
  const bundles = PACKAGE.split(sep).includes("node_modules") ? await cachedBundles(PACKAGE, cache, node) : null;
  const env = {
    // Makes malloc return freed blocks of 32 KiB or more to the kernel (see node/cli/heap.ts).
    MALLOC_MMAP_THRESHOLD_: "32768",
    NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] || join(bundles ?? cache, "compiled"),
  };
  return { node, main: bundles === null ? join(PACKAGE, "node", "main.ts") : join(bundles, "main.mjs"), env };
}
