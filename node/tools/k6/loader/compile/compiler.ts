// Bundles a script and transforms the result. Only a script that is not in the cache needs this file and its imports.

import { stopIfIdle } from "../../../../common/esbuild.ts";
import { type PackageBundle, packageOf, SCRIPT_MODULE } from "../../../../engine/javascript/package-bundle.ts";
import { shrinkHeap, withOneCollection } from "../../../../engine/threads/garbage.ts";
import type { Bundle } from "../../runtime/contract.ts";
import { bundle } from "./bundler.ts";
import type { Sources } from "./imports.ts";
import { transform, type Transformed } from "./transform.ts";

export interface Compiled extends Pick<Transformed, "absentExtensions"> {
  readonly bundle: Bundle;
  /** The absolute paths of the user's modules, and of the files named package.json that have supplied an extension. */
  readonly files: readonly string[];
  readonly manifests: readonly string[];
}

/** Above this many characters, a syntax tree takes enough memory to be worth a forced garbage collection. */
const MIN_LARGE_LENGTH = 300_000;

export async function compile(entry: string, sources: Sources, lowersFields = false): Promise<Compiled> {
  const bundled = await bundle(entry, sources, lowersFields);
  const work = (): Transformed | null => transform(bundled, lowersFields);
  const transformed = bundled.code.length > MIN_LARGE_LENGTH ? await inLittleMemory(work) : work();
  if (transformed === null) return compile(entry, sources, true);
  const { code, map, absentExtensions, uses, usesPromises, assignedGlobals } = transformed;
  const { modules, files, manifests, hasFetchOnlyPackage } = bundled;
  // A script without promises is one for k6, where a package's callbacks may block. They can only if it is compiled too.
  if (hasFetchOnlyPackage && !usesPromises && !modules.includes(SCRIPT_MODULE) && sources.compilesFetchClients !== true)
    return compile(entry, { ...sources, compilesFetchClients: true }, lowersFields);
  // A package that the script and another package both import must be one instance, because it may hold a login.
  const { lackingNode = [] } = sources;
  const doubled = transformed.packagesMayBlock ? [] : bundled.doubled.filter((file) => !lackingNode.includes(file));
  if (doubled.length > 0)
    return compile(entry, { ...sources, lackingNode: [...lackingNode, ...doubled] }, lowersFields);
  const ofFetch = hasFetchOnlyPackage ? "relies" : uses.fetch;
  const needed = packagesOf(bundled.packages, files, { ...uses, fetch: ofFetch });
  const packages = needed?.copied?.length ? { ...needed, assignedGlobals } : needed;
  const usesProcess = packages !== undefined && uses.process !== "none";
  return {
    bundle: {
      format: 1,
      code,
      map,
      modules,
      ...(packages && { packages }),
      ...(usesProcess && { usesProcess }),
      ...(modules.includes("k6/browser") && (await partsForBrowser(bundled.code))),
    },
    files,
    manifests,
    absentExtensions,
  };
}

/** A script that needs `fetch` runs as one with packages. So does one that needs `process` and imports any package. */
function packagesOf(
  bundled: PackageBundle | undefined,
  files: readonly string[],
  uses: Transformed["uses"],
): PackageBundle | undefined {
  const needsProcess = uses.process === "relies" && files.some((file) => packageOf(file) !== null);
  const packages =
    bundled ?? (uses.fetch === "relies" || needsProcess ? { code: "", names: {}, copied: [] } : undefined);
  return packages !== undefined && uses.fetch !== "none" ? { ...packages, sendsHttp: true } : packages;
}

/** Frees the bundler's memory before the work, and the syntax tree after it. */
async function inLittleMemory<T>(work: () => T): Promise<T> {
  await stopIfIdle();
  const result = withOneCollection(work);
  shrinkHeap();
  return result;
}

async function partsForBrowser(uncompiled: string): Promise<Pick<Bundle, "uncompiled" | "devices">> {
  if (!/\bdevices\b/.test(uncompiled)) return { uncompiled };
  // A page fills the whole screen of a device in k6, whereas Playwright leaves room for the browser's bars.
  const rows = Object.entries((await import("playwright-core")).devices).map(([name, device]) => [
    name,
    { name, ...device, viewport: Object(device).screen ?? device.viewport },
  ]);
  return { uncompiled, devices: Object.fromEntries(rows) };
}
