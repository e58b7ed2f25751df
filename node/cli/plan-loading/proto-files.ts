// Reads the .proto files that a plan lists, along with their imports.

import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import type { Root } from "protobufjs";
import { LoadswarmError } from "../../common/errors.ts";

const require = createRequire(import.meta.url);

/** `read` returns the text of a file. `find` returns the real path of a file, or null if it does not exist. */
export interface Files {
  read(file: string): string;
  find(file: string): string | null;
}

/**
 * Loads all types and methods of the files. Plans have no include path, so an import is searched for in the plan's
 * folder, then in the importing file's folder and each of its parents.
 * @throws LoadswarmError PLAN_INVALID for a syntax error, a missing import or an unresolved type
 */
export function readProtos(paths: readonly string[], folder: string, files: Files): Root {
  const protobuf = require("protobufjs") as typeof import("protobufjs");
  const root = new protobuf.Root();
  const known = new Set<string>();
  const bundled = new Set<string>();
  const open = paths.map((path) => resolve(folder, path));
  for (let file = open.shift(); file !== undefined; file = open.shift()) {
    // A file that is reachable by two paths is loaded once. Its imports are resolved from the path used, not the real
    // path.
    const real = files.find(file) ?? file;
    if (known.has(real)) continue;
    known.add(real);
    const imports = attempt(`${file} is not a valid .proto file`, () => {
      // The parser ends a comment only at a line feed.
      const { imports = [], weakImports = [] } = protobuf.parse(files.read(file!).replace(/\r\n?/g, "\n"), root);
      return [...imports, ...weakImports];
    });
    for (const name of imports) {
      const found = find(name, file, folder, files);
      if (found !== null) open.push(found);
      else if (!bundled.has(name)) addBundled(root, name, file, folder);
      bundled.add(name);
    }
  }
  attempt("the types in the plan's .proto files cannot be resolved", () => root.resolveAll());
  return root;
}

/** Returns true if every U+FFFD of a .proto file is in a comment. */
export function isOnlyInProtoComments(text: string): boolean {
  const stringOrComment = /("[^"\r\n]*"|'[^'\r\n]*')|\/\/.*|\/\*[^]*?(?:\*\/|$)/g;
  return !text.replace(stringOrComment, "$1").includes("\ufffd");
}

function attempt<T>(what: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    if (error instanceof LoadswarmError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw invalid(`${what}: ${reason}`, "Correct the file, or list a different one under protos.", error);
  }
}

function invalid(message: string, hint: string, cause?: unknown): LoadswarmError {
  return new LoadswarmError("PLAN_INVALID", message, hint, cause);
}

/** Adds one of Google's well-known .proto files, which every protobuf compiler bundles. Throws for any other name. */
function addBundled(root: Root, name: string, from: string, folder: string): void {
  const protobuf = require("protobufjs") as typeof import("protobufjs");
  const common = name.startsWith("google/protobuf/") ? protobuf.common.get(name) : null;
  const json = common ?? lessCommon(name);
  if (json === null)
    throw invalid(
      `${from} imports ${name}, which was not found`,
      `Imports are searched for in ${folder}, in the folder of the importing file, and in its parent folders.`,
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
