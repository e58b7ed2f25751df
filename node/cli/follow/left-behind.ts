// Lets a Kubernetes Job tell a file or a package that its user has not packed from one that nobody has.
//
// The Job cannot look at the user's folder, so `loadswarm job` gives it short hashes of the other paths there.

import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { dirname, extname, join, relative, resolve, sep } from "node:path";
import { BYSTANDER, entriesOf } from "../../common/folders.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { describesMachine, LEFT_BEHIND } from "../../loader/options/environment.ts";
import { firstNames } from "../../summary/format.ts";
import { hasEnded } from "../../summary/state.ts";
import { warn } from "../warnings.ts";

/** Each path takes 9 bytes of the ConfigMap. The nearest come first, and a miss of another gets a warning. */
const MAX_PATHS = 5000;
const OF_TOOLS = /^(\..*|node_modules|__pycache__|venv)$/;

const hashOf = (salt: string, path: string): string =>
  hash("sha256", `${salt} ${relative(".", path).replaceAll(sep, "/")}`, "base64url").slice(0, 8);

/** Gives a module a name among the paths that no file is likely to have. */
export const pathOfImport = (name: string): string => `(import) ${name}`;

/** Describes the files below `folders` that are not `packed`, the listings that would show them, and the `imports`. */
export function leftBehindText(
  salt: string,
  folders: readonly string[],
  packed: readonly string[],
  imports: readonly string[] = [],
): string {
  const sent = new Set(packed.map((path) => resolve(path)));
  const queue = new Set(folders.map((path) => resolve(path)));
  const paths = new Set(imports.map(pathOfImport));
  for (const folder of queue) {
    for (const entry of entriesOf(folder).take(Math.max(0, MAX_PATHS - paths.size - queue.size))) {
      const path = join(folder, entry.name);
      if (entry.isDirectory() && !OF_TOOLS.test(entry.name)) queue.add(path);
      if (entry.isDirectory() || sent.has(path)) continue;
      const listings = [dirname(path), join(folder, "*"), join(folder, `*${extname(path)}`)];
      for (const each of [path, ...(BYSTANDER.test(entry.name) ? [] : listings)]) paths.add(each);
    }
  }
  return [salt, ...Array.from(paths, (path) => hashOf(salt, path)).sort()].join(" ");
}

export function isLeftBehind(path: string, env: Io["env"]): boolean {
  const file = env[LEFT_BEHIND];
  if (file === undefined) return false;
  const [salt, ...hashes] = readFileSync(file, "utf8").split(" ");
  return hashes.includes(hashOf(salt!, path));
}

/** The hashes cover neither every folder, nor every pattern, nor the user's shell, so a Job also names all its misses. */
export function warnOfMisses(summary: Summary, io: Io): void {
  if (io.env[LEFT_BEHIND] === undefined || !hasEnded(summary)) return;
  const { missedFiles = [], unsetVariables = [], missedImports = [] } = summary;
  const names = missedFiles.filter(({ found }) => found === 0).map(({ name }) => name);
  if (names.length > 0)
    warn(`the test did not find ${firstNames(names, 5)}; if it needs that, print the Job again with --include`, io);
  const modules = missedImports.filter(({ isOfTest }) => isOfTest).map(({ name }) => name);
  if (modules.length > 0)
    warn(
      `the test could not import ${firstNames(modules, 5)}; a Job has only the packages of its image and its ConfigMap`,
      io,
    );
  const variables = unsetVariables.filter((name) => !describesMachine(name) && !name.startsWith("LOADSWARM_"));
  const hint = "if it needs that, print the Job again with --include-env or --env-from";
  if (variables.length > 0) warn(`the test found no variable ${firstNames(variables, 5)}; ${hint}`, io);
}
