// Implements `k6/experimental/fs`, which lets VUs read a file in chunks without each VU holding a copy.

import { win32 } from "node:path";

const SeekMode = { Start: 0, Current: 1, End: 2 } as const;

/** Returns the file's bytes from its current position on. All VUs share them, so never pass them to a script. */
export let unreadBytes: (file: File) => Uint8Array;

export class File {
  readonly path: string;
  readonly #bytes: Uint8Array;
  #position = 0;

  static {
    unreadBytes = (file) => file.#bytes.subarray(file.#position);
  }

  constructor(path: string, bytes: Uint8Array) {
    this.path = path;
    this.#bytes = bytes;
  }

  /** Resolves to the number of bytes that were read, or to null at the end of the file. */
  async read(into: unknown): Promise<number | null> {
    if (!(into instanceof Uint8Array)) throw new TypeError("read() takes a Uint8Array");
    if (this.#position === this.#bytes.length) return null;
    const part = this.#bytes.subarray(this.#position, this.#position + into.length);
    Uint8Array.prototype.set.call(into, part);
    this.#position += part.length;
    return part.length;
  }

  async seek(offset: number, whence: number): Promise<number> {
    // In k6, `SeekMode.End` is relative to the last byte, not to the position after it.
    const position = [0, this.#position, this.#bytes.length - 1][whence]! + offset;
    if (!Number.isInteger(position)) throw new TypeError("seek() takes a whole number and a SeekMode");
    if (position < 0 || position > this.#bytes.length) throw new TypeError("seek() cannot move outside the file");
    return (this.#position = position);
  }

  async stat(): Promise<{ name: string; size: number }> {
    // The script may come from Windows, whose rules accept both separators.
    return { name: win32.basename(this.path), size: this.#bytes.length };
  }
}

/** `read` returns the bytes of a file of the run. */
export function createFsModule(read: (path: string) => Uint8Array, isInit: () => boolean) {
  const open = async (given: unknown): Promise<File> => {
    const path = String(given ?? "");
    if (!isInit()) throw named("ForbiddenError", new Error("A file can be opened only in the init code."));
    if (path === "") throw new TypeError("open() takes the path of a file");
    try {
      return new File(path, read(path));
    } catch (error) {
      throw named("NotFoundError", error as Error);
    }
  };
  return { open, SeekMode: { ...SeekMode } };
}

/** Scripts tell the errors of this module apart by their names. */
function named(name: string, error: Error): Error {
  return Object.assign(error, { name });
}
