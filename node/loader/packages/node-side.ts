// Decides which imports of a k6 script or an Artillery processor need Node, and bundles those packages for the agents.

import { readFileSync, statSync } from "node:fs";
import { isBuiltin } from "node:module";
import { extname, isAbsolute, relative, resolve, sep } from "node:path";
import type { BuildOptions, Plugin } from "esbuild";
import { CodeSize } from "../../common/code-limits.ts";
import { LoadswarmError } from "../../common/errors.ts";
import {
  isModuleKey,
  type PackageBundle,
  packageNamed,
  packageOf,
  REFUSE_ADDON,
  REFUSED_MODULES,
} from "../../engine/javascript/package-bundle.ts";
import type { Builder } from "../cache/inputs.ts";
import { AS_NODE, opensSockets, sendsHttp, skippingMissing, type Survey, survey, surveyOfImport } from "./survey.ts";

/** Packages load their native addons through these. */
const ADDON_LOADERS = /\.node$|^(?:bindings|node-gyp-build(?:-optional-packages)?|(?:@mapbox\/)?node-pre-gyp)$/;

/** The bundler's helper sets the name of every function, which makes each of them larger and slower to create. */
const NAMING = /^var __name = \(target, value\) => /m;
const NAMING_IF_CHANGED = "$&target.name === value ? target : ";

/**
 * These dependencies of common clients only compute, with tables and buffers that they make when they are loaded. They hold nothing for
 * a VU, so copies share them. Otherwise they would be most of a copy of mongodb or axios.
 */
const STATELESS = /^(?:@mongodb-js\/saslprep|bson|get-intrinsic|mime-types|tr46)$/;

/** How a tool bundles the packages that do not need Node. */
export interface Rules {
  readonly builder: Builder;
  /** Those packages are resolved with these options, which may choose their builds for browsers. */
  readonly options: BuildOptions;
  /** These packages work without Node, whatever they import. */
  readonly skipped?: readonly string[];
  /** The browser builds of these clients need only `fetch`, which the tool provides. */
  readonly fetchClients?: readonly string[];
  /** Returns true if a package that opens no socket works when it is bundled in that way. */
  works(bundled: Survey, forNode: Survey): boolean;
  /** Returns true for a folder of loadswarm itself, whose files import its dependencies. */
  isOwnFolder?(folder: string): boolean;
  /** If this is set, each VU has a copy of every package but these and those of loadswarm's own code. */
  readonly shared?: readonly string[];
  /** Returns why the test may not read a file, or null. */
  refusalOf?(path: string): string | null;
}

export interface BundledPackages {
  readonly bundle: PackageBundle;
  /** The absolute paths of the files in the bundle. */
  readonly files: readonly string[];
}

/** Returns true if the specifier names a package or one of Node's modules, and not a file or a URL. */
export function isBare(specifier: string): boolean {
  return isBuiltin(specifier) || (!/^[.#]|:/.test(specifier) && !isAbsolute(specifier));
}

/** Returns the error for a test that itself imports a module which no sandbox has, or null. */
export function refusalOfModule(specifier: string): { text: string; hint: string } | null {
  const name = specifier.replace(/^node:/, "");
  if (!REFUSED_MODULES.includes(name)) return null;
  return {
    text: `Node's module ${name} is not available, because a test runs in a sandbox that cannot start programs`,
    hint: "Do that work before the test, and pass its result in a variable or a file.",
  };
}

function unshareable(name: string): LoadswarmError {
  return new LoadswarmError(
    "PLAN_INVALID",
    `the package ${name} cannot be shared, because it imports modules of which each VU has its own, such as k6/http`,
    'Remove it from "shared" in package.json.',
  );
}

export class NodeSide {
  readonly #folder: string;
  readonly #rules: Rules;
  readonly #keys = new Map<string, Promise<string | null>>();
  /** Maps each key to the name in the import, and to what the bundle requires for it. */
  readonly #entries = new Map<string, { readonly name: string; readonly path: string }>();
  /** The files of packages that stay with the script. What they import was surveyed with them. */
  readonly #staying = new Set<string>();
  /** The files of the packages that loadswarm's own code imports, and those of the packages that the test imports. */
  readonly #files = { shipped: new Set<string>(), installed: new Set<string>() };
  readonly #sharedKeys = new Set<string>();
  #sendsHttp = false;

  /** Keys are relative to `folder`, so that they are the same on every machine. */
  constructor(folder: string, rules: Rules) {
    this.#folder = folder;
    this.#rules = rules;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** Returns true for a file that came with loadswarm, and so is no file of the user's project. */
  isShipped(file: string): boolean {
    return this.#files.shipped.has(file) && !this.#files.installed.has(file);
  }

  /** Returns true for a file of a package that is bundled with the test. */
  stays(file: string): boolean {
    return this.#staying.has(file);
  }

  /** Returns the key of one of Node's modules. */
  addModule(specifier: string): string {
    const name = `node:${specifier.replace(/^node:/, "")}`;
    this.#entries.set(`npm:${name}`, { name, path: name });
    this.#sendsHttp ||= name.startsWith("node:http");
    return `npm:${name}`;
  }

  /**
   * Returns the key of a package that needs Node. Returns null if it stays with the script, or is not installed. With
   * `isImport`, a copy is of the package's build for `import`, which is the one that other ES modules get.
   */
  async addPackage(specifier: string, importer: string, resolveDir: string, isImport = false): Promise<string | null> {
    if (this.stays(importer) && !this.#isShared(specifier)) return null;
    return this.#keys.getOrInsertComputed(`${resolveDir}\0${specifier}\0${isImport}`, () =>
      this.#decide(specifier, resolveDir, isImport),
    );
  }

  #isShared(specifier: string): boolean {
    return this.#rules.shared?.includes(packageNamed(specifier)) === true && !isBuiltin(specifier);
  }

  async #decide(specifier: string, resolveDir: string, isImport: boolean): Promise<string | null> {
    const { builder, options, skipped = [], fetchClients, works } = this.#rules;
    const surveyWith = (given: BuildOptions, others: readonly string[] = []): Promise<Survey | null> =>
      survey(builder, specifier, resolveDir, given, [...skipped, ...others]);
    if (skipped.includes(specifier.split("/")[0]!)) return null;
    const forNode = await surveyWith(AS_NODE);
    const isShared = this.#isShared(specifier);
    if (forNode?.isOfScript === true && isShared) throw unshareable(packageNamed(specifier));
    if (forNode === null || forNode.isOfScript) return null;
    // The built-in extensions give their packages Node's own buffers and streams.
    const isShipped = this.#rules.isOwnFolder?.(resolveDir) === true;
    const files = this.#files[isShipped ? "shipped" : "installed"];
    const bundled = (forNode.modules.size > 0 && (await surveyWith(options))) || forNode;
    for (const file of [...forNode.files, ...bundled.files]) files.add(file);
    // A client's build for browsers would look for a WebSocket or an XMLHttpRequest, and may then wait for ever.
    const lacksBrowser =
      opensSockets(forNode) &&
      bundled.needsBrowser &&
      (fetchClients === undefined || opensSockets((await surveyWith(AS_NODE, fetchClients)) ?? forNode));
    const hasAddon = bundled.files.some((file) => extname(file) === ".node");
    if (!isShipped && !isShared && !opensSockets(bundled) && !lacksBrowser && !hasAddon && works(bundled, forNode)) {
      for (const file of [...forNode.files, ...bundled.files]) this.#staying.add(file);
      return null;
    }
    const mayDiffer = isImport && !isShipped && !isShared;
    const { entry, files: loaded } =
      (mayDiffer && (await surveyOfImport(builder, specifier, resolveDir, forNode))) || forNode;
    for (const file of loaded) files.add(file);
    this.#sendsHttp ||= sendsHttp(forNode);
    // The test may import the very file that an extension uses, and must then get a copy all the same.
    return this.#add(specifier, entry, isShipped ? "built-in:" : "", isShipped || isShared);
  }

  /** Returns the new entry's key. */
  #add(name: string, path: string, prefix: string, isShared: boolean): string {
    const key = `npm:${prefix}${relative(this.#folder, path).replaceAll(sep, "/")}`;
    this.#entries.set(key, { name, path });
    if (isShared) this.#sharedKeys.add(key);
    return key;
  }

  /** Rejects with esbuild's failure. */
  async bundle(): Promise<BundledPackages> {
    const entries = [...this.#entries].sort(([a], [b]) => (a < b ? -1 : 1));
    const copied = entries.map(([key]) => key).filter((key) => !isModuleKey(key) && !this.#sharedKeys.has(key));
    const { shared } = this.#rules;
    const linking = copied.length > 0 && shared !== undefined ? [this.#sharedPlugin()] : [];
    const loaders = entries.map(([key, { path }]) => `${JSON.stringify(key)}: () => require(${JSON.stringify(path)})`);
    const attempt = (plugins: Plugin[]) =>
      this.#rules.builder.build({
        ...AS_NODE,
        stdin: { contents: `module.exports = {${loaders.join()}};`, resolveDir: this.#folder },
        absWorkingDir: this.#folder,
        bundle: true,
        write: false,
        metafile: true,
        format: "cjs",
        supported: { "dynamic-import": false, hashbang: false },
        define: {
          "import.meta": JSON.stringify({ url: "file:///packages.js", dirname: "/", filename: "/packages.js" }),
        },
        // Clients name their errors and commands after their classes, which bundling would rename.
        keepNames: true,
        logLevel: "silent",
        legalComments: "none",
        tsconfigRaw: {},
        plugins: [this.#filesPlugin(), ...linking, ...plugins],
      });
    const { outputFiles, metafile } = await skippingMissing(attempt);
    // A shared package that only other packages import was found during the build, and needs a loader too.
    if (this.#entries.size > entries.length) return this.bundle();
    const inputs = Object.keys(metafile.inputs).filter((input) => !/^(?:<|addon:|shared:)/.test(input));
    const names = Object.fromEntries(entries.map(([key, { name }]) => [key, name]));
    return {
      bundle: {
        code: outputFiles[0]!.text.replace(NAMING, NAMING_IF_CHANGED),
        names,
        ...(this.#sendsHttp && { sendsHttp: true }),
        ...(shared !== undefined && { copied }),
      },
      files: inputs.map((input) => resolve(this.#folder, input)),
    };
  }

  /** Makes packages import a shared one by its key, so that all copies get the thread's instance. */
  #sharedPlugin(): Plugin {
    const setup: Plugin["setup"] = (plugin) => {
      plugin.onResolve({ filter: /^npm:/ }, ({ path }) => ({ path, external: true }));
      plugin.onResolve({ filter: STATELESS }, async ({ path, kind, resolveDir, pluginData }) => {
        if (kind !== "require-call" || pluginData !== undefined) return undefined;
        const found = await plugin.resolve(path, { kind, resolveDir, pluginData: {} });
        if (found.errors.length > 0) return undefined;
        return { path: this.#add(path, found.path, "table:", true), external: true };
      });
      const names = this.#rules.shared!.map((name) => name.replaceAll(".", "\\."));
      const filter = new RegExp(`^(?:${names.join("|")})(?:/|$)`);
      plugin.onResolve({ filter }, async ({ path, kind, resolveDir, importer }) => {
        const key = this.#isShared(path) ? await this.addPackage(path, importer, resolveDir) : null;
        if (key === null) return undefined;
        return kind === "require-call" ? { path: key, external: true } : { path: key, namespace: "shared" };
      });
      plugin.onLoad({ filter: /^/, namespace: "shared" }, ({ path }) => {
        const key = JSON.stringify(path);
        const main = 'all?.__esModule && "default" in all ? all.default : all';
        return { contents: `export * from ${key}; const all = require(${key}); export default ${main};` };
      });
    };
    return { name: "shared packages", setup };
  }

  #filesPlugin(): Plugin {
    const size = new CodeSize();
    const setup: Plugin["setup"] = (plugin) => {
      // An addon fails when it is loaded, because many packages try one and then fall back to JavaScript.
      plugin.onResolve({ filter: ADDON_LOADERS }, ({ path, importer }) => ({
        namespace: "addon",
        path: packageOf(importer) ?? packageOf(path) ?? path,
      }));
      plugin.onLoad({ filter: /^/, namespace: "addon" }, ({ path }) => ({
        contents: `${REFUSE_ADDON}(${JSON.stringify(path)});`,
      }));
      // The files are read here, because the limits of this process do not apply to esbuild's.
      plugin.onLoad({ filter: /^/, namespace: "file" }, ({ path }) => {
        const refusal = this.#rules.refusalOf?.(path) ?? null;
        if (refusal !== null) return { errors: [{ text: refusal }] };
        if (extname(path) === ".node") return { contents: `${REFUSE_ADDON}(${JSON.stringify(packageOf(path))});` };
        size.add(relative(".", path), statSync(path).size);
        return { contents: readFileSync(path), loader: "default" };
      });
    };
    return { name: "packages", setup };
  }
}
