// Translates file system error codes into readable reasons why a file cannot be read or written.

import { accessSync, constants } from "node:fs";
import { dirname } from "node:path";

const REASONS: Readonly<Record<string, string>> = {
  EISDIR: "it is a folder",
  ENOTDIR: "a part of its path is not a folder",
  EROFS: "its disk is read-only",
  ENOSPC: "its disk is full",
  EDQUOT: "this user's disk quota is used up",
  EMFILE: "too many files are open",
};

export function fileReason(error: unknown, operation: "read" | "write"): string {
  const { code = "", syscall, path = "." } = (error ?? {}) as NodeJS.ErrnoException;
  if (code === "ENOENT" && syscall === "mkdir") return mkdirReason(path);
  if (code === "ENOENT") return operation === "read" ? "there is no such file" : "there is no such folder";
  // Only the process that loads an upload reads a user's files under Node's permission model.
  if (code === "ERR_ACCESS_DENIED" && operation === "read") return "it was not uploaded";
  if (code === "EACCES" || code === "EPERM") return `this user may not ${operation} it`;
  return REASONS[code] ?? (error instanceof Error ? error.message : String(error));
}

/** Node reports a missing folder whenever a recursive mkdir fails, so this asks the nearest folder that exists. */
function mkdirReason(path: string): string {
  try {
    accessSync(path, constants.W_OK);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") return fileReason(error, "write");
    if (dirname(path) !== path) return mkdirReason(dirname(path));
  }
  return "the folder cannot be created there";
}
