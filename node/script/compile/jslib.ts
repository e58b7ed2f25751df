// The table of the libraries at jslib.k6.io that need no download, whatever version the URL names.

import { fileURLToPath } from "node:url";

const FILES: Readonly<Record<string, URL>> = {
  formdata: new URL("../jslib/formdata.js", import.meta.url),
  "k6-summary": new URL("../jslib/k6-summary.js", import.meta.url),
  "k6-utils": new URL("../jslib/k6-utils.js", import.meta.url),
  k6chaijs: new URL("../jslib/k6chaijs.js", import.meta.url),
  papaparse: new URL("../jslib/papaparse.js", import.meta.url),
  url: new URL("../jslib/url.js", import.meta.url),
};

/** Returns the name of the library at a URL, if it is in the table. */
export function jslibAt(url: string): string | undefined {
  const name = /^https:\/\/jslib\.k6\.io\/([\w-]+)\/[\w.-]+\/index(?:\.min)?\.js$/.exec(url)?.[1];
  return name !== undefined && Object.hasOwn(FILES, name) ? name : undefined;
}

export function fileOfJslib(name: string): string {
  return fileURLToPath(FILES[name]!);
}
