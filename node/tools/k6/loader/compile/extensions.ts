// Finds the script file that stands for an extension of k6: one that package.json names, or one of our own.

import { dirname, join, sep } from "node:path";
import { type Place, PlacedError } from "../../../../common/diagnostic.ts";
import { LoadswarmError } from "../../../../common/errors.ts";
import { builtInModule } from "../../runtime/modules.ts";
import { exampleOf, EXTENSION_NAME, findManifest } from "./manifest.ts";

/** The files in this folder find their clients among loadswarm's own dependencies. */
const BUILT_IN_FOLDER = join(import.meta.dirname, "..", "..", "extensions");

export function isBuiltInFile(path: string): boolean {
  return (path + sep).startsWith(BUILT_IN_FOLDER + sep);
}

export interface Extension {
  /** A path or the name of a package, to be resolved in `folder`. */
  readonly target: string;
  readonly folder: string;
  /** The package.json that names the extension, or null for a built-in one. */
  readonly manifest: string | null;
}

/**
 * Looks in the script's folder and then in those above it, up to `root`.
 * @throws LoadswarmError PLAN_INVALID
 */
export function findExtension(specifier: string, scriptFolder: string, root?: string): Extension | null {
  if (!EXTENSION_NAME.test(specifier)) return null;
  const found = findManifest(scriptFolder, root, ({ extensions }) => specifier in extensions);
  if (found !== undefined)
    return { target: found.extensions[specifier]!, folder: dirname(found.file), manifest: found.file };
  const { file } = builtInModule(specifier);
  return file === undefined ? null : { target: `./${file}`, folder: BUILT_IN_FOLDER, manifest: null };
}

/** The import of an extension for which there is no file. */
export interface AbsentExtension {
  readonly name: string;
  readonly place: Place | undefined;
  /** The exports that use the extension. Null stands for any export. */
  readonly exports: readonly string[] | null;
}

/** Throws if one of the exports that will run uses an absent extension. */
export function refuseAbsent(extensions: readonly AbsentExtension[], running: readonly string[]): void {
  const used = extensions.find(({ exports }) => exports?.some((name) => running.includes(name)) ?? true);
  if (used === undefined) return;
  const reason = `"${used.name}" is an extension of k6 that is not built in.`;
  const hint =
    `Write it as a script file around a client from npm, and name that file in package.json: ` +
    `${exampleOf(used.name)}. Or run only the scenarios that do not use it.`;
  if (used.place === undefined) throw new LoadswarmError("PLAN_INVALID", `The script: ${reason}`, hint);
  throw new PlacedError("PLAN_INVALID", used.place, reason, hint);
}
