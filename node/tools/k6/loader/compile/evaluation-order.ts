// Makes a bundle evaluate its modules in import order. On its own, esbuild evaluates a CommonJS module or a package that
// needs Node just before its importer's body, and so after the importer's other imports.

import type { Metafile } from "esbuild";
import { MagicString } from "magic-string";
import { isModuleKey, isPackageKey } from "../../../../engine/javascript/package-bundle.ts";

/** Matches the start of a module that esbuild wrapped in a function. Captures the function's name and the file name. */
const WRAPPER = /^var ([\w$]+) = (?:\/\* @__PURE__ \*\/ )?__(?:commonJS|esm)\d*\(\{\n\s*("(?:[^"\\]|\\.)*")\(/gm;

/** Inserts a call of each wrapped module, in import order. The calls go on blank lines to keep the source map valid. */
export function inOrderOfImports(code: string, { inputs }: Metafile, entry: string): string {
  const wrappers = new Map([...code.matchAll(WRAPPER)].map(([, name, file]) => [JSON.parse(file!) as string, name!]));
  if (wrappers.has(entry)) return code;
  const starts = new Map(code.matchAll(/\n(?=\n\/\/ (.*)\n)/g).map((match) => [match[1]!, match.index + 1]));
  const changed = new MagicString(code);
  const seen = new Set<string>();
  /** The calls that load modules which should have run by now, but that esbuild would run only when their importer starts. */
  let due: { readonly call: string; readonly importer: string }[] = [];
  const visit = (file: string, importer: string): void => {
    if (seen.has(file)) return;
    seen.add(file);
    if (wrappers.has(file)) return void due.push({ call: `${wrappers.get(file)!}();`, importer });
    for (const { path, kind, external } of inputs[file]?.imports ?? []) {
      if (kind !== "import-statement") continue;
      if (external !== true) visit(path, file);
      else if (isPackageKey(path) && !isModuleKey(path))
        due.push({ call: `import ${JSON.stringify(path)};`, importer: file });
    }
    const at = starts.get(file);
    if (at === undefined) return;
    if (due.some((each) => each.importer !== file)) changed.appendRight(at, due.map(({ call }) => call).join(""));
    due = [];
  };
  visit(entry, "");
  return changed.toString();
}
