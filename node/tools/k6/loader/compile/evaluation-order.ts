// Makes a bundle evaluate its modules in the order of the imports. The bundler evaluates a CommonJS module only when it
// comes to the module that imports it, which is after that module's other imports.

import type { Metafile } from "esbuild";

/** Matches the start of a module that the bundler has wrapped in a function, with the names of both. */
const WRAPPER = /^var ([\w$]+) = (?:\/\* @__PURE__ \*\/ )?__(?:commonJS|esm)\d*\(\{\n\s*("(?:[^"\\]|\\.)*")\(/gm;

/** The calls go into the empty line before the comment that names a file, so the source map stays right. */
export function inOrderOfImports(code: string, { inputs }: Metafile, entry: string): string {
  const wrappers = new Map([...code.matchAll(WRAPPER)].map(([, name, file]) => [JSON.parse(file!) as string, name!]));
  if (wrappers.size === 0 || wrappers.has(entry)) return code;
  const seen = new Set<string>();
  /** These wrapped modules are due, and the bundler would evaluate them only at the start of their importer. */
  let due: { readonly name: string; readonly importer: string }[] = [];
  const visit = (file: string, importer: string): void => {
    if (seen.has(file)) return;
    seen.add(file);
    if (wrappers.has(file)) return void due.push({ name: wrappers.get(file)!, importer });
    for (const { path, kind, external } of inputs[file]?.imports ?? [])
      if (kind === "import-statement" && external !== true) visit(path, file);
    const at = code.lastIndexOf(`\n\n// ${file}\n`) + 1;
    if (at === 0) return;
    if (due.some((each) => each.importer !== file))
      code = code.slice(0, at) + due.map(({ name }) => `${name}();`).join("") + code.slice(at);
    due = [];
  };
  visit(entry, "");
  return code;
}
