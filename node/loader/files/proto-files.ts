// Reads the .proto files that a plan lists, along with their imports.

import { dirname, join, normalize, resolve, sep } from "node:path";
import type { Root } from "protobufjs";
import { LoadswarmError } from "../../common/errors.ts";
import { parseSources, type Source } from "../../plan/protobuf/sources.ts";

/** `read` returns the text of a file. `find` returns the real path of a file, or null if it does not exist. */
export interface Files {
  read(file: string): string;
  find(file: string): string | null;
}

/**
 * Loads all types and methods of the files. An import is searched for in the import paths, in the plan's folder, in the
 * importing file's folder and each of its parents, and among the listed files.
 * @throws LoadswarmError PLAN_INVALID for a syntax error, a missing import or an unresolved type
 */
export function readProtos(
  paths: readonly string[],
  folder: string,
  files: Files,
  importPaths: readonly string[] = [],
): Root {
  const included = importPaths.map((path) => resolve(folder, path));
  const exists = (path: string): boolean => files.find(path) !== null;
  const absent = included.find((path) => !exists(path));
  if (absent !== undefined)
    throw invalid(`the import path ${absent} does not exist`, "The folders of importPaths are relative to the plan.");
  // A file's imports are resolved relative to the path as given, without following symbolic links.
  const sourceOf = (path: string): Source => ({
    path,
    identity: files.find(path) ?? path,
    read: () => files.read(path),
  });
  const listed = paths.map(
    (path) => [folder, ...included].map((place) => resolve(place, path)).find(exists) ?? resolve(folder, path),
  );
  return parseSources(listed.map(sourceOf), {
    find(name, from) {
      const places = [...included, folder, ...foldersAbove(from.path)];
      const found =
        places.map((place) => join(place, name)).find(exists) ??
        listed.find((path) => path.endsWith(sep + normalize(name)));
      return found === undefined ? null : sourceOf(found);
    },
    missing: (name, from) =>
      invalid(
        `${from.path} imports ${name}, which was not found`,
        `Imports are searched for in ${[...included, folder].join(", ")}, in the folder of the importing file, and in ` +
          "its parent folders. Name other folders with protos: { files: [...], importPaths: [...] }.",
      ),
    attempt,
  });
}

/** Returns true if every U+FFFD of a .proto file is in a comment. */
export function isOnlyInProtoComments(text: string): boolean {
  const stringOrComment = /("[^"\r\n]*"|'[^'\r\n]*')|\/\/.*|\/\*[^]*?(?:\*\/|$)/g;
  return !text.replace(stringOrComment, "$1").includes("\ufffd");
}

function attempt<T>(file: Source | null, act: () => T): T {
  try {
    return act();
  } catch (error) {
    if (error instanceof LoadswarmError) throw error;
    const what =
      file === null
        ? "the types in the plan's .proto files cannot be resolved"
        : `${file.path} is not a valid .proto file`;
    const reason = error instanceof Error ? error.message : String(error);
    throw invalid(`${what}: ${reason}`, "Correct the file, or list a different one under protos.", error);
  }
}

function invalid(message: string, hint: string, cause?: unknown): LoadswarmError {
  return new LoadswarmError("PLAN_INVALID", message, hint, cause);
}

/** Returns the parent folders of a file. A built-in .proto file has a relative path, and no parent folders. */
function foldersAbove(path: string): string[] {
  const folders: string[] = [];
  if (resolve(path) !== path) return folders;
  for (let place = dirname(path); folders.at(-1) !== place; place = dirname(place)) folders.push(place);
  return folders;
}
