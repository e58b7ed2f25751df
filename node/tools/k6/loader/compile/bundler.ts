// Bundles a script and all that it imports into one module of plain JavaScript.

import { basename, dirname, join, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import type { BuildFailure, BuildOptions } from "esbuild";
import { isOverLimit } from "../../../../common/code-limits.ts";
import { PlacedError } from "../../../../common/diagnostic.ts";
import { LoadswarmError } from "../../../../common/errors.ts";
import { type PackageBundle, SCRIPT_MODULE } from "../../../../engine/javascript/package-bundle.ts";
import type { Builder } from "../../../../loader/cache/inputs.ts";
import { inOrderOfImports } from "./evaluation-order.ts";
import { isBuiltInFile } from "./extensions.ts";
import { Imports, RESOLUTION, type Repairs, type Sources } from "./imports.ts";
import { SHARED_GLOBALS } from "./jslib.ts";
import type { BundledModule } from "./transform.ts";

const COMMON = {
  bundle: true,
  write: false,
  ...RESOLUTION,
  legalComments: "none",
  logLevel: "silent",
  // Ignore tsconfig.json, as k6 does.
  tsconfigRaw: {},
} satisfies BuildOptions;

/** esbuild rewrites these features into simpler syntax, so that the rest of the compiler need not handle them. */
const LOWERED = {
  "optional-chain": false,
  "async-generator": false,
  "for-await": false,
  using: false,
  decorators: false,
};

/** esbuild emits this test. It is replaced, because k6 uses a CommonJS `exports.default` even without `__esModule`. */
const DEFAULT_EXPORT_TEST = "isNodeMode || !mod || !mod.__esModule ?";

/** With these features off, esbuild moves class fields into the constructor, where blocking calls can be compiled. */
const WITHOUT_FIELDS = Object.fromEntries(
  ["field", "private-field", "static-field", "private-static-field", "static-blocks"].map((name) => [
    `class-${name}`,
    false,
  ]),
);

type Bundled = BundledModule & {
  files: string[];
  manifests: string[];
  packages: PackageBundle | undefined;
  hasFetchOnlyPackage: boolean;
  /** The files of packages that are in the script's code, and in `packages` too. */
  doubled: string[];
};

export async function bundle(entry: string, sources: Sources, lowersFields = false): Promise<Bundled> {
  const repairs: Repairs = new Map();
  let hidesPatterns = false;
  /** The error to report is that of the script as it was written. */
  let written: unknown;
  for (;;) {
    const imports: Imports = new Imports(entry, sources, hidesPatterns, repairs);
    try {
      return await bundleWith(sources.builder, imports, entry, lowersFields);
    } catch (failure) {
      if (repairs.size === 0) written = failure;
      // For `require("./" + name)`, esbuild bundles every matching file, even non-modules. Retry with such calls hidden.
      if (imports.hasPatterns && !hidesPatterns) hidesPatterns = true;
      else if (!imports.repair((failure as Partial<BuildFailure>).errors ?? [])) explain(written);
    }
  }
}

async function bundleWith(builder: Builder, imports: Imports, entry: string, lowersFields: boolean): Promise<Bundled> {
  const folder = dirname(entry);
  const { outputFiles, metafile } = await builder.build({
    ...COMMON,
    entryPoints: [entry],
    absWorkingDir: folder,
    outfile: join(folder, "bundle.out.js"),
    format: "esm",
    supported: { ...LOWERED, ...(lowersFields && WITHOUT_FIELDS), hashbang: false },
    inject: imports.injected,
    treeShaking: false,
    ignoreAnnotations: true,
    // Keep symlinks. A Kubernetes ConfigMap links its files to a hidden folder, whose name must not appear in paths.
    preserveSymlinks: true,
    sourcemap: "external",
    sourcesContent: false,
    metafile: true,
    plugins: [{ name: imports.name, setup: imports.setup }],
  });
  const textOf = (extension: string): string => outputFiles.find(({ path }) => path.endsWith(extension))!.text;
  const map = JSON.parse(textOf(".map")) as { sources: string[] };
  map.sources = map.sources.map((source) => (source.startsWith("url:") ? source.slice(4) : unescapePath(source)));
  const shared = [...imports.libraries]
    .sort()
    .map(async ([key, file]) => [key, await bundleLibrary(builder, file)] as const);
  const usesPackages = !imports.nodeSide.isEmpty || imports.modules.has(SCRIPT_MODULE);
  const packages = usesPackages ? await imports.nodeSide.bundle() : undefined;
  const inputs = Object.keys(metafile.inputs).filter((input) => !/^(url|jslib):/.test(input));
  const isOfUser = (file: string): boolean =>
    !imports.texts.has(file) && !isBuiltInFile(file) && !imports.nodeSide.isShipped(file);
  return {
    code: inOrderOfImports(textOf(".js"), metafile, basename(entry))
      .replace(/^#!/, "//")
      .replace(DEFAULT_EXPORT_TEST, "!mod || mod.default === void 0 ?".padEnd(DEFAULT_EXPORT_TEST.length)),
    map: JSON.stringify(map),
    root: pathToFileURL(join(folder, sep)).href,
    modules: [...imports.modules].sort(),
    libraries: new Map(await Promise.all(shared)),
    packages: packages?.bundle,
    hasFetchOnlyPackage: imports.hasFetchOnlyPackage,
    doubled: (packages?.files ?? []).filter((file) => imports.nodeSide.stays(file)),
    files: [...inputs.map((input) => resolve(folder, input)), ...(packages?.files ?? [])].filter(isOfUser),
    manifests: [...imports.manifests].filter(isOfUser),
  };
}

function unescapePath(source: string): string {
  return source.replace(/(%[\dA-F]{2})+/gi, (escaped) => Buffer.from(escaped.replaceAll("%", ""), "hex").toString());
}

async function bundleLibrary({ build }: Builder, file: string): Promise<string> {
  const options = { entryPoints: [file], format: "iife" as const, globalName: "library", external: ["stream"] };
  const { outputFiles } = await build({ ...COMMON, ...options, inject: [SHARED_GLOBALS], minifyWhitespace: true });
  return `${outputFiles[0]!.text}return library;`;
}

function explain(failure: unknown): never {
  const [first] = (failure as Partial<BuildFailure>).errors ?? [];
  if (first === undefined) throw failure;
  const { location, text, detail } = first;
  if (isOverLimit(detail)) throw detail;
  const { code, hint } =
    detail instanceof LoadswarmError
      ? detail
      : { code: "SCRIPT_FAILED" as const, hint: "Correct the script, or add what it imports." };
  const reason = text.replace(/\.?$/, ".");
  if (location === null) throw new LoadswarmError(code, reason, hint);
  const place = { file: location.file.replace(/^url:/, ""), line: location.line, column: location.column + 1 };
  throw new PlacedError(code, place, reason, hint);
}
