// Chooses the program that tests start. System tests run what users get: the bundles of the installed package, which
// can fail where the sources work. Quick tests run the sources, which need no preparation.

import { fileURLToPath } from "node:url";

async function mainFile(): Promise<string> {
  if (!/\.(system|nightly)\.test\.ts$/.test(process.argv[1] ?? ""))
    return fileURLToPath(new URL("../../node/main.ts", import.meta.url));
  const { installedPackage } = await import("./installed-package.ts");
  return (await installedPackage()).main;
}

/** `node MAIN ARGS` runs `loadswarm ARGS`. */
export const MAIN = await mainFile();
/** This starts the program in a line for a shell. */
export const COMMAND = `"${process.execPath}" "${MAIN}"`;
