// Translates file system error codes into readable reasons why a file cannot be read or written.

const REASONS: Readonly<Record<string, string>> = {
  EISDIR: "it is a folder",
  ENOTDIR: "a part of its path is not a folder",
  EROFS: "its disk is read-only",
  ENOSPC: "its disk is full",
  EDQUOT: "this user's disk quota is used up",
  EMFILE: "too many files are open",
};

export function fileReason(error: unknown, operation: "read" | "write"): string {
  const code = (error as NodeJS.ErrnoException | null)?.code ?? "";
  // Node reports a missing folder if a recursive mkdir fails on a read-only disk.
  if (code === "ENOENT" && (error as NodeJS.ErrnoException).syscall === "mkdir")
    return "the folder cannot be created there";
  if (code === "ENOENT") return operation === "read" ? "there is no such file" : "there is no such folder";
  if (code === "EACCES" || code === "EPERM") return `this user may not ${operation} it`;
  return REASONS[code] ?? (error instanceof Error ? error.message : String(error));
}
