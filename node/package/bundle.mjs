// Bundles the program into one file for each kind of process and thread. Loading hundreds of modules one by one takes
// most of the start-up time, and Node runs no TypeScript under node_modules anyway.
//
// A bundle behaves as the sources do: a module is evaluated when it is first imported or required, and
// `import.meta.url` names its source file, so that it finds the package's other files.
// `node bundle.mjs FOLDER [PACKAGE_URL]` prints the files that it read and wrote, or its error, as JSON.
// @ts-check

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { decodedMappings, TraceMap } from "@jridgewell/trace-mapping";
import { build } from "esbuild";
import { writeStubsAndCaches } from "./code-cache.mjs";

/** @import { Plugin } from "esbuild" */

const PACKAGE = fileURLToPath(new URL("../../", import.meta.url));
const IN_BUNDLE = fileURLToPath(new URL("in-bundle.mjs", import.meta.url));

/** Each of these files starts a process or thread, or is imported by a script's sandbox. Each gets its own bundle. */
export const ENTRY_POINTS = [
  "node/main.ts",
  "node/agent/plan-thread.ts",
  "node/client/kubernetes/tether.ts",
  "node/cli/debug/sandbox-job.ts",
  "node/tools/k6/command/summary-job.ts",
  "node/engine/browser/host/main.ts",
  "node/engine/sandbox/job-thread.ts",
  "node/engine/sandbox/main.ts",
  "node/engine/sandbox/start-spares.ts",
  "node/engine/threads/thread.mjs",
  "node/tools/artillery/loader/processor/init-job.ts",
  "node/tools/k6/loader/init-job.ts",
  "node/loader/upload/main.ts",
];

/**
 * The table of tools names every part of every tool, so each bundle that imports it would hold the whole program. These
 * entry points get only the parts whose paths match.
 * @type {Record<string, RegExp>}
 */
const TOOL_PARTS = {
  "node/main.ts": /^/,
  "node/loader/upload/main.ts": /\/(plan|loader)\//,
  "node/agent/plan-thread.ts": /\/plan\//,
  "node/cli/debug/sandbox-job.ts": /\/runtime\.ts$/,
  "node/engine/threads/thread.mjs": /\/runtime\.ts$/,
};

/**
 * These packages are bundled, because most runs load them and they read none of their own files at run time. All other
 * packages stay in node_modules.
 */
const BUNDLED_PACKAGES = new Set(["@jridgewell/trace-mapping", "acorn", "magic-string", "valibot", "yaml"]);

/**
 * These modules read their top-level constants for each byte of a response. esbuild turns such constants into
 * variables, which V8 does not inline in optimised code. Checking 17 kB of JSON would then take 20% longer.
 */
const MODULES_WITH_HOT_CONSTANTS = new Set(["node/bodies/html-tag.ts", "node/bodies/json-scanner.ts"]);

/**
 * libp2p has hundreds of modules, and loading them one by one takes a third of an agent's start-up time. They go into a
 * separate bundle, so that commands that do not use libp2p need not read them.
 */
const LIBP2P_PACKAGES = /^(libp2p$|@libp2p\/|@multiformats\/|datastore-core\/)/;
const LIBP2P_BUNDLE = "libp2p.cjs";

const STAND_IN = ".stand-in.cjs";

/** @satisfies {import("esbuild").BuildOptions} */
const BUILD_OPTIONS = {
  absWorkingDir: PACKAGE,
  bundle: true,
  platform: "node",
  // Node ignores the `module` field and the `module` export condition of package.json, so the bundler must too.
  mainFields: ["main"],
  conditions: [],
  legalComments: "none",
  logLevel: "silent",
  metafile: true,
  write: false,
};

/** @param {string} file */
const inPackage = (file) => relative(PACKAGE, file).replaceAll(sep, "/");

/** @param {string} entryPoint */
const bundleOf = (entryPoint) => `${entryPoint.replace(/^node\/|\.\w+$/g, "").replaceAll("/", "-")}.mjs`;

/**
 * Rewrites a module's uses of `import.meta` to work inside a bundle, without changing line numbers.
 * @param {string} file
 */
function relocated(file) {
  const name = JSON.stringify(inPackage(file));
  /** @type {(whole: string, path: string) => string} */
  const toBundle = (_whole, path) => {
    const entryPoint = inPackage(resolve(dirname(file), path));
    if (!ENTRY_POINTS.includes(entryPoint)) throw new Error(`${entryPoint} is missing from ENTRY_POINTS`);
    return `new URL("./${bundleOf(entryPoint)}", bundledUrl)`;
  };
  return readFileSync(file, "utf8")
    // Remove `createRequire`, because esbuild bundles only calls of the global `require`.
    .replace("const require = createRequire(import.meta.url);", "")
    .replaceAll("createRequire(import.meta.url)(", "require(")
    .replaceAll(/new URL\("([^"]+\.(?:ts|mjs))", import\.meta\.url\)/g, toBundle)
    .replaceAll("import.meta.url", `bundledSourceUrl(${name})`)
    .replaceAll("import.meta.dirname", `bundledSourceFolder(${name})`)
    .replaceAll("import.meta.resolve(", "bundledResolve(")
    .replaceAll("import.meta.main", "false")
    .replaceAll("import.meta.filename", "bundledStub")
    .replaceAll("import(moduleUrl)", "bundledImport(moduleUrl)");
}

/**
 * Wraps a module's body in a function, where esbuild keeps `const` as it is. Line numbers do not change.
 * @param {string} code
 */
function enclosed(code) {
  const names = Array.from(code.matchAll(/^export (?:const|function|class) (\w+)/gm), (match) => match[1]).join(", ");
  const imports = /^.*^import [^;]*;/ms.exec(code)?.[0] ?? "";
  const body = code.slice(imports.length).replace(/^export /gm, "");
  return `${imports}export const { ${names} } = (() => {${body}return { ${names} }; })();`;
}

/** @param {string} file */
const sourceOf = (file) =>
  MODULES_WITH_HOT_CONSTANTS.has(inPackage(file)) ? enclosed(relocated(file)) : relocated(file);

/** @param {string} file */
const isOwn = (file) => !/^\.\.|(^|\/)node_modules\//.test(inPackage(file));

/** @type {(parts: RegExp | undefined) => Plugin} */
const toolParts = (parts) => ({
  name: "tool parts",
  setup(bundler) {
    bundler.onResolve({ filter: /^\./ }, ({ path, importer, kind }) =>
      kind !== "import-statement" && /^node\/tools\/[^/]+\/row\.ts$/.test(inPackage(importer)) && !parts?.test(path)
        ? { path: "part", namespace: "absent" }
        : null,
    );
    bundler.onLoad({ filter: /^/, namespace: "absent" }, () => ({
      contents: 'throw new Error("this part of a tool is missing from TOOL_PARTS");',
    }));
  },
});

/** @type {Plugin} */
const program = {
  name: "program",
  setup(bundler) {
    // Stub out own-modules.ts. Its resolve hook only speeds up imports of sources, and would slow down package imports.
    bundler.onLoad({ filter: /own-modules\.ts$/ }, () => ({
      contents: "export function resolveOwnModulesDirectly() {}",
    }));
    bundler.onLoad({ filter: /\.(ts|mjs)$/, namespace: "file" }, ({ path }) =>
      isOwn(path) && path !== IN_BUNDLE
        ? { contents: sourceOf(path), loader: path.endsWith(".ts") ? "ts" : "js" }
        : null,
    );
    bundler.onResolve({ filter: /^[^./]/, namespace: "file" }, async ({ path, importer, kind, pluginData }) => {
      if (kind === "entry-point" || pluginData !== undefined) return null;
      if (isBuiltin(path)) return { path, namespace: kind === "import-statement" ? "builtin" : "required" };
      if (BUNDLED_PACKAGES.has(path) || !isOwn(importer)) return null;
      // Resolve the package to a file now. `require` can load an ESM-only package by path, but not by package name.
      const found = await bundler.resolve(path, { kind, resolveDir: PACKAGE, pluginData: {} });
      if (found.errors.length > 0) throw new Error(`the package ${path} is missing`);
      if (LIBP2P_PACKAGES.test(path)) return { path: `./${inPackage(found.path)}${STAND_IN}`, namespace: "libp2p" };
      // Append `STAND_IN`, or esbuild would treat the CommonJS stub of an `.mjs` file as an ES module.
      return { path: `./${inPackage(found.path)}${STAND_IN}`, namespace: "required" };
    });
    // Use `require`: an import would be hoisted to the top of the bundle and load code that most runs never use.
    bundler.onLoad({ filter: /^/, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = bundledRequire(${JSON.stringify(path.replace(STAND_IN, ""))});`,
    }));
    bundler.onLoad({ filter: /^/, namespace: "libp2p" }, ({ path }) => ({
      contents: `module.exports = bundledSibling("${LIBP2P_BUNDLE}")[${JSON.stringify(path.replace(STAND_IN, ""))}]();`,
    }));
    // Copy each export of a built-in module to a variable, which is faster to create and read than esbuild's getters.
    bundler.onLoad({ filter: /^/, namespace: "builtin" }, ({ path }) => {
      const names = Object.keys(process.getBuiltinModule(path) ?? {}).filter((name) => /^\w+$/.test(name));
      const reads = names.map((name) => `const _${name} = /* @__PURE__ */ Reflect.get(all, "${name}");`);
      const exports = ["all as default", ...names.map((name) => `_${name} as ${name}`)];
      return {
        contents: `const all = bundledRequire("${path}");\n${reads.join("\n")}\nexport { ${exports.join(", ")} };`,
      };
    });
  },
};

/**
 * Reduces a source map to the file and line of each line, which takes milliseconds to read instead of a fifth of a second.
 * @param {string} text
 * @param {string} folder
 */
function lineTable(text, folder) {
  const map = new TraceMap(text);
  const starts = decodedMappings(map).map((segments) => segments[0]);
  return JSON.stringify({
    sources: map.sources.map((source) => inPackage(resolve(folder, source ?? ""))),
    files: starts.map((start) => start?.[1] ?? -1),
    lines: starts.map((start) => (start?.[2] ?? 0) + 1),
  });
}

/**
 * @param {string} entryPoint
 * @param {string} folder
 * @param {string} packageUrl
 */
function buildOne(entryPoint, folder, packageUrl) {
  return build({
    ...BUILD_OPTIONS,
    entryPoints: [{ in: `./${entryPoint}`, out: bundleOf(entryPoint).replace(/\.mjs$/, "") }],
    outdir: folder,
    outExtension: { ".js": ".mjs" },
    format: "esm",
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    inject: [IN_BUNDLE],
    define: { BUNDLED_PACKAGE_URL: JSON.stringify(packageUrl), "import.meta.url": "bundledCodeUrl" },
    plugins: [toolParts(TOOL_PARTS[entryPoint]), program],
    sourcemap: "external",
    sourcesContent: false,
  });
}

/** This does what node/mesh/plain-xsalsa20.ts does for the sources. @type {Plugin} */
const plainXsalsa20 = {
  name: "plain xsalsa20",
  setup(bundler) {
    bundler.onLoad({ filter: /xsalsa20.index\.js$/ }, ({ path }) => ({
      contents: `var WebAssembly;${readFileSync(path, "utf8")}`,
    }));
  },
};

/**
 * Writes a bundle that has a function to load each of these files. Returns its path and one file of each package in it,
 * because npm replaces a package as a whole, and every start checks what is returned.
 * @param {string[]} files
 * @param {string} folder
 */
async function bundleLibp2p(files, folder) {
  if (files.length === 0) return [];
  const loaders = files.map((file) => `${JSON.stringify(file)}: () => require(${JSON.stringify(file)})`);
  const { outputFiles, metafile } = await build({
    ...BUILD_OPTIONS,
    stdin: { contents: `"use strict"; module.exports = { ${loaders.join(", ")} };`, resolveDir: PACKAGE },
    format: "cjs",
    plugins: [plainXsalsa20],
  });
  const written = resolve(folder, LIBP2P_BUNDLE);
  writeFileSync(written, inAscii(outputFiles[0]?.text ?? ""));
  const inputs = Object.keys(metafile.inputs).filter((input) => input !== "<stdin>");
  const byPackage = new Map(inputs.map((input) => [/.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input)?.[0], input]));
  return [written, ...Array.from(byPackage.values(), (input) => resolve(PACKAGE, input))];
}

/**
 * Writes the bundles into a folder. Returns the paths of all files that they consist of or were made from.
 * @param {string} folder
 * @param {string} packageUrl The bundles find the package here. It may be relative to them.
 */
export async function bundle(folder, packageUrl = new URL("../../", import.meta.url).href) {
  const builds = await Promise.all(ENTRY_POINTS.map((entryPoint) => buildOne(entryPoint, folder, packageUrl)));
  const outputFiles = builds.flatMap((each) => each.outputFiles);
  const inputs = new Set(builds.flatMap(({ metafile }) => Object.keys(metafile.inputs)));
  mkdirSync(folder, { recursive: true });
  /** @type {Map<string, string>} */
  const codes = new Map();
  const written = outputFiles.map(({ path, text }) => {
    const isMap = path.endsWith(".map");
    const file = path.replace(/mjs(\.map)?$/, isMap ? "code.mjs.lines" : "code.mjs");
    const content = isMap ? lineTable(text, folder) : asFunction(inAscii(text));
    if (!isMap) codes.set(path, content);
    writeFileSync(file, content);
    return file;
  });
  const read = [...inputs].filter((input) => !/^(required|builtin|absent):[^.]/.test(input));
  /** @param {string} input */
  const fileOf = (input) => input.replace(/^(required|libp2p):/, "").replace(STAND_IN, "");
  return [
    ...written,
    ...(await bundleLibp2p(read.filter((input) => input.startsWith("libp2p:")).map(fileOf), folder)),
    ...(await writeStubsAndCaches(folder, codes)),
    ...["package.json", ...read].map((input) => resolve(PACKAGE, fileOf(input))),
  ];
}

/**
 * Turns a bundle into one function, which stub.mjs calls, because V8 can cache the called functions of a script but not
 * of a module. Line numbers do not change. Only the module of a job has an export that is used.
 * @param {string} bundled
 */
function asFunction(bundled) {
  const exported = /^export \{[\w\s,]*\};\s*(?![^])/m.exec(bundled)?.[0] ?? "";
  const body = bundled.slice(0, bundled.length - exported.length).replace(/^#!.*/, "");
  const result = /^ +job,?$/m.test(exported) ? "{ job }" : "{}";
  return `export default (async function (bundledCodeUrl, bundledStub, bundledImport) { "use strict"; ${body}return ${result}; })`;
}

/**
 * Escapes the non-ASCII characters that esbuild leaves in regular expressions. One of them doubles the source's memory.
 * @param {string} code
 */
function inAscii(code) {
  return code.replace(/[\x80-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

if (import.meta.main) {
  const outcome = await bundle(resolve(process.argv[2] ?? "."), process.argv[3]).then(
    (files) => ({ files }),
    ({ message, errors, syscall }) => ({ message: errors?.[0]?.text ?? message, syscall }),
  );
  process.stdout.write(JSON.stringify(outcome));
}
