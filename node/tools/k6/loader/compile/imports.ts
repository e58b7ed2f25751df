// Decides what each import of a script stands for: a module of k6, an extension, a package that needs Node, a
// built-in library, a download or a file.

import { readFile, stat } from "node:fs/promises";
import { isBuiltin } from "node:module";
import { basename, dirname, extname, isAbsolute, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { BuildOptions, Message, OnLoadResult, OnResolveArgs, OnResolveResult, Plugin, PluginBuild } from "esbuild";
import { checkNesting, CodeSize, isOverLimit } from "../../../../common/code-limits.ts";
import { LoadswarmError } from "../../../../common/errors.ts";
import { fileReason } from "../../../../common/file-errors.ts";
import { decodeText } from "../../../../common/text-encoding.ts";
import { SCRIPT_MODULE } from "../../../../engine/javascript/package-bundle.ts";
import type { Builder } from "../../../../loader/cache/inputs.ts";
import { isBare, NodeSide, refusalOfModule } from "../../../../loader/packages/node-side.ts";
import { REQUIRED_MODULES } from "../../runtime/contract.ts";
import { absenceOf, BUILT_IN_MODULES } from "../../runtime/modules.ts";
import type { Download } from "./download.ts";
import { findExtension, isBuiltInFile } from "./extensions.ts";
import { jslibAt, readJslib, sharedFile } from "./jslib.ts";
import { throwingModule, withThrowingAssignments } from "./mistakes.ts";

/** Limits the downloads, because remote modules could import further modules without end. */
const MAX_DOWNLOADS = 500;

const REQUIRE_OF_PATTERN = /(?<![\w$.])require\((?=\s*(?:`\.\.?\/[^`]*\$\{|["']\.\.?\/[^"']*["']\s*\+))/g;

export const RESOLUTION = { platform: "neutral", mainFields: ["browser", "module", "main"] } satisfies BuildOptions;

export type FetchUrl = (url: string) => Promise<Download>;

/** Says where the modules come from. */
export interface Sources {
  readonly builder: Builder;
  /** Gets a module that is imported by URL. */
  readonly fetchUrl: FetchUrl;
  /** The content of the entry script. If it is set, the script's file does not need to exist. */
  readonly text?: Uint8Array | undefined;
  /** Imports by an absolute path or a `file:` URL are looked up below this folder, as in an unpacked archive. */
  readonly root?: string | undefined;
  /** The modules that the init code required by a computed name. Paths are relative to the entry script's folder. */
  readonly required?: readonly string[];
  /** The files that must get Node, for example because their init code has failed without it. Paths are relative to the entry script's folder. */
  readonly lackingNode?: readonly string[];
  /** The packages that `loadswarm.shared` lists. */
  readonly shared?: readonly string[];
  /** If true, a package that needs only `fetch` is compiled with the script. */
  readonly compilesFetchClients?: boolean;
}

function problem(code: "PLAN_INVALID" | "SCRIPT_FAILED", text: string, hint: string): OnResolveResult & OnLoadResult {
  return { errors: [{ text, detail: new LoadswarmError(code, text, hint) }] };
}

/** The texts that replace modules with mistakes, by path or URL. `throws` is true if nothing of the module is left. */
export type Repairs = Map<string, { readonly text: string; readonly throws: boolean }>;

export class Imports implements Plugin {
  readonly name = "k6";
  readonly modules = new Set<string>();
  /** Maps each import in our built-in jslib.k6.io libraries to its file. All VUs share one copy of these modules. */
  readonly libraries = new Map<string, string>();
  /** The contents of modules that do not exist on disk, keyed by a made-up path. */
  readonly texts = new Map<string, Uint8Array>();
  /** The files named package.json that have supplied an extension. */
  readonly manifests = new Set<string>();
  readonly nodeSide: NodeSide;
  /** These modules are evaluated before the script. */
  readonly injected: string[] = [];
  /** True if a file calls `require` with a partly computed path, such as `"./" + name`. */
  hasPatterns = false;
  /** True if a package needs nothing of Node but `fetch`. */
  hasFetchOnlyPackage = false;
  readonly #sources: Sources;
  readonly #hidesPatterns: boolean;
  readonly #folder: string;
  readonly #lackingNode: readonly string[];
  readonly #size = new CodeSize();
  #downloads = 0;
  readonly #entry: string;
  readonly #repairs: Repairs;
  /** The text of each module as it was written, and the modules that its import statements name. */
  readonly #loaded = new Map<string, string>();
  readonly #imported = new Map<string, Set<string>>();

  constructor(entry: string, sources: Sources, hidesPatterns = false, repairs: Repairs = new Map()) {
    const { text, required = [] } = sources;
    this.#sources = sources;
    this.#entry = entry;
    this.#repairs = repairs;
    this.#folder = dirname(entry);
    this.#hidesPatterns = hidesPatterns;
    this.#lackingNode = (sources.lackingNode ?? []).map((file) => resolve(this.#folder, file));
    this.nodeSide = new NodeSide(this.#folder, {
      builder: sources.builder,
      options: { ...RESOLUTION, preserveSymlinks: true },
      // Many libraries require Node's modules in branches that never run here. They stay, so their callbacks may block.
      works: ({ importsModule, usesFetch, files }) => {
        const isLoadable = !importsModule && !files.some((file) => this.#lackingNode.includes(file));
        this.hasFetchOnlyPackage ||= isLoadable && usesFetch;
        return isLoadable && (!usesFetch || sources.compilesFetchClients === true);
      },
      shared: sources.shared ?? [],
      isOwnFolder: isBuiltInFile,
    });
    if (text !== undefined) this.texts.set(entry, text);
    if (required.length === 0) return;
    // Inside `try`, a missing module does not fail the build. It throws at run time, where the script can catch it.
    const loaders = required
      .map((name) => JSON.stringify(name))
      .map((name) => `${name}() { try { return require(${name}); } catch (error) { throw error; } }`);
    this.injected.push(join(dirname(entry), "(required).js"));
    this.texts.set(this.injected[0]!, Buffer.from(`${REQUIRED_MODULES} = {${loaders.join()}};`));
  }

  readonly setup = (build: PluginBuild): void => {
    build.onResolve({ filter: /^/ }, async (args) => {
      const found = await this.#resolve(args, build);
      // Let a `require` fail when it is called, as in k6.
      if (args.kind === "require-call" && found?.errors !== undefined) return { external: true };
      if (args.kind === "import-statement" && found?.path !== undefined)
        this.#imported.getOrInsert(args.importer, new Set()).add(found.path);
      return found;
    });
    build.onLoad({ filter: /^/, namespace: "file" }, async ({ path }) => this.#repaired(path, await this.#load(path)));
    build.onLoad({ filter: /^/, namespace: "url" }, async ({ path }) =>
      this.#repaired(path, await this.#download(path)),
    );
    build.onLoad({ filter: /^/, namespace: "jslib" }, async ({ path }) => ({
      contents: await readJslib(path, this.#sources.builder),
    }));
  };

  /** Adds repairs for the errors of a failed build. Returns false if one is in a module that is certain to be loaded. */
  repair(errors: readonly Message[]): boolean {
    const certain = new Set([this.#entry]);
    for (const path of certain) for (const other of this.#imported.get(path) ?? []) certain.add(other);
    for (const [file, own] of Map.groupBy(errors, ({ location }) => location?.file)) {
      if (file === undefined || own.some(({ detail }) => isOverLimit(detail))) return false;
      const path = file.startsWith("url:") ? file.slice(4) : resolve(this.#folder, file);
      const [written, before] = [this.#loaded.get(path), this.#repairs.get(path)];
      const isCode = written !== undefined && loaderOf(path) !== "json";
      const text = !isCode || before !== undefined ? null : withThrowingAssignments(written, own);
      if (text === null && (certain.has(path) || before?.throws === true)) return false;
      this.#repairs.set(path, { text: text ?? throwingModule(own[0]!), throws: text === null });
    }
    return errors.length > 0;
  }

  #repaired(path: string, loaded: OnLoadResult): OnLoadResult {
    if (typeof loaded.contents === "string") this.#loaded.set(path, loaded.contents);
    const repair = this.#repairs.get(path);
    if (repair === undefined) return loaded;
    return repair.throws ? { contents: repair.text, loader: "js" } : { ...loaded, contents: repair.text };
  }

  async #resolve(args: OnResolveArgs, build: PluginBuild): Promise<OnResolveResult | undefined> {
    const { path, kind, namespace, resolveDir } = args;
    if (args.pluginData === this) return undefined;
    // Returning the path makes esbuild ignore `type` in package.json, so the syntax decides the format, as in k6.
    if (kind === "entry-point") return { path };
    // Skip `import()` here. A later pass refuses it, once its line number is known.
    if (kind === "dynamic-import") return { external: true };
    if (/^k6(\/|$)/.test(path) || path === SCRIPT_MODULE)
      return (await this.#extension(args, build)) ?? this.#builtIn(path);
    if (namespace === "jslib") {
      this.libraries.set(`shared:${path}`, sharedFile(path));
      return { path: `shared:${path}`, external: true };
    }
    const isRelativeUrl = namespace === "url" && /^[./]/.test(path);
    if (isRelativeUrl || /^https?:\/\//.test(path))
      return resolveUrl(path, isRelativeUrl ? args.pluginData : undefined);
    const { root } = this.#sources;
    if (namespace === "file" && (path.startsWith("file://") || (root !== undefined && isAbsolute(path)))) {
      const file = isAbsolute(path) ? resolve(path) : fileURLToPath(path);
      return { path: root === undefined ? file : join(root, file) };
    }
    if (namespace === "file" && isBare(path) && !path.startsWith("node:")) {
      const key = isBuiltin(path)
        ? null
        : await this.nodeSide.addPackage(path, args.importer, resolveDir, kind === "import-statement");
      if (key !== null) return this.#external(key);
    }
    if (namespace === "file" && !path.startsWith("node:")) {
      const found = await build.resolve(path, { kind, resolveDir, pluginData: this });
      // If a package's `browser` field replaces the module with an empty one, let esbuild resolve the import.
      if (found.errors.length === 0) return found.namespace === "file" ? { path: found.path } : undefined;
      if (kind !== "require-call" && (path.startsWith(".") || isAbsolute(path))) return undefined;
    }
    if (isBuiltin(path) && (kind !== "require-call" || this.#lackingNode.includes(args.importer))) {
      const refusal = refusalOfModule(path);
      if (refusal !== null && kind !== "require-call") return problem("PLAN_INVALID", refusal.text, refusal.hint);
      return this.#external(this.nodeSide.addModule(path));
    }
    // Let a `require` fail at run time instead: libraries require Node's modules in branches that never run in k6.
    if (kind === "require-call") return { external: true };
    const hint = "Import a module of k6, an https URL, an installed package, or a file by a path that begins with ./";
    return problem("SCRIPT_FAILED", `the module "${path}" cannot be found`, hint);
  }

  #external(key: string): OnResolveResult {
    this.modules.add(key);
    return { path: key, external: true };
  }

  /** Returns the file that stands for an extension, if there is one. */
  async #extension({ path, kind }: OnResolveArgs, build: PluginBuild): Promise<OnResolveResult | undefined> {
    const extension = findExtension(path, this.#folder, this.#sources.root);
    if (extension === null) return undefined;
    const { target, folder, manifest } = extension;
    if (manifest !== null) this.manifests.add(manifest);
    const found = await build.resolve(target, { kind, resolveDir: folder, pluginData: this });
    if (found.errors.length === 0) return { path: found.path };
    const text = `${manifest} gives "${target}" for "${path}", but there is no such file or package`;
    return problem("PLAN_INVALID", text, "Write the path from the folder of package.json, and begin it with ./");
  }

  #builtIn(path: string): OnResolveResult {
    if (BUILT_IN_MODULES.includes(path)) {
      this.modules.add(path);
      return { external: true };
    }
    // Allow earlier browser modules and extensions for now. Whether they are an error depends on the scenarios that run.
    if (absenceOf(path) !== undefined) return { external: true };
    const hint = `A script can import ${BUILT_IN_MODULES.join(", ")}.`;
    return problem("PLAN_INVALID", `"${path}" is not a supported module`, hint);
  }

  async #load(path: string): Promise<OnLoadResult> {
    const [name, given] = [relative(this.#folder, path), this.texts.get(path)];
    this.#size.add(name, given?.byteLength ?? (await stat(path).catch(() => null))?.size ?? 0);
    const loaded = await loadFile(path, given);
    if (typeof loaded.contents !== "string") return loaded;
    checkNesting(name, loaded.contents);
    if (loaded.loader === "json") return loaded;
    const hidden = loaded.contents.replace(REQUIRE_OF_PATTERN, "require.call(null, ");
    this.hasPatterns ||= hidden !== loaded.contents;
    return this.#hidesPatterns ? { ...loaded, contents: hidden } : loaded;
  }

  async #download(url: string): Promise<OnLoadResult> {
    try {
      if (++this.#downloads > MAX_DOWNLOADS) throw new Error(`the script imports more than ${MAX_DOWNLOADS} URLs`);
      const { text, url: base } = await this.#sources.fetchUrl(url);
      this.#size.add(url, Buffer.byteLength(text));
      checkNesting(url, text);
      return { contents: text, loader: loaderOf(new URL(base).pathname), pluginData: base };
    } catch (error) {
      if (isOverLimit(error)) throw error;
      const text = `${url} cannot be downloaded, because ${error instanceof Error ? error.message : String(error)}`;
      return problem(
        "SCRIPT_FAILED",
        text,
        "Check the URL, or save the module beside the script and import that file.",
      );
    }
  }
}

/** As in k6, a file with any other extension is JavaScript. */
function loaderOf(path: string): "js" | "ts" | "json" {
  return /\.[cm]?ts$/i.test(path) ? "ts" : /\.json$/i.test(path) ? "json" : "js";
}

async function loadFile(path: string, given: Uint8Array | undefined): Promise<OnLoadResult> {
  try {
    // Accept invalid UTF-8 in comment lines, as k6 does. Comments are where invalid bytes usually occur.
    const contents = decodeText(given ?? (await readFile(path)), (text) => !/^(?!\s*(\/[/*]|\*)).*\ufffd/m.test(text));
    // As in k6, a script from standard input may be TypeScript.
    return { contents, loader: given !== undefined && extname(path) === "" ? "ts" : loaderOf(path) };
  } catch (error) {
    const text = `${basename(path)} cannot be read, because ${fileReason(error, "read")}`;
    return problem("SCRIPT_FAILED", text, "Check the file.");
  }
}

function resolveUrl(specifier: string, base: string | undefined): OnResolveResult {
  const url = URL.parse(specifier, base);
  if (url === null) return problem("SCRIPT_FAILED", `"${specifier}" is not a valid URL`, "Correct the import.");
  const library = jslibAt(url.href);
  if (library !== undefined) return { namespace: "jslib", path: library };
  if (url.protocol === "https:" || /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url.hostname)) {
    return { namespace: "url", path: url.href };
  }
  return problem("SCRIPT_FAILED", `${url.href} would be downloaded without TLS`, "Use an https URL, as in k6.");
}
