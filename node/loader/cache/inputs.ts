// Records all that a compilation takes from the disk, by watching each of its builds.

import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { BuildFailure, BuildOptions, Metafile, Plugin } from "esbuild";
import { build } from "../../common/esbuild.ts";
import { ABSENT, Disk, type Question } from "./disk.ts";
import { Lookups } from "./lookups.ts";

/** A compiler reaches the disk only through this, so that its result can be kept. */
export interface Builder {
  readonly build: typeof build;
  /** Call this before a file is read that no build loads. */
  willRead(file: string): void;
}

export const PLAIN_BUILDER: Builder = { build, willRead() {} };

const SOURCE_MAP = /[#@] sourceMappingURL=(?!data:)([^\s*]+)/g;

/** Each question is answered before esbuild looks, so a file that changes during the build is never taken for compiled. */
export class Inputs implements Builder {
  readonly questions: Question[] = [];
  /** False if the result may depend on something that is not among the questions. */
  isComplete = true;
  readonly #answers = new Map<string, string>();
  readonly #disk = new Disk();
  readonly #lookups = new Lookups((question) => this.#ask(question));

  /** The answers are in the order of the questions. */
  get answers(): string[] {
    return [...this.#answers.values()];
  }

  readonly build: typeof build = async (options) => {
    const plugins = [this.#watcher(options), ...(options.plugins ?? [])];
    try {
      const result = await build({ ...options, plugins } as typeof options);
      const { metafile } = result as { metafile?: Metafile };
      this.#watch(() => this.#askForPatterns(metafile, options.absWorkingDir ?? "."));
      return result;
    } catch (failure) {
      // A failed build does not tell its patterns. Only one that finds nothing could succeed with a further file.
      const { errors } = failure as Partial<BuildFailure>;
      if (errors?.some(({ text }) => /^Could not resolve \w+\(/.test(text)) ?? true) this.isComplete = false;
      throw failure;
    }
  };

  willRead(file: string): void {
    this.#watch(() => this.#ask(["content", file]));
  }

  #ask(question: Question): string {
    return this.#answers.getOrInsertComputed(question.join("\0"), () => {
      const answer = this.#disk.answer(question);
      this.questions.push(question);
      return answer;
    });
  }

  #watch(look: () => void): undefined {
    try {
      if (this.isComplete) look();
    } catch {
      this.isComplete = false;
    }
  }

  #watcher({ tsconfigRaw, sourcemap }: BuildOptions): Plugin {
    const readsTsconfig = tsconfigRaw === undefined;
    const setup: Plugin["setup"] = (plugin) => {
      plugin.onResolve({ filter: /^/ }, ({ path, resolveDir }) =>
        this.#watch(() => {
          if (resolveDir === "" || /^(?:https?|data|node):/.test(path)) return;
          this.#lookups.settings(resolveDir, readsTsconfig);
          this.#lookups.import(resolveDir, path);
        }),
      );
      plugin.onLoad({ filter: /^/, namespace: "file" }, ({ path }) =>
        this.#watch(() => {
          this.#lookups.settings(dirname(path), readsTsconfig);
          if (this.#ask(["content", path]) === ABSENT || !sourcemap) return;
          for (const [, name] of readFileSync(path, "utf8").matchAll(SOURCE_MAP)) {
            const url = URL.parse(name!, pathToFileURL(path).href);
            if (url?.protocol === "file:") this.#ask(["content", fileURLToPath(url)]);
          }
        }),
      );
    };
    return { name: "inputs", setup };
  }

  /** For `require("./parts/" + name)`, esbuild bundles every matching file without asking a plugin. */
  #askForPatterns(metafile: Metafile | undefined, folder: string): void {
    for (const [file, { imports }] of Object.entries(metafile?.inputs ?? {}))
      for (const { path } of imports) {
        const fixed = /^(\.\.?\/(?:[^*]*\/)?)[^*]*\*/.exec(path)?.[1];
        if (fixed !== undefined) this.#ask(["tree", resolve(folder, dirname(file), fixed)]);
      }
  }
}
