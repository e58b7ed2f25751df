// Reads the files that a script's init code opens. The init code runs in a sandbox and cannot read files itself.

import { realpathSync, statSync } from "node:fs";
import { isAbsolute, join, relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { LoadswarmError } from "../../../common/errors.ts";
import { fileReason } from "../../../common/file-errors.ts";
import { MAX_FILES_BYTES } from "../../../loader/files/blobs.ts";
import { readBoundedBytes } from "../../../loader/files/bounded-file.ts";
import { archivedPath } from "./archive-paths.ts";

export class OpenedFiles {
  /** Maps each path that the script passed to `open()` to the file's contents. */
  readonly contents = new Map<string, Uint8Array>();
  readonly paths: string[] = [];
  /** Set if the script was denied a file that k6 would have read. */
  refusal: LoadswarmError | null = null;
  readonly maxBytes: number;
  readonly #folder: string;
  readonly #isConfined: boolean;
  readonly #root: string | null;
  #sizeBytes = 0;

  /**
   * Relative paths start at `folder`. With `isConfined`, no file outside `folder` is read. For an unpacked archive, all
   * paths are resolved below `root`, and no file outside `root` is read.
   */
  constructor(folder: string, isConfined: boolean, root: string | null = null, maxBytes = MAX_FILES_BYTES) {
    this.maxBytes = maxBytes;
    this.#root = root;
    this.#folder = folder;
    this.#isConfined = isConfined && root === null;
  }

  open(given: string): Uint8Array {
    try {
      const named = given.startsWith("file://") ? fileURLToPath(given) : resolve(this.#folder, given);
      const path = this.#root === null ? named : join(this.#root, archivedPath(named));
      const bytes = this.#read(path, given);
      this.contents.set(given, bytes);
      this.paths.push(path);
      return bytes;
    } catch (error) {
      if (error instanceof LoadswarmError) throw (this.refusal = error);
      throw new Error(`The file ${given} cannot be opened, because ${fileReason(error, "read")}.`, { cause: error });
    }
  }

  #read(path: string, given: string): Uint8Array {
    if (this.#isConfined && isOutside(this.#folder, path)) {
      const hint = "A script that an agent publishes may open only files in its own folder.";
      throw new LoadswarmError("PLAN_UNREADABLE", `the script may not open ${given}`, hint);
    }
    const stats = statSync(path);
    if (!stats.isFile() && !stats.isDirectory())
      throw new LoadswarmError("PLAN_UNREADABLE", `${given} is a pipe or a device`, "Save its content in a file.");
    // The agent of a local run takes over this shared memory, so the process holds the file once.
    const bytes = readBoundedBytes(path, this.maxBytes - this.#sizeBytes);
    if (bytes === null) {
      const message = `with ${given}, the script opens more than ${Math.round(this.maxBytes / 2 ** 20)} MiB of files`;
      const hint = "Open fewer or smaller files, or give the command and the agents a higher --max-files-size.";
      throw new LoadswarmError("PLAN_TOO_LARGE", message, hint);
    }
    this.#sizeBytes += bytes.byteLength;
    return bytes;
  }
}

function isOutside(folder: string, path: string): boolean {
  try {
    const inside = relative(realpathSync(folder), realpathSync(path));
    return inside.split(sep)[0] === ".." || isAbsolute(inside);
  } catch (error) {
    // An upload is read under Node's permission model, in which later versions do not even resolve a path outside it.
    if ((error as NodeJS.ErrnoException).code === "ERR_ACCESS_DENIED") return true;
    throw error;
  }
}
