// Bundles a processor (an Artillery file's JavaScript) with its imports: CommonJS, ES modules or TypeScript.

import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, extname, join, relative, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { type BuildFailure, type OnLoadResult, type Plugin, transform } from "esbuild";
import { checkNesting, CodeSize, isOverLimit } from "../../../../common/code-limits.ts";
import { PlacedError } from "../../../../common/diagnostic.ts";
import { LoadswarmError } from "../../../../common/errors.ts";
import { build } from "../../../../common/esbuild.ts";
import { decodeText } from "../../../../common/text-encoding.ts";
import { COMPUTING_MODULES, HOST, refusedModuleText, SUBSTITUTED_MODULES } from "../../runtime/bundle.ts";

export interface Compiled {
  readonly code: string;
  readonly map: string;
  /** The text of each of the user's own files, by its path. Packages are left out. */
  readonly sources: ReadonlyMap<string, string>;
  /** The paths of all files in the bundle. */
  readonly paths: readonly string[];
  /** Maps each forbidden Node module that a package imports to the name of that package. */
  readonly refused: ReadonlyMap<string, string>;
  readonly usesFs: boolean;
}

type Texts = Map<string, string>;

const EXTENSIONS = [".js", ".cjs", ".mjs", ".ts", ".cts", ".mts"];
const OWN_PLACE = /\b__(?:dir|file)name\b|\bimport\.meta\b/;

/**
 * Replaces the entry point of the `form-data` package, so that a browser build also gets the Node version, which
 * accepts streams and buffers. Forms are made iterable so that `fetch` can send them.
 */
const FORM_DATA_ENTRY = `
  module.exports = require("./form_data.js");
  module.exports.prototype[Symbol.asyncIterator] = function () { return ${HOST}.chunksOf(this); };`;

/** Returns the file that Node would load for `path`, which may lack its extension. Returns null if there is none. */
export function findProcessor(path: string): string | null {
  const candidates = [...(EXTENSIONS.includes(extname(path)) ? [""] : []), ...EXTENSIONS, `${sep}index.js`];
  return candidates.map((end) => path + end).find(existsSync) ?? null;
}

/**
 * `entry` is null for a test without a processor. Paths in errors are relative to `folder`.
 * @throws LoadswarmError SCRIPT_FAILED, PLAN_INVALID
 */
export async function compileProcessor(entry: string | null, folder: string, isConfined: boolean): Promise<Compiled> {
  if (entry === null) {
    const map = '{"version":3,"sources":[],"names":[],"mappings":""}';
    const unused = { refused: new Map(), usesFs: false };
    return { code: `${HOST}.done({});`, map, sources: new Map(), paths: [], ...unused };
  }
  const forNode = await bundle(entry, folder, isConfined, "node");
  if (forNode.refused.size === 0) return forNode;
  // Try the packages' browser builds, which may need no forbidden Node modules, as is the case for axios.
  const forBrowsers = await bundle(entry, folder, isConfined, "browser").catch(() => forNode);
  return forBrowsers.refused.size < forNode.refused.size ? forBrowsers : forNode;
}

async function bundle(entry: string, folder: string, isConfined: boolean, host: string): Promise<Compiled> {
  const sources = new Map<string, string>();
  const refused = new Map<string, string>();
  const contents = `import * as all from ${JSON.stringify(entry)}; ${HOST}.done(all);`;
  const { outputFiles, metafile } = await build({
    stdin: { contents, resolveDir: folder },
    absWorkingDir: folder,
    outfile: join(folder, "bundle.out.js"),
    bundle: true,
    write: false,
    format: "esm",
    platform: host === "node" ? "neutral" : "browser",
    conditions: [host],
    mainFields: host === "node" ? ["main", "module"] : ["browser", "main", "module"],
    resolveExtensions: [...EXTENSIONS, ".json"],
    // Keep NODE_ENV as it is. In a browser build, esbuild would otherwise replace it with a constant.
    define: { "process.env.NODE_ENV": "process.env.NODE_ENV" },
    supported: { hashbang: false },
    // Ignore tsconfig.json in an upload, because its `extends` could read any file on the machine.
    ...(isConfined && { tsconfigRaw: {} }),
    legalComments: "none",
    logLevel: "silent",
    sourcemap: "external",
    sourcesContent: false,
    metafile: true,
    plugins: [importsPlugin(folder, isConfined, sources, refused)],
  }).catch((failure) => explain(failure, folder));
  const textOf = (extension: string): string => outputFiles.find(({ path }) => path.endsWith(extension))!.text;
  const inputs = Object.keys(metafile.inputs);
  const paths = inputs
    .filter((input) => !/^(?:node:|<|\(disabled\))/.test(input))
    .map((input) => resolve(folder, input));
  const usesFs = inputs.some((input) => input.startsWith("node:fs"));
  const code = textOf(".js");
  return { code, map: textOf(".map"), sources, paths, refused, usesFs };
}

/** The plugin adds to `sources` and `refused`, which become the fields of `Compiled`. */
function importsPlugin(folder: string, isConfined: boolean, sources: Texts, refused: Texts): Plugin {
  const size = new CodeSize();
  const setup: Plugin["setup"] = (plugin) => {
    plugin.onResolve({ filter: /^[a-z_:/\d]+$/ }, ({ path, importer }) => {
      if (!isBuiltin(path)) return undefined;
      const name = path.replace(/^node:/, "");
      if (![...COMPUTING_MODULES, ...SUBSTITUTED_MODULES].includes(name)) {
        const owner = packageOf(importer);
        if (owner === null) return { errors: [{ text: refusedModuleText(name), detail: "refused" }] };
        // Do not report form-data, because only its `submit` method uses the network.
        if (owner !== "form-data") refused.set(name, owner);
      }
      return { path: name, namespace: "node" };
    });
    plugin.onResolve({ filter: /^form-data$/ }, async ({ kind, resolveDir }) => {
      const { path } = await plugin.resolve("form-data/lib/form_data.js", { kind, resolveDir });
      return path === "" ? undefined : { path: dirname(path), namespace: "node:form" };
    });
    plugin.onLoad({ filter: /./, namespace: "node:form" }, ({ path }) => ({
      contents: FORM_DATA_ENTRY,
      resolveDir: path,
    }));
    plugin.onLoad({ filter: /./, namespace: "node" }, ({ path }) => ({
      contents: `module.exports = ${HOST}.module(${JSON.stringify(path)});`,
    }));
    plugin.onLoad({ filter: /./, namespace: "file" }, ({ path }) => {
      if (isConfined && relative(realpathSync(folder), path).split(sep)[0] === "..")
        return { errors: [{ text: "An uploaded processor may import only files that were uploaded with it" }] };
      if (extname(path) === ".node") return { errors: [{ text: "A processor cannot load a native addon" }] };
      size.add(relative(".", path), statSync(path).size);
      return loadModule(path, isConfined, sources);
    });
  };
  return { name: "processor", setup };
}

/** Loads a module and inlines its `__dirname`, `__filename` and `import.meta`, which bundling would lose. */
async function loadModule(path: string, isConfined: boolean, sources: Texts): Promise<OnLoadResult | undefined> {
  const bytes = readFileSync(path);
  const isOwn = packageOf(path) === null && extname(path) !== ".json";
  const whole = isOwn ? decodeText(bytes, () => true) : bytes.toString();
  checkNesting(relative(".", path), whole);
  if (extname(path) === ".json") return undefined;
  // In an uploaded processor, disable source map comments, or esbuild would read any file that such a comment names.
  const text = isConfined ? whole.replace(/(?<=[#@] )sourceMappingURL=/g, "sourceMappingUrl=") : whole;
  const loader = path.endsWith("ts") ? "ts" : "js";
  if (isOwn) sources.set(path, text);
  if (!OWN_PLACE.test(text)) return { contents: text, loader };
  const meta = { url: pathToFileURL(path).href, dirname: dirname(path), filename: path };
  const places = { __dirname: meta.dirname, __filename: path, "import.meta": meta };
  const define = Object.fromEntries(Object.entries(places).map(([name, value]) => [name, JSON.stringify(value)]));
  const options = { define, loader, sourcefile: path, sourcemap: "inline", sourcesContent: false } as const;
  // On a syntax error, pass the text on unchanged, so that the bundler reports the error's position.
  return transform(text, options).then(
    ({ code }) => ({ contents: code, loader: "js" }),
    () => ({ contents: text, loader }),
  );
}

function packageOf(path: string): string | null {
  return /.*[\\/]node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+)/.exec(path)?.[1] ?? null;
}

function explain(failure: unknown, folder: string): never {
  const [first] = (failure as Partial<BuildFailure>).errors ?? [];
  if (first === undefined) throw failure;
  const { location, text, detail } = first;
  if (isOverLimit(detail)) throw detail;
  const code = detail === "refused" ? "PLAN_INVALID" : "SCRIPT_FAILED";
  const hint = /^Could not resolve "[^.]/.test(text)
    ? "Install the package beside the processor, as Artillery needs it."
    : detail === "refused"
      ? "A processor runs in a sandbox. It can send requests with fetch()."
      : "Correct the processor.";
  const reason = text.replace(/\.?$/, ".");
  if (location === null || location.file === "<stdin>") throw new LoadswarmError(code, reason, hint);
  const file = relative(".", resolve(folder, location.file));
  throw new PlacedError(code, { file, line: location.line, column: location.column + 1 }, reason, hint);
}
