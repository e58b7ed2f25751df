// Collects the files that are sent to the agents with a processor. On an agent, the processor can read only these
// files.

import { globSync, realpathSync } from "node:fs";
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { LoadswarmError } from "../../../../common/errors.ts";
import { checkSizes, readBlob } from "../../../../loader/files/blobs.ts";
import { statsOf } from "../../../../loader/files/bounded-file.ts";
import { LIMITS } from "../../../../plan/defaults.ts";

/** Matches one string literal, or a comma-separated list of them such as the arguments of `path.join`. */
const STRINGS = /(?:(?:"[^"\n]*"|'[^'\n]*'|`[^`\n]*`)\s*,\s*)*(?:"[^"\n]*"|'[^'\n]*'|`[^`\n]*`)/g;
const BEFORE_A_PATH = /__dirname|\b(?:join|resolve|read(?:File|dir)\w*|createReadStream)\(/;
/** A folder named in the code is sent only if it has at most this many files. A larger one is probably a wrong guess. */
const MAX_GUESSED_FILES = 100;

export class RunFiles {
  /** Maps the absolute path of each file to its contents. */
  readonly contents = new Map<string, Uint8Array>();
  /** The error about a file that exists but may not be sent to the agents, or null. */
  refusal: LoadswarmError | null = null;
  readonly #folder: string;
  readonly #isConfined: boolean;
  readonly #maxBytes: number | undefined;

  /** With `isConfined`, no file outside the folder is read. */
  constructor(folder: string, isConfined: boolean, maxBytes: number | undefined) {
    this.#folder = folder;
    this.#isConfined = isConfined;
    this.#maxBytes = maxBytes;
  }

  /** Returns null if there is no such file. @throws LoadswarmError if it may not be sent */
  add(path: string): Uint8Array | null {
    if (this.contents.has(path)) return this.contents.get(path)!;
    if (statsOf(path)?.isFile() !== true) return null;
    try {
      if (!this.#mayRead(path)) {
        const hint = "A test that an agent loads may read only files in its own folder.";
        throw new LoadswarmError("PLAN_UNREADABLE", `the processor may not read ${path}`, hint);
      }
      if (this.contents.size + 1 >= LIMITS.files)
        throw new LoadswarmError("PLAN_TOO_LARGE", `the test has more than ${LIMITS.files} files`, "Use fewer files.");
      checkSizes([...this.contents.keys(), path], this.#maxBytes);
      return this.contents.getOrInsert(path, readBlob(path, "", this.#maxBytes));
    } catch (error) {
      throw (this.refusal = error as LoadswarmError);
    }
  }

  /** Adds the files that match a pattern or lie in a matching folder, and returns their paths. */
  addAll(pattern: string, cwd = this.#folder): string[] {
    const matches = statsOf(resolve(cwd, pattern)) === null ? globSync(pattern, { cwd }) : [pattern];
    const paths = matches.flatMap((match) => [resolve(cwd, match), ...filesIn(resolve(cwd, match))]);
    return paths.filter((path) => this.add(path) !== null);
  }

  /**
   * Guesses the files that functions will read during the run, from the strings in their code. Strings are resolved
   * against the module's folder and the working directory. For a path with a variable part, the whole folder is added.
   */
  addNamed(sources: ReadonlyMap<string, string>): void {
    for (const [module, code] of sources) {
      const bases = new Set([dirname(module), this.#folder, process.cwd()]);
      const withoutImports = code.replace(/(?:\brequire\(|\bfrom|\bimport\(?)\s*(["']).*?\1|^\s*\/\/.*/gm, "");
      for (const { 0: list, index } of withoutImports.matchAll(STRINGS)) {
        // Treat a string as a folder only after code such as `join(`, as words such as "data" often match a folder by
        // chance.
        const isPath = BEFORE_A_PATH.test(withoutImports.slice(Math.max(0, index - 40), index + "`${__dirname".length));
        const parts = Array.from(
          list.matchAll(/(["'`])(?:\$\{[^}]*\})?(.*?)(?:[^/]*\$\{.*?)?\1/g),
          (match) => match[2]!,
        );
        // Each item of an array may be a path, such as the photos that a function picks from.
        const isArray = withoutImports
          .slice(Math.max(0, index - 200), index)
          .trimEnd()
          .endsWith("[");
        const names = [...(isArray ? parts : [parts[0]!]), join(...parts)].filter((name) => /\w/.test(name));
        for (const name of names) {
          const paths = [...Array.from(bases, (base) => join(base, name)), ...(isAbsolute(name) ? [name] : [])];
          for (const path of paths) this.#addGuessed(path, isPath && path !== name && !bases.has(resolve(path)));
        }
      }
    }
  }

  #addGuessed(path: string, mayBeFolder: boolean): void {
    if (statsOf(path) === null || !this.#mayRead(path) || path.includes("node_modules")) return;
    const inside = mayBeFolder ? globSync("*", { cwd: path }).map((name) => join(path, name)) : [];
    for (const each of [path, ...(inside.length > MAX_GUESSED_FILES ? [] : inside)]) this.add(each);
  }

  #mayRead(path: string): boolean {
    if (!this.#isConfined) return true;
    const inside = relative(realpathSync(this.#folder), realpathSync(path));
    return inside.split(sep)[0] !== ".." && !isAbsolute(inside);
  }
}

function filesIn(folder: string): string[] {
  if (statsOf(folder)?.isDirectory() !== true) return [];
  const names = globSync("**", { cwd: folder, exclude: ["**/node_modules"] });
  return names.map((name) => join(folder, name)).sort();
}
