// Writes a file so that a reader sees either its old content or all of its new content, even if the disk fills up.

import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { basename, dirname, isAbsolute, join } from "node:path";

/** `checkWritable` writes this much to detect a full disk. A smaller file might fit in its inode and need no space. */
const PROBE_BYTES = 4096;

/**
 * These errors mean that a file cannot be replaced, although it may be writable. That happens if its folder is
 * read-only for this user, if another user owns the file, or if the single file is mounted into a container.
 */
const NOT_REPLACEABLE = new Set(["EACCES", "EPERM", "EROFS", "EBUSY", "EINVAL", "ENOTSUP"]);

export interface Destination {
  /** The path with symlinks resolved, so that replacing the file does not replace a link to it. */
  readonly path: string;
  /** The stats of the existing file, if there is one. */
  readonly stats: fs.BigIntStats | undefined;
  /** True for devices, pipes and descriptors such as /dev/fd/3. They are written in place, since a reader has them open. */
  readonly isStream: boolean;
}

/** Finds out what a file name refers to. Throws file system errors unchanged. */
export function destinationOf(file: string): Destination {
  // `statSync` throws if symlinks form a cycle, so the loop below always ends.
  const stats = fs.statSync(file, { bigint: true, throwIfNoEntry: false });
  if (stats !== undefined && !stats.isFile()) return { path: file, stats, isStream: true };
  for (let path = file; ;) {
    if (path === "" || path.endsWith("/")) throw Object.assign(new Error("not a file name"), { code: "EISDIR" });
    // Only the native function resolves `link/..` as the kernel does.
    const folder = fs.realpathSync.native(dirname(path));
    if (/^\/(proc\/.+|dev)\/fd$/.test(folder)) return { path: file, stats, isStream: true };
    path = join(folder, basename(path));
    if (!fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return { path, stats, isStream: false };
    const target = fs.readlinkSync(path);
    path = isAbsolute(target) ? target : `${folder}/${target}`;
  }
}

/** Tests whether the file can be written, and throws the file system's error if not. It leaves nothing changed. */
export function checkWritable({ path, stats, isStream }: Destination): void {
  // Only check a pipe's permissions, because opening and closing it would signal end-of-file to its reader.
  if (stats?.isFIFO()) return fs.accessSync(path, fs.constants.W_OK);
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = fs.constants;
  if (stats !== undefined || isStream) fs.closeSync(fs.openSync(path, O_WRONLY | O_NONBLOCK | O_NOCTTY));
  if (isStream) return;
  try {
    withTemporary(path, stats, randomBytes(PROBE_BYTES), () => undefined);
  } catch (error) {
    if (!mayWriteInPlace(stats, error)) throw error;
  }
}

/** Writes a temporary file and renames it, wherever the destination allows that. Throws file system errors unchanged. */
export function writeAtomically({ path, stats, isStream }: Destination, content: string): void {
  if (isStream) return fs.writeFileSync(path, content);
  try {
    withTemporary(path, stats, content, (temporary) => fs.renameSync(temporary, path));
  } catch (error) {
    if (!mayWriteInPlace(stats, error)) throw error;
    fs.writeFileSync(path, content);
  }
}

function mayWriteInPlace(stats: Destination["stats"], error: unknown): boolean {
  return stats !== undefined && NOT_REPLACEABLE.has((error as NodeJS.ErrnoException).code ?? "");
}

/** Writes a temporary file beside `path` with the owner and mode in `stats`, calls `use` with it, and cleans up. */
function withTemporary(
  path: string,
  stats: Destination["stats"],
  content: string | Uint8Array,
  use: (temporary: string) => void,
): void {
  // The temporary name does not include the file's name, which may already have the maximum length.
  const temporary = join(dirname(path), `.loadswarm-${randomBytes(6).toString("hex")}.tmp`);
  const descriptor = fs.openSync(temporary, "wx", stats === undefined ? 0o666 : 0o600);
  try {
    try {
      if (stats !== undefined) {
        fs.fchownSync(descriptor, Number(stats.uid), Number(stats.gid));
        fs.fchmodSync(descriptor, Number(stats.mode) & 0o777);
      }
      fs.writeFileSync(descriptor, content);
      // Without this, a crash of the machine could leave an empty file under the final name.
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
    use(temporary);
  } finally {
    fs.rmSync(temporary, { force: true });
  }
}
