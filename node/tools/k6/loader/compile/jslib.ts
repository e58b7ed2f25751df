// Lists the jslib.k6.io libraries that have a built-in replacement, which is used for any version in the URL.

import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import type { Builder } from "../../../../loader/cache/inputs.ts";

const FILES: Readonly<Record<string, URL>> = {
  formdata: new URL("../jslib/formdata.js", import.meta.url),
  "k6-summary": new URL("../jslib/k6-summary.js", import.meta.url),
  "k6-utils": new URL("../jslib/k6-utils.js", import.meta.url),
  k6chaijs: new URL("../jslib/k6chaijs.js", import.meta.url),
  papaparse: new URL("../jslib/papaparse.js", import.meta.url),
  url: new URL("../jslib/url.js", import.meta.url),
};

/** Returns "name@version" if `url` is a jslib.k6.io library that has a built-in replacement in `FILES`. */
export function jslibAt(url: string): string | undefined {
  const [, name, version] = /^https:\/\/jslib\.k6\.io\/([\w-]+)\/([\w.-]+)\/index(?:\.min)?\.js$/.exec(url) ?? [];
  return name !== undefined && Object.hasOwn(FILES, name) ? `${name}@${version}` : undefined;
}

export async function readJslib(library: string, builder: Builder): Promise<string> {
  const [name, version] = library.split("@") as [string, string];
  builder.willRead(fileURLToPath(FILES[name]!));
  return (await readFile(FILES[name]!, "utf8")).replace("JSLIB_VERSION", version);
}

/**
 * Returns the path of a file that a built-in jslib library imports. To save memory, all VUs of a thread share one copy.
 * The file is not compiled like a script, so it cannot import k6's modules or call a blocking callback.
 */
export function sharedFile(specifier: string): string {
  return fileURLToPath(new URL(specifier, FILES.url));
}

/** The module that provides the globals `Event` and `EventTarget` to the files in jslib/shared. */
export const SHARED_GLOBALS = fileURLToPath(new URL("../jslib/shared/events.js", import.meta.url));
