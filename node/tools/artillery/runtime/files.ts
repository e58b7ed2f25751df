// Implements `fs` for a processor. It can only read the files that were sent with the run.

import { Readable } from "node:stream";
import { callbackify } from "node:util";
import { FILE_WRITES, isFileWrite } from "../../../engine/javascript/file-writes.ts";
import type { Misses } from "../../../engine/recording/misses.ts";
import type { Loose } from "./bundle.ts";
import type { PathModules } from "./paths.ts";

export interface Files {
  /** Receives what the test looks for in vain, and the folders that it lists. */
  readonly misses?: Misses;
  /** Returns the bytes of the file at an absolute path, or null if there is none. */
  read(path: string): Uint8Array | null;
  /** Returns the absolute paths of all files below `folder`. Extra paths are allowed, as the caller filters them out. */
  list(folder: string): readonly string[];
  /** Called before a write is refused. The processor may catch the error, but what it wanted to keep is lost anyway. */
  onRefusedWrite?(reason: string): void;
}

const UNAVAILABLE = [...FILE_WRITES, ..."chmod open rm rmdir unlink watch".split(" ")];

export function fsModule(files: Files, { path: { resolve, sep }, url }: PathModules): Loose {
  const pathOf = (given: unknown): string =>
    given instanceof URL ? resolve(url.fileURLToPath(given)) : resolve(String(given));
  const namesIn = (given: unknown): string[] => {
    const prefix = pathOf(given) + sep;
    const inside = files.list(pathOf(given)).filter((path) => path.startsWith(prefix));
    return [...new Set(inside.map((path) => path.slice(prefix.length).split(sep)[0]!))].sort();
  };
  const exists = (given: unknown): boolean => {
    const isFound = files.read(pathOf(given)) !== null || namesIn(given).length > 0;
    if (!isFound) files.misses?.noteFile(pathOf(given));
    return isFound;
  };
  const stat = (given: unknown): Loose => {
    const bytes = files.read(pathOf(given));
    if (!exists(given)) throw missing(pathOf(given));
    return { size: bytes?.length ?? 0, isFile: () => bytes !== null, isDirectory: () => bytes === null };
  };
  const readFile = (given: unknown, options?: Loose | string): Buffer | string => {
    const bytes = exists(given) ? files.read(pathOf(given)) : null;
    if (bytes === null) throw missing(pathOf(given));
    const encoding = typeof options === "string" ? options : options?.["encoding"];
    // All threads share the bytes, so the processor gets a copy.
    return encoding ? Buffer.from(bytes).toString(encoding) : Buffer.from(bytes);
  };
  const functions: Record<string, (given: unknown, options?: Loose | string) => unknown> = {
    readFile,
    stat,
    lstat: stat,
    access: (given) => void stat(given),
    readdir(given) {
      files.misses?.noteListing(`${pathOf(given)}${sep}*`);
      return stat(given) && namesIn(given);
    },
    ...Object.fromEntries(
      UNAVAILABLE.map((name) => [name, (_: unknown, flags: unknown) => refuse(files, name, flags)]),
    ),
  };
  const fs: Loose = {
    constants: { F_OK: 0, R_OK: 4 },
    promises: {},
    existsSync: exists,
    createReadStream(given: unknown, options?: Loose | string): Readable {
      const { start, end = Number.POSITIVE_INFINITY, encoding }: Loose = Object(options);
      const stream = Readable.from([(readFile(given) as Buffer).subarray(start, end + 1)], { objectMode: false });
      const text = typeof options === "string" ? options : encoding;
      // The `form-data` package reads these fields to compute the length of the file.
      return Object.assign(text ? stream.setEncoding(text) : stream, { path: pathOf(given), fd: null, start, end });
    },
  };
  for (const [name, sync] of Object.entries(functions)) {
    fs[`${name}Sync`] = sync;
    fs["promises"][name] = async (given: unknown, options?: Loose | string) => sync(given, options);
    fs[name] = UNAVAILABLE.includes(name) ? sync : callbackify(fs["promises"][name]);
  }
  return fs;
}

function missing(path: string): Error {
  const message = `ENOENT: no such file, open '${path}'; if it exists, send it with --include or config.includeFiles`;
  return Object.assign(new Error(message), { code: "ENOENT", path });
}

function refuse(files: Files, name: string, flags: unknown): never {
  const reason = `fs.${name} is not available to a processor, whose fs only reads the files of the run`;
  if (isFileWrite(name, flags)) files.onRefusedWrite?.(`${reason}; print what it would write with console.log`);
  throw new Error(reason);
}
