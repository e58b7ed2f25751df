// Compiles a k6 script into the bundle that agents run.

import { access, constants } from "node:fs/promises";
import { resolve } from "node:path";
import { LoadswarmError } from "../../../../common/errors.ts";
import { fileReason } from "../../../../common/file-errors.ts";
import type { Bundle } from "../../runtime/contract.ts";
import { bundle } from "./bundler.ts";
import { download } from "./download.ts";
import type { FetchUrl, Sources } from "./imports.ts";
import { analyse, transform, type Transformed } from "./transform.ts";

export interface CompiledScript extends Pick<Transformed, "checkExtensions"> {
  readonly bundle: Bundle;
  /** The absolute paths of the local files that went into the bundle. */
  readonly files: string[];
}

/** Rejects with a `LoadswarmError` whose message begins with the file and line of what is wrong or not supported. */
export async function compileScript(file: string, options: Partial<Sources> = {}): Promise<CompiledScript> {
  if (options.text === undefined)
    await access(file, constants.R_OK).catch((error: unknown) => {
      const message = `The script ${file} cannot be read, because ${fileReason(error, "read")}.`;
      throw new LoadswarmError("PLAN_UNREADABLE", message, "Check the path.", error);
    });
  const downloads = new Map<string, ReturnType<FetchUrl>>();
  const fetchUrl: FetchUrl = (url) => downloads.getOrInsertComputed(url, options.fetchUrl ?? download);
  let bundled = await bundle(resolve(file), { ...options, fetchUrl });
  let analysed = analyse(bundled);
  if (analysed.analysis.hasBlockingFields) {
    bundled = await bundle(resolve(file), { ...options, fetchUrl }, true);
    analysed = analyse(bundled);
  }
  const { code, map, checkExtensions } = transform(bundled, analysed);
  const { modules, files } = bundled;
  return { bundle: { format: 1, code, map, modules }, files, checkExtensions };
}
