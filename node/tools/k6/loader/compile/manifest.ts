// Reads the key `loadswarm` of the files named package.json in a script's folder and above it.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { LoadswarmError } from "../../../../common/errors.ts";
import { exists } from "../../../../common/exists.ts";
import { orElse } from "../../../../common/or-else.ts";
import { packageOf } from "../../../../engine/javascript/package-bundle.ts";
import { isMap } from "../../../../plan/syntax/is-map.ts";

export const EXTENSION_NAME = /^k6\/(?:x|experimental)\/./;
const PACKAGE_NAME = /^(?:@[\w.-]+\/)?\w[\w.-]*$/;
const SHARED_EXAMPLE = '"loadswarm": {"shared": ["mongodb"]}';

export interface Manifest {
  readonly file: string;
  readonly extensions: Readonly<Record<string, string>>;
  readonly shared?: readonly string[];
}

export function exampleOf(specifier: string): string {
  return `"loadswarm": {"extensions": {"${specifier}": "./${specifier.split("/").at(-1)}.ts"}}`;
}

function* foldersFrom(start: string, root?: string): Generator<string> {
  for (let folder = start; ; folder = dirname(folder)) {
    yield folder;
    if (folder === root || folder === dirname(folder)) return;
  }
}

/**
 * Returns the nearest manifest up to `root` that has what is wanted.
 * @throws LoadswarmError PLAN_INVALID
 */
export function findManifest(
  scriptFolder: string,
  root: string | undefined,
  isWanted: (manifest: Manifest) => boolean,
): Manifest | undefined {
  return foldersFrom(scriptFolder, root)
    .map((folder) => read(join(folder, "package.json")))
    .find(isWanted);
}

/**
 * Throws if `shared` names a package that is not installed. `files` are those of the bundle, because a dependency of a
 * package need not be visible from the script's folder.
 */
export function checkInstalled({ file, shared = [] }: Manifest, scriptFolder: string, files: readonly string[]): void {
  const isInstalled = (name: string): boolean =>
    foldersFrom(scriptFolder).some((folder) => exists(join(folder, "node_modules", name))) ||
    files.some((each) => packageOf(each) === name);
  const missing = shared.find((name) => !isInstalled(name));
  if (missing === undefined) return;
  const message = `${file} lists "${missing}" in "shared", but that package is not installed`;
  throw new LoadswarmError("PLAN_INVALID", message, "Correct the name, or install the package.");
}

function read(file: string): Manifest {
  const text = orElse(() => readFileSync(file, "utf8"), "").replace(/^\ufeff/, "");
  if (!text.includes('"loadswarm"')) return { file, extensions: {} };
  const invalid = (why: string, example = exampleOf("k6/x/name")): LoadswarmError =>
    new LoadswarmError("PLAN_INVALID", `${file} ${why}`, `Write it as in ${example}.`);
  const json: unknown = orElse(() => JSON.parse(text), null);
  if (!isMap(json)) throw invalid("is not a JSON object");
  const { loadswarm: settings = {} } = json;
  if (!isMap(settings)) throw invalid('has a "loadswarm" that is not an object');
  const { extensions = {}, shared, ...others } = settings;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw invalid(`has the unknown key "${unknown}" in "loadswarm"`, `${exampleOf("k6/x/name")} or ${SHARED_EXAMPLE}`);
  if (!isMap(extensions)) throw invalid('has "extensions" that are not an object');
  for (const [name, target] of Object.entries(extensions)) {
    if (!EXTENSION_NAME.test(name)) throw invalid(`names the extension "${name}", which does not begin with k6/x/`);
    if (typeof target !== "string" || target === "") throw invalid(`gives no file for the extension "${name}"`);
  }
  if (shared !== undefined && !Array.isArray(shared))
    throw invalid('has a "shared" that is not a list', SHARED_EXAMPLE);
  for (const name of shared ?? [])
    if (typeof name !== "string" || !PACKAGE_NAME.test(name))
      throw invalid(`lists ${JSON.stringify(name)} in "shared", which is not the name of a package`, SHARED_EXAMPLE);
  return { file, extensions: extensions as Record<string, string>, ...(shared && { shared }) };
}
