// Compiles a k6 script into the bundle that agents run.

import { access, constants } from "node:fs/promises";
import { resolve } from "node:path";
import { LoadswarmError } from "../../../../common/errors.ts";
import { stopIfIdle } from "../../../../common/esbuild.ts";
import { fileReason } from "../../../../common/file-errors.ts";
import { shrinkHeap, withOneCollection } from "../../../../engine/threads/garbage.ts";
import type { Bundle } from "../../runtime/contract.ts";
import { bundle } from "./bundler.ts";
import { download } from "./download.ts";
import type { FetchUrl, Sources } from "./imports.ts";
import { transform, type Transformed, transformRepeatably } from "./transform.ts";

export interface CompiledScript extends Pick<Transformed, "checkExtensions"> {
  readonly bundle: Bundle;
  /** The absolute paths of the local files that went into the bundle. */
  readonly files: string[];
}

export interface CompileOptions extends Partial<Sources> {
  /**
   * True if the bundle must be the same as in earlier releases, although that takes longer. Agents that publish a script
   * recognise its run by the hash of its plan, so another bundle would start a second run during an upgrade.
   */
  readonly mustRepeat?: boolean;
}

/** Above this many characters, a syntax tree takes enough memory to be worth a forced garbage collection. */
const MIN_LARGE_LENGTH = 300_000;

/** Rejects with a `LoadswarmError` whose message begins with the file and line of what is wrong or not supported. */
export async function compileScript(file: string, options: CompileOptions = {}): Promise<CompiledScript> {
  if (options.text === undefined)
    await access(file, constants.R_OK).catch((error: unknown) => {
      const message = `The script ${file} cannot be read, because ${fileReason(error, "read")}.`;
      throw new LoadswarmError("PLAN_UNREADABLE", message, "Check the path.", error);
    });
  const downloads = new Map<string, ReturnType<FetchUrl>>();
  const fetchUrl: FetchUrl = (url) => downloads.getOrInsertComputed(url, options.fetchUrl ?? download);
  const { mustRepeat = false } = options;
  const compile = async (lowersFields: boolean): Promise<CompiledScript> => {
    const bundled = await bundle(resolve(file), { ...options, fetchUrl }, lowersFields);
    const work = (): Transformed | null => (mustRepeat ? transformRepeatably : transform)(bundled, lowersFields);
    const transformed = bundled.code.length > MIN_LARGE_LENGTH ? await inLittleMemory(work) : work();
    if (transformed === null) return compile(true);
    const { code, map, checkExtensions } = transformed;
    const { modules, files, packages } = bundled;
    return {
      bundle: {
        format: 1,
        code,
        map,
        modules,
        ...(!mustRepeat && { listsSpreads: true }),
        ...(packages && { packages }),
      },
      files,
      checkExtensions,
    };
  };
  return compile(false);
}

/** Frees the bundler's memory before the work, and the syntax tree after it. */
async function inLittleMemory<T>(work: () => T): Promise<T> {
  await stopIfIdle();
  const result = withOneCollection(work);
  shrinkHeap();
  return result;
}
