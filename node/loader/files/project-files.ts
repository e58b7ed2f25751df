// Finds the files of a test that an external program runs. They are sent to the agents with their folder structure.

import { globSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, extname, relative, resolve, sep } from "node:path";
import { LoadswarmError } from "../../common/errors.ts";
import { statsOf } from "./bounded-file.ts";

/** Returns the file itself, or all files below a folder. */
export function filesIn(path: string): string[] {
  const statOf = (each: string) => statSync(each, { throwIfNoEntry: false });
  const names = statOf(path)?.isDirectory() ? readdirSync(path, { recursive: true, encoding: "utf8" }) : [""];
  return names.map((name) => resolve(path, name)).filter((each) => statOf(each)?.isFile() && !each.endsWith(".pyc"));
}

/** @throws LoadswarmError PLAN_UNREADABLE if a pattern matches no file */
export function matching(patterns: readonly string[], folder: string): string[] {
  return patterns.flatMap((pattern) => {
    const found = globSync(pattern, { cwd: folder }).flatMap((name) => filesIn(resolve(folder, name)));
    if (found.length > 0) return found;
    const message = `no file matches ${pattern}, so nothing can be included for it`;
    throw new LoadswarmError("PLAN_UNREADABLE", message, "Check the path.");
  });
}

export function commonFolder(folders: readonly string[]): string {
  let root = folders[0]!;
  while (folders.some((folder) => relative(root, folder).split(sep)[0] === "..")) root = dirname(root);
  return root;
}

/** Derives a valid plan name from a file name, or returns `otherwise` if no valid character is left. */
export function planNameOf(file: string, otherwise: string): string {
  const name = basename(file, extname(file));
  return (
    name
      .replace(/[^\w-]+/g, "-")
      .replace(/^[^A-Za-z\d]+/, "")
      .slice(0, 60) || otherwise
  );
}

/** Never throws: a string that cannot be a path, for example because it is too long, gives false. */
export function isFile(path: string): boolean {
  return statsOf(path)?.isFile() ?? false;
}
