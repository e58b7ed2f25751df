// Finds the script file that stands for an extension of k6: one that package.json names, or one of our own.

import { readFileSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { type Place, PlacedError } from "../../../../common/diagnostic.ts";
import { LoadswarmError } from "../../../../common/errors.ts";
import { orElse } from "../../../../common/or-else.ts";
import { isMap } from "../../../../plan/syntax/is-map.ts";
import { builtInModule } from "../../runtime/modules.ts";

/** The files in this folder find their clients among loadswarm's own dependencies. */
const BUILT_IN_FOLDER = join(import.meta.dirname, "..", "extensions");

const NAME = /^k6\/(?:x|experimental)\/./;

function exampleOf(specifier: string): string {
  return `"loadswarm": {"extensions": {"${specifier}": "./${specifier.split("/").at(-1)}.ts"}}`;
}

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
  if (!NAME.test(specifier)) return null;
  for (let folder = scriptFolder; ; folder = dirname(folder)) {
    const manifest = join(folder, "package.json");
    const target = extensionsIn(manifest)[specifier];
    if (target !== undefined) return { target, folder, manifest };
    if (folder === root || folder === dirname(folder)) break;
  }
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

function extensionsIn(manifest: string): Readonly<Record<string, string>> {
  const text = orElse(() => readFileSync(manifest, "utf8"), "").replace(/^\ufeff/, "");
  if (!text.includes('"loadswarm"')) return {};
  const invalid = (why: string): LoadswarmError =>
    new LoadswarmError("PLAN_INVALID", `${manifest} ${why}`, `Write it as in ${exampleOf("k6/x/name")}.`);
  const json: unknown = orElse(() => JSON.parse(text), null);
  if (!isMap(json)) throw invalid("is not a JSON object");
  const { loadswarm: settings = {} } = json;
  if (!isMap(settings)) throw invalid('has a "loadswarm" that is not an object');
  const { extensions = {}, ...others } = settings;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalid(`has the unknown key "${unknown}" in "loadswarm"`);
  if (!isMap(extensions)) throw invalid('has "extensions" that are not an object');
  for (const [name, target] of Object.entries(extensions)) {
    if (!NAME.test(name)) throw invalid(`names the extension "${name}", which does not begin with k6/x/`);
    if (typeof target !== "string" || target === "") throw invalid(`gives no file for the extension "${name}"`);
  }
  return extensions as Record<string, string>;
}
