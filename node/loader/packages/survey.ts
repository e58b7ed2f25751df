// Finds out what an installed package needs, by bundling it without running it.

import { isBuiltin } from "node:module";
import { resolve } from "node:path";
import type { BuildFailure, BuildOptions, Plugin } from "esbuild";
import { SCRIPT_MODULE } from "../../engine/javascript/package-bundle.ts";
import type { Builder } from "../cache/inputs.ts";

/** How Node resolves imports. Unlike a bundler, it ignores the field and the condition `module`. */
export const AS_NODE = {
  platform: "node",
  mainFields: ["main", "module"],
  conditions: [],
} satisfies BuildOptions;

export interface Survey {
  /** The file that the import stands for. */
  readonly entry: string;
  readonly isRequirable: boolean;
  /** The absolute paths of all files that it loads. */
  readonly files: readonly string[];
  /** The modules of Node that those files load, without `node:`. */
  readonly modules: ReadonlySet<string>;
  /** True if one of these modules is named in an import statement, which cannot be skipped as a `require` can. */
  readonly importsModule: boolean;
  /** True if the package imports a module of k6 or `loadswarm/script`, and so is a part of the script. */
  readonly isOfScript: boolean;
  /** True if its code names a browser's interface to the network, or if its `browser` field has emptied a socket module. */
  readonly needsBrowser: boolean;
  /** True if its code reads the global `fetch`, and not a variable or a method of that name. */
  readonly usesFetch: boolean;
}

const NETWORK_MODULES: readonly string[] = ["dgram", "http", "http2", "https", "net", "tls"];
const BROWSER_NETWORK = /\b(?:WebSocket|XMLHttpRequest|EventSource|fetch)\b/;

/** The bundler knows which names are globals, so it is asked to put this in the place of `fetch`. */
const GLOBAL_FETCH = "__global.fetch";
const MARK_FETCH = Object.fromEntries(
  ["", "globalThis.", "global.", "self.", "window."].map((object) => [`${object}fetch`, GLOBAL_FETCH]),
);
const DESTRUCTURED_FETCH = /[{,]fetch\b[^{}]{0,200}\}=globalThis\b/;

export function sendsHttp({ modules, usesFetch }: Survey): boolean {
  return usesFetch || modules.values().some((name) => name.startsWith("http"));
}

export function opensSockets({ modules }: Survey): boolean {
  return NETWORK_MODULES.some((name) => modules.has(name));
}

/**
 * Returns null if the package cannot be bundled with these options. The packages in `skipped` are not looked at. Only
 * facts about the files leave this function, so it need not check whether the test may read them.
 */
export async function survey(
  { build }: Builder,
  specifier: string,
  folder: string,
  options: BuildOptions,
  skipped: readonly string[] = [],
): Promise<Survey | null> {
  const attempt = (contents: string, plugins: Plugin[]) =>
    build({
      ...options,
      stdin: { contents, resolveDir: folder },
      absWorkingDir: folder,
      bundle: true,
      write: false,
      metafile: true,
      format: "esm",
      logLevel: "silent",
      legalComments: "none",
      minifyWhitespace: true,
      define: MARK_FETCH,
      tsconfigRaw: {},
      loader: { ".node": "empty" },
      external: ["k6", "k6/*", SCRIPT_MODULE, "https://*", ...skipped],
      plugins: [...plugins, KEEP_MODULES],
    });
  const name = JSON.stringify(specifier);
  // A package with only ES modules may offer nothing to `require`.
  const result = await skippingMissing((plugins) => attempt(`require(${name})`, plugins))
    .catch(() => skippingMissing((plugins) => attempt(`export * as all from ${name}`, plugins)))
    .catch(() => null);
  if (result === null) return null;
  const { "<stdin>": start, ...inputs } = result.metafile!.inputs;
  const external = Object.values(inputs).flatMap(({ imports }) => imports.filter((each) => each.external));
  const builtIn = external.filter(({ path }) => isBuiltin(path));
  const paths = Object.keys(inputs);
  const { text } = result.outputFiles![0]!;
  return {
    entry: resolve(folder, start!.imports[0]!.path),
    isRequirable: start!.imports[0]!.kind === "require-call",
    files: paths.map((path) => resolve(folder, path)),
    modules: new Set(builtIn.map(({ path }) => path.replace(/^node:/, ""))),
    importsModule: builtIn.some(({ kind }) => kind === "import-statement"),
    isOfScript: external.some(({ path }) => /^k6(\/|$)/.test(path) || path === SCRIPT_MODULE),
    needsBrowser: NETWORK_MODULES.some((each) => paths.includes(`(disabled):${each}`)) || BROWSER_NETWORK.test(text),
    usesFetch: text.includes(GLOBAL_FETCH) || DESTRUCTURED_FETCH.test(text),
  };
}

/**
 * Surveys the file that Node gives to an import statement, where `required` is of the one for `require`. Returns null if they
 * are the same, or if that file cannot be required, as with a top-level `await`.
 */
export async function surveyOfImport(
  builder: Builder,
  specifier: string,
  folder: string,
  required: Survey,
): Promise<Survey | null> {
  const empty: Plugin = { name: "empty", setup: (plugin) => plugin.onLoad({ filter: /^/ }, () => ({ contents: "" })) };
  const stdin = { contents: `import ${JSON.stringify(specifier)}`, resolveDir: folder };
  const options = {
    ...AS_NODE,
    stdin,
    absWorkingDir: folder,
    bundle: true,
    write: false,
    metafile: true,
    plugins: [empty],
  };
  const result = await builder.build({ ...options, logLevel: "silent" }).catch(() => null);
  const path = result?.metafile?.inputs["<stdin>"]?.imports[0]?.path;
  if (path === undefined || resolve(folder, path) === required.entry) return null;
  const found = await survey(builder, resolve(folder, path), folder, AS_NODE);
  return found?.isRequirable === true ? found : null;
}

/** Leaves Node's modules as imports, also in a build for another platform, unless a package stands in for them. */
const KEEP_MODULES: Plugin = {
  name: "keep modules",
  setup(plugin) {
    if (plugin.initialOptions.platform === "node") return;
    plugin.onResolve({ filter: /^[a-z_:/\d]+$/ }, async ({ path, kind, resolveDir, pluginData }) => {
      if (!isBuiltin(path) || pluginData !== undefined) return undefined;
      const { errors } = await plugin.resolve(path, { kind, resolveDir, pluginData: {} });
      return errors.length > 0 ? { external: true } : undefined;
    });
  },
};

/**
 * Builds so that the `require` of a dependency that is not installed fails when it runs, as in Node. Clients require
 * optional drivers in that way.
 */
export async function skippingMissing<Result>(attempt: (plugins: Plugin[]) => Promise<Result>): Promise<Result> {
  try {
    return await attempt([]);
  } catch (failure) {
    // Asking about every import would take many seconds, so only the strings that errors point at are looked at.
    const names = ((failure as Partial<BuildFailure>).errors ?? []).flatMap(({ location }) => {
      const { lineText = "", column = 0, length = 0 } = location ?? {};
      return /^["'`]([\w@./-]+)["'`]$/.exec(Buffer.from(lineText).toString("utf8", column, column + length))?.[1] ?? [];
    });
    if (names.length === 0) throw failure;
    const setup: Plugin["setup"] = (plugin) => {
      const filter = new RegExp(`^(?:${names.join("|")})$`);
      plugin.onResolve({ filter }, async ({ path, kind, resolveDir, importer, pluginData }) => {
        if (pluginData !== undefined || importer.endsWith("<stdin>") || kind === "import-statement") return undefined;
        const { errors } = await plugin.resolve(path, { kind, resolveDir, pluginData: {} });
        return errors.length > 0 ? { external: true } : undefined;
      });
    };
    return attempt([{ name: "skip missing", setup }]);
  }
}
