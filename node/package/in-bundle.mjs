// Runs first in every bundle. It provides the names that bundle.mjs puts into the modules, and makes stack traces name
// the sources. It imports nothing, because the bundle's imports depend on it.
// @ts-check

const { readFileSync } = process.getBuiltinModule("node:fs");
const { fileURLToPath, pathToFileURL } = process.getBuiltinModule("node:url");

export const bundledUrl = import.meta.url;
// @ts-expect-error The bundler defines this name.
const packageUrl = new URL(BUNDLED_PACKAGE_URL, bundledUrl);

export const bundledRequire = process.getBuiltinModule("node:module").createRequire(packageUrl);
/** @param {string} name */
export const bundledResolve = (name) => pathToFileURL(bundledRequire.resolve(name)).href;
/** @param {string} name */
export const bundledSibling = (name) => bundledRequire(fileURLToPath(new URL(name, bundledUrl)));
/** @param {string} file */
export const bundledSourceUrl = (file) => new URL(file, packageUrl).href;
/** @param {string} file */
export const bundledSourceFolder = (file) => fileURLToPath(new URL(".", bundledSourceUrl(file))).slice(0, -1);

const PLACE = new RegExp(`${RegExp.escape(bundledUrl)}:(\\d+):\\d+`, "g");
/** @type {{ sources: string[], files: number[], lines: number[] } | undefined} */
let table;

/** A script may throw for every request, so source positions are cached. @type {Map<string, string>} */
const places = new Map();

/** @type {(place: string, line: string) => string} */
const knownInSources = (place, line) => places.getOrInsertComputed(place, () => inSources(place, line));

/** @type {(place: string, line: string) => string} */
function inSources(place, line) {
  try {
    const { sources, files, lines } = (table ??= JSON.parse(readFileSync(new URL(`${bundledUrl}.lines`), "utf8")));
    const source = sources[files[Number(line) - 1]];
    return source === undefined ? place : `${bundledSourceUrl(source)}:${lines[Number(line) - 1]}`;
  } catch {
    // Keep the position in the bundle, because throwing here would hide the error that is being reported.
    return place;
  }
}

// Map positions in the bundle to source positions in this hook, which runs only when a stack trace is read. Node's own
// source map support would slow down every start.
const format = Error.prepareStackTrace;
Error.prepareStackTrace = (error, calls) => format(error, calls).replace(PLACE, knownInSources);
