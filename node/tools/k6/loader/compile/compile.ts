// Compiles a k6 script into the bundle that agents run.

import { hash } from "node:crypto";
import { access, constants, readFile } from "node:fs/promises";
import { dirname, relative, resolve } from "node:path";
import { LoadswarmError } from "../../../../common/errors.ts";
import { stopIfIdle } from "../../../../common/esbuild.ts";
import { fileReason } from "../../../../common/file-errors.ts";
import { shrinkHeap, withOneCollection } from "../../../../engine/threads/garbage.ts";
import type { Bundle } from "../../runtime/contract.ts";
import { bundle } from "./bundler.ts";
import { download } from "./download.ts";
import type { FetchUrl, Sources } from "./imports.ts";
import { transform, type Transformed } from "./transform.ts";

export interface CompiledScript extends Pick<Transformed, "checkExtensions"> {
  readonly bundle: Bundle;
  /** The absolute paths of the local files that went into the bundle. */
  readonly files: string[];
  /** Identifies the script by its modules as they were written, so the result does not depend on the compiler. */
  hashSources(): Promise<string>;
}

/** Above this many characters, a syntax tree takes enough memory to be worth a forced garbage collection. */
const MIN_LARGE_LENGTH = 300_000;

/** Rejects with a `LoadswarmError` whose message begins with the file and line of what is wrong or not supported. */
export async function compileScript(file: string, options: Partial<Sources> = {}): Promise<CompiledScript> {
  if (options.text === undefined)
    await access(file, constants.R_OK).catch((error: unknown) => {
      const message = `The script ${file} cannot be read, because ${fileReason(error, "read")}.`;
      throw new LoadswarmError("PLAN_UNREADABLE", message, "Check the path.", error);
    });
  const downloads = new Map<string, ReturnType<FetchUrl>>();
  const fetchUrl: FetchUrl = (url) => downloads.getOrInsertComputed(url, options.fetchUrl ?? download);
  const compile = async (lowersFields: boolean): Promise<CompiledScript> => {
    const bundled = await bundle(resolve(file), { ...options, fetchUrl }, lowersFields);
    const work = (): Transformed | null => transform(bundled, lowersFields);
    const transformed = bundled.code.length > MIN_LARGE_LENGTH ? await inLittleMemory(work) : work();
    if (transformed === null) return compile(true);
    const { code, map, checkExtensions } = transformed;
    const { modules, files, manifests, packages } = bundled;
    return {
      bundle: { format: 1, code, map, modules, listsSpreads: true, ...(packages && { packages }) },
      files: [...files, ...manifests],
      checkExtensions,
      hashSources: () => hashOf(dirname(file), files, downloads, options.text),
    };
  };
  return compile(false);
}

/** Agents of different releases compare this hash, so its formula must stay as it is. */
async function hashOf(
  folder: string,
  files: readonly string[],
  downloads: ReadonlyMap<string, ReturnType<FetchUrl>>,
  text: Uint8Array | undefined,
): Promise<string> {
  const lines = text === undefined ? [] : [hash("sha256", text)];
  for (const file of files) lines.push(`${relative(folder, file)} ${hash("sha256", await readFile(file))}`);
  for (const [url, downloaded] of downloads) lines.push(`${url} ${hash("sha256", (await downloaded).text)}`);
  return hash("sha256", [...new Set(lines)].sort().join("\n"));
}

/** Frees the bundler's memory before the work, and the syntax tree after it. */
async function inLittleMemory<T>(work: () => T): Promise<T> {
  await stopIfIdle();
  const result = withOneCollection(work);
  shrinkHeap();
  return result;
}
