// Answers the questions about files on which the result of a compilation can depend.

import { hash } from "node:crypto";
import { type Dirent, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { orElse } from "../../common/or-else.ts";

/**
 * `content` asks for the bytes of a file, `folder` for where a folder really is, `name` for the entries of a folder that
 * an import of a name can stand for, and `tree` for the names of everything below a folder.
 */
export type Question = readonly ["content" | "folder" | "tree", path: string] | readonly ["name", string, name: string];

/** This is the answer about a path that is missing, cannot be read, or is of another kind. */
export const ABSENT = "";

/** A bundler adds these extensions to a name, or replaces one with another. */
const EXTENSION = /\.(?:[cm]?[jt]s|[jt]sx|css|json|node)$/;
/** A larger file is never compiled (common/code-limits.ts), and reading it could take long. */
const MAX_FILE_BYTES = 64 * 2 ** 20;
/** Listing more entries than this would take longer than most compilations. */
const MAX_TREE_ENTRIES = 20_000;

/** Each instance lists a folder only once, so it describes the disk as it was at the first question. */
export class Disk {
  readonly #listings = new Map<string, Map<string, Dirent[]>>();

  /** Throws if the answer would take too long. */
  answer(question: Question): string {
    const [kind, path] = question;
    if (kind === "name") return this.#named(path, question[2]);
    if (kind === "folder") return realPathOf(path);
    return kind === "tree" ? treeOf(path) : contentOf(path);
  }

  #named(folder: string, name: string): string {
    const listing = this.#listings.getOrInsertComputed(folder, () =>
      Map.groupBy(entriesOf(folder), (entry) => stemOf(entry.name)),
    );
    const stems = new Set([name.toLowerCase(), stemOf(name)]);
    return [...stems].flatMap((stem) => listing.get(stem)?.map(describe) ?? []).join("\0");
  }
}

/** Case is ignored, because esbuild ignores it on every file system. */
function stemOf(name: string): string {
  return name.toLowerCase().replace(EXTENSION, "");
}

function realPathOf(path: string): string {
  return orElse(() => (statSync(path, { throwIfNoEntry: false }) ? realpathSync.native(path) : ABSENT), ABSENT);
}

function entriesOf(folder: string): Dirent[] {
  return orElse(() => readdirSync(folder, { withFileTypes: true }), []).sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function isFolder(path: string): boolean {
  return orElse(() => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true, false);
}

function describe(entry: Dirent): string {
  if (!entry.isSymbolicLink()) return entry.isDirectory() ? `${entry.name}/` : entry.name;
  const path = join(entry.parentPath, entry.name);
  return `${entry.name} -> ${realPathOf(path)}${isFolder(path) ? "/" : ""}`;
}

function contentOf(path: string): string {
  const stats = orElse(() => statSync(path, { throwIfNoEntry: false }), undefined);
  if (stats === undefined || stats.isDirectory()) return ABSENT;
  // Reading a pipe would take its bytes from the compiler.
  if (!stats.isFile() || stats.size > MAX_FILE_BYTES) throw new Error(`${path} cannot be compared`);
  return orElse(() => hash("sha256", readFileSync(path)), ABSENT);
}

function treeOf(root: string): string {
  const lines: string[] = [];
  const folders = [root];
  for (const folder of folders)
    for (const entry of entriesOf(folder)) {
      const line = describe(entry);
      if (lines.push(join(folder, line)) > MAX_TREE_ENTRIES) throw new Error(`${root} has too many files`);
      if (line.endsWith("/")) folders.push(join(folder, entry.name));
    }
  return hash("sha256", lines.join("\0"));
}
