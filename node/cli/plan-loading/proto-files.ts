// Reads the .proto files that a plan names, with what they import.

import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import type { Root } from "protobufjs";
import { LoadswarmError } from "../../common/errors.ts";

const require = createRequire(import.meta.url);

/** `read`: the text of a file. `find`: where the file really is, null if there is none. */
export interface Files {
  read(file: string): string;
  find(file: string): string | null;
}

/**
 * All types and methods of the files. An import is looked for from the folder of the plan on, and from each folder above the file that has
 * it: compilers are told where to begin, plans are not.
 * @throws LoadswarmError PLAN_INVALID for a file that is none, an import that is nowhere, or types that do not fit together
 */
export function readProtos(paths: readonly string[], folder: string, files: Files): Root {
  const protobuf = require("protobufjs") as typeof import("protobufjs");
  const root = new protobuf.Root();
  const known = new Set<string>();
  const bundled = new Set<string>();
  const open = paths.map((path) => resolve(folder, path));
  for (let file = open.shift(); file !== undefined; file = open.shift()) {
    // One that is reached by two names is one; but what it imports lies beside the name.
    const real = files.find(file) ?? file;
    if (known.has(real)) continue;
    known.add(real);
    const imports = attempt(`${file} is no .proto file`, () => {
      const { imports = [], weakImports = [] } = protobuf.parse(files.read(file!), root);
      return [...imports, ...weakImports];
    });
    for (const name of imports) {
      const found = find(name, file, folder, files);
      if (found !== null) open.push(found);
      else if (!bundled.has(name)) addBundled(root, name, file, folder);
      bundled.add(name);
    }
  }
  attempt("the .proto files of the plan do not fit together", () => root.resolveAll());
  return root;
}

function attempt<T>(what: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    if (error instanceof LoadswarmError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw invalid(`${what}: ${reason}`, "Correct the file, or name another one under protos.", error);
  }
}

function invalid(message: string, hint: string, cause?: unknown): LoadswarmError {
  return new LoadswarmError("PLAN_INVALID", message, hint, cause);
}

/** Google's own, which come with every compiler. */
function addBundled(root: Root, name: string, from: string, folder: string): void {
  const protobuf = require("protobufjs") as typeof import("protobufjs");
  const common = name.startsWith("google/protobuf/") ? protobuf.common.get(name) : null;
  const json = common ?? lessCommon(name);
  if (json === null)
    throw invalid(
      `${from} imports ${name}, which is nowhere`,
      `It is looked for in ${folder}, beside the file, and in the folders above.`,
    );
  root.addJSON(json.nested!);
}

function lessCommon(name: string): { nested?: Record<string, never> } | null {
  if (!/^google\/protobuf\/\w+\.proto$/.test(name)) return null;
  try {
    return require(`protobufjs/${name.replace(/proto$/, "json")}`);
  } catch {
    return null;
  }
}

function find(imported: string, from: string, folder: string, files: Files): string | null {
  const places = [folder];
  for (let place = dirname(from); places.at(-1) !== place; place = dirname(place)) places.push(place);
  return places.map((place) => join(place, imported)).find((file) => files.find(file) !== null) ?? null;
}
