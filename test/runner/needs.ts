// Finds out which programs a test file needs, so that a job or a contributor installs only those.

import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const LOADED_FILE = /(?:^(?:import(?! type )|export|\}) (?:.*from )?|\bimport\(|\bnew URL\()["`]([^"`]+\.ts)["`]/gm;
const known = new Map<string, { loaded: string[]; needs: string[] }>();

function read(file: string) {
  return known.getOrInsertComputed(file, () => {
    const source = readFileSync(file, "utf8");
    const paths = Array.from(source.matchAll(LOADED_FILE), ([, name]) => join(dirname(file), name));
    // A computed import may load any file that fits its text.
    const patterns = paths.filter((path) => path.startsWith("test/")).map((path) => path.replace(/\$\{.*?\}/g, "*"));
    return { loaded: globSync(patterns), needs: /^\/\/ Needs: (.*)/m.exec(source)?.[1].split(", ") ?? [] };
  });
}

/** Returns a test file and the test code that it imports or starts, directly or not. */
export function reachedFrom(file: string): string[] {
  const reached = new Set([file]);
  for (const each of reached) for (const loaded of read(each).loaded) reached.add(loaded);
  return [...reached];
}

/** Code that starts a program says so in a comment such as `// Needs: nginx, redis`. `.ci/install` knows these names. */
export function needsOf(files: string[]): string[] {
  return [...new Set(files.flatMap(reachedFrom).flatMap((file) => read(file).needs))].sort();
}
