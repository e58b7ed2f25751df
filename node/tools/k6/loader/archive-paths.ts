// Recognises k6's archives and maps paths into them, without loading the code that reads an archive.

import { posix } from "node:path";

/** Returns true for the first bytes of a tar file that begins with k6's metadata. */
export function isK6Archive(head: Uint8Array): boolean {
  const text = Buffer.from(head.subarray(0, 512)).toString("latin1");
  return /^(\.\/)?metadata\.json\0/.test(text);
}

/** Returns the absolute path that a file has in an archive. As in k6, the name of a user's home folder is hidden. */
export function archivedPath(path: string): string {
  return posix
    .resolve("/", path.replaceAll("\\", "/").replace(/^\/?([a-z]):/i, "/$1"))
    .replace(/^((?:\/[a-z])?\/(?:Users|home|Documents and Settings))\/[^/]+/i, "$1/nobody");
}
