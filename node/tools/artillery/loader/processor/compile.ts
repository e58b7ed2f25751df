// Bundles a processor (an Artillery file's JavaScript) with its imports: CommonJS, ES modules or TypeScript.

import { readFileSync, realpathSync, statSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, extname, join, relative, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { type BuildFailure, type BuildOptions, type OnLoadResult, type Plugin, transform } from "esbuild";
import { checkNesting, CodeSize, isOverLimit } from "../../../../common/code-limits.ts";
import { PlacedError } from "../../../../common/diagnostic.ts";
import { LoadswarmError } from "../../../../common/errors.ts";
import { exists } from "../../../../common/exists.ts";
import { decodeText } from "../../../../common/text-encoding.ts";
import {
  addonText,
  type PackageBundle,
  packageOf,
  SCRIPT_MODULE,
} from "../../../../engine/javascript/package-bundle.ts";
import { compileOnce } from "../../../../loader/cache/compile-once.ts";
import type { Builder } from "../../../../loader/cache/inputs.ts";
import { isBare, NodeSide, refusalOfModule } from "../../../../loader/packages/node-side.ts";
import { COMPUTING_MODULES, HARMLESS_MODULES, HOST, SUBSTITUTED_MODULES } from "../../runtime/bundle.ts";
import { withWatchedVariables } from "./watched-variables.ts";

export interface Compiled {
  readonly code: string;
  readonly map: string;
  /** The text of each of the user's own files, by its path. Packages are left out. */
  readonly sources: ReadonlyMap<string, string>;
  /** The paths of all files in the bundle. */
  readonly paths: readonly string[];
  /** Maps each further module of Node that a package in the bundle imports to the name of that package. */
  readonly refused: ReadonlyMap<string, string>;
  readonly usesFs: boolean;
  readonly packages?: PackageBundle | undefined;
}

/** What the builds of one processor have in common. */
interface Setting {
  readonly builder: Builder;
  readonly folder: string;
  readonly isConfined: boolean;
  readonly isWatched: boolean;
  readonly nodeSide: NodeSide;
}

type Texts = Map<string, string>;

const EXTENSIONS = [".js", ".cjs", ".mjs", ".ts", ".cts", ".mts"];
const FOR_NODE = { platform: "neutral", conditions: ["node"], mainFields: ["main", "module"] } satisfies BuildOptions;
const FOR_BROWSERS = {
  platform: "browser",
  conditions: ["browser"],
  mainFields: ["browser", "main", "module"],
} satisfies BuildOptions;
/** These clients are bundled in their form for browsers, because requests through `fetch` count in the results. */
const FETCH_CLIENTS = ["axios", "cross-fetch", "isomorphic-fetch", "isomorphic-unfetch", "node-fetch"];
const OWN_MODULES = [...COMPUTING_MODULES, ...SUBSTITUTED_MODULES];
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
  return candidates.map((end) => path + end).find(exists) ?? null;
}

/**
 * `entry` is null for a test without a processor. Paths in errors are relative to `folder`. If `isWatched`, the
 * modules show their variables to the runtime.
 * @throws LoadswarmError SCRIPT_FAILED, PLAN_INVALID
 */
export async function compileProcessor(
  entry: string | null,
  folder: string,
  isConfined: boolean,
  isWatched = false,
): Promise<Compiled> {
  if (entry === null) {
    const map = '{"version":3,"sources":[],"names":[],"mappings":""}';
    const unused = { refused: new Map(), usesFs: false };
    return { code: `${HOST}.done({});`, map, sources: new Map(), paths: [], ...unused };
  }
  return compileOnce({
    // An upload is stored in another folder each time.
    settings: isConfined ? null : ["artillery", entry, folder, isWatched],
    compile: (builder) => compile(entry, { builder, folder, isConfined, isWatched }),
  });
}

async function compile(entry: string, given: Omit<Setting, "nodeSide">): Promise<Compiled> {
  const { builder, folder, isConfined } = given;
  const nodeSide = new NodeSide(folder, {
    builder,
    options: FOR_BROWSERS,
    skipped: ["form-data"],
    fetchClients: FETCH_CLIENTS,
    works: (...builds) =>
      builds.some(({ modules }) =>
        modules.values().every((name) => [...OWN_MODULES, ...HARMLESS_MODULES].includes(name)),
      ),
    refusalOf: (path) => (isConfined ? refusalOf(path, folder) : null),
  });
  const setting = { ...given, nodeSide };
  let compiled = await bundle(entry, setting, FOR_NODE);
  if (compiled.refused.size > 0) {
    // The packages that have stayed with the processor work in their builds for browsers, as axios does.
    const forBrowsers = await bundle(entry, setting, FOR_BROWSERS).catch(() => compiled);
    if (forBrowsers.refused.size < compiled.refused.size) compiled = forBrowsers;
  }
  if (nodeSide.isEmpty && !compiled.code.includes(moduleCall(SCRIPT_MODULE))) return compiled;
  const { bundle: packages, files } = await nodeSide.bundle().catch((failure) => explain(failure, folder));
  return { ...compiled, packages, paths: [...compiled.paths, ...files] };
}

function moduleCall(name: string): string {
  return `${HOST}.module(${JSON.stringify(name)})`;
}

function refusalOf(path: string, folder: string): string | null {
  const isOutside = relative(realpathSync(folder), path).split(sep)[0] === "..";
  return isOutside ? "An uploaded processor may import only files that were uploaded with it" : null;
}

async function bundle(entry: string, setting: Setting, resolution: BuildOptions): Promise<Compiled> {
  const { builder, folder, isConfined } = setting;
  const sources = new Map<string, string>();
  const refused = new Map<string, string>();
  const contents = `import * as all from ${JSON.stringify(entry)}; ${HOST}.done(all);`;
  const { outputFiles, metafile } = await builder
    .build({
      ...resolution,
      stdin: { contents, resolveDir: folder },
      absWorkingDir: folder,
      outfile: join(folder, "bundle.out.js"),
      bundle: true,
      write: false,
      format: "esm",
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
      plugins: [packagesPlugin(setting.nodeSide), importsPlugin(setting, sources, refused)],
    })
    .catch((failure) => explain(failure, folder));
  const textOf = (extension: string): string => outputFiles.find(({ path }) => path.endsWith(extension))!.text;
  const inputs = Object.keys(metafile.inputs);
  const paths = inputs
    .filter((input) => !/^(?:node:|<|\(disabled\))/.test(input))
    .map((input) => resolve(folder, input));
  const usesFs = inputs.some((input) => input.startsWith("node:fs"));
  const code = textOf(".js");
  return { code, map: textOf(".map"), sources, paths, refused, usesFs };
}

/** Replaces the import of a package that needs Node, or of a module that the processor lacks, with a call at run time. */
function packagesPlugin(nodeSide: NodeSide): Plugin {
  const setup: Plugin["setup"] = (plugin) => {
    plugin.onResolve({ filter: /^[^./]/ }, async ({ path, importer, resolveDir, namespace, kind }) => {
      if (namespace === "node:import") return { path, namespace: "node" };
      if (path === SCRIPT_MODULE) return { path, namespace: "node" };
      if (namespace !== "file" || !isBare(path) || OWN_MODULES.includes(path.replace(/^node:/, ""))) return undefined;
      if (nodeSide.stays(importer) || packageOf(importer) === "form-data") return undefined;
      const refusal = refusalOfModule(path);
      if (refusal !== null) return { errors: [{ text: refusal.text, detail: refusal }] };
      const key = isBuiltin(path) ? nodeSide.addModule(path) : await nodeSide.addPackage(path, importer, resolveDir);
      return key === null ? undefined : { path: key, namespace: kind === "require-call" ? "node" : "node:import" };
    });
    // In an .mjs file, esbuild would take all exports of a package for its default export.
    plugin.onLoad({ filter: /./, namespace: "node:import" }, ({ path }) => ({
      contents: `export * from ${JSON.stringify(path)}; const all = ${moduleCall(path)};
        export default all?.__esModule && "default" in all ? all.default : all;`,
    }));
  };
  return { name: "packages", setup };
}

/** The plugin adds to `sources` and `refused`, which become the fields of `Compiled`. */
function importsPlugin(setting: Setting, sources: Texts, refused: Texts): Plugin {
  const { folder, isConfined } = setting;
  const size = new CodeSize();
  const setup: Plugin["setup"] = (plugin) => {
    plugin.onResolve({ filter: /^[a-z_:/\d]+$/ }, ({ path, importer }) => {
      if (!isBuiltin(path)) return undefined;
      const name = path.replace(/^node:/, "");
      const owner = packageOf(importer) ?? importer;
      // Do not report form-data, because only its `submit` method uses the network.
      if (!OWN_MODULES.includes(name) && owner !== "form-data") refused.set(name, owner);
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
      contents: `module.exports = ${moduleCall(path)};`,
    }));
    plugin.onLoad({ filter: /./, namespace: "file" }, ({ path }) => {
      const refusal = isConfined ? refusalOf(path, folder) : null;
      if (refusal !== null) return { errors: [{ text: refusal }] };
      if (extname(path) === ".node") return { errors: [{ text: addonText(`the package ${packageOf(path) ?? path}`) }] };
      size.add(relative(".", path), statSync(path).size);
      return loadModule(path, setting, sources);
    });
  };
  return { name: "processor", setup };
}

/** Loads a module and inlines its `__dirname`, `__filename` and `import.meta`, which bundling would lose. */
async function loadModule(
  path: string,
  { isConfined, isWatched }: Setting,
  sources: Texts,
): Promise<OnLoadResult | undefined> {
  const bytes = readFileSync(path);
  const isOwn = packageOf(path) === null && extname(path) !== ".json";
  const whole = isOwn ? decodeText(bytes, () => true) : bytes.toString();
  checkNesting(relative(".", path), whole);
  if (extname(path) === ".json") return undefined;
  // In an uploaded processor, disable source map comments, or esbuild would read any file that such a comment names.
  const written = isConfined ? whole.replace(/(?<=[#@] )sourceMappingURL=/g, "sourceMappingUrl=") : whole;
  const loader = path.endsWith("ts") ? "ts" : "js";
  if (isOwn) sources.set(path, written);
  const text = isOwn && isWatched ? await withWatchedVariables(path, written, loader) : written;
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

function explain(failure: unknown, folder: string): never {
  const [first] = (failure as Partial<BuildFailure>).errors ?? [];
  if (first === undefined) throw failure;
  const { location, text, detail } = first;
  if (isOverLimit(detail)) throw detail;
  const code = detail?.hint === undefined ? "SCRIPT_FAILED" : "PLAN_INVALID";
  const hint = /^Could not resolve "[^.]/.test(text)
    ? "Install the package beside the processor, as Artillery needs it."
    : (detail?.hint ?? "Correct the processor.");
  const reason = text.replace(/\.?$/, ".");
  if (location === null || location.file === "<stdin>") throw new LoadswarmError(code, reason, hint);
  const file = relative(".", resolve(folder, location.file));
  throw new PlacedError(code, { file, line: location.line, column: location.column + 1 }, reason, hint);
}
