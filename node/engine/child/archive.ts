// Packs and unpacks the archives in which compiled packages travel.
//
// Such packages are large, so an archive is compressed, and neither side holds its unpacked content in memory. It begins
// with a line that has `ARCHIVE_MARK` and the number of the format. The rest is a tar file in Zstandard.

import { createReadStream, realpathSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { createZstdCompress, createZstdDecompress } from "node:zlib";
import type { TarSource } from "modern-tar/fs";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { isPackedName } from "../../plan/own-files.ts";
import { unpackFormat1 } from "./archive-format-1.ts";

/** An agent receives a file before the plan that names it, and knows by this that the file belongs on its disk. */
export const ARCHIVE_MARK = Buffer.from("loadswarm archive ");
const FIRST_LINE = `${ARCHIVE_MARK}2\n`;
/** Files are written in pieces of this size. Smaller ones would cost the agent more turns. */
const PIECE_BYTES = 256 * 1024;
/** The same files must give the same archive, or agents that have it already would get it again. */
const NO_OWNER_OR_TIME = { mtime: new Date(0), uid: 0, gid: 0 };

/** Each file is given by its path or its content. A link becomes a copy. @throws LoadswarmError PLAN_UNREADABLE */
export async function archiveOf(files: readonly (readonly [string, string | Uint8Array])[]): Promise<Uint8Array> {
  const { packTar } = await import("modern-tar/fs");
  try {
    const sources = files.map(([target, source]): TarSource => {
      if (typeof source !== "string")
        return { type: "content", target, content: source, mode: 0o644, ...NO_OWNER_OR_TIME };
      const mode = statSync(source).mode & 0o100 ? 0o755 : 0o644;
      return { type: "file", target, source: realpathSync(source), mode, ...NO_OWNER_OR_TIME };
    });
    return Buffer.concat([Buffer.from(FIRST_LINE), await pipeline(packTar(sources), createZstdCompress(), buffer)]);
  } catch (error) {
    const message = `cannot read ${(error as NodeJS.ErrnoException).path}: ${fileReason(error, "read")}`;
    throw new LoadswarmError("PLAN_UNREADABLE", message, "The agents lack it.", error);
  }
}

/** @throws Error if an archive is damaged, if they exceed the limits together, or if the disk is full */
export async function unpackArchives(paths: readonly string[], folder: string, signal: AbortSignal): Promise<void> {
  const room = { bytes: LIMITS.compiledBytes, files: LIMITS.packedFiles };
  // A hard link stands for the second name of a file, and the library keeps it within the folder.
  const admit = ({ name, size, type = "file" }: { name: unknown; size: number; type?: string }): true => {
    if (!isPackedName(name) || !Number.isInteger(size) || size < 0 || (type !== "file" && type !== "link"))
      throw new Error("an archive has an invalid name, size or kind of file");
    room.files--;
    room.bytes -= size;
    if (room.files >= 0 && room.bytes >= 0) return true;
    throw new Error(`they have more than ${LIMITS.compiledBytes / 2 ** 20} MiB or ${LIMITS.packedFiles} files`);
  };
  try {
    for (const path of paths) {
      const { unpackTar } = await import("modern-tar/fs");
      const isTar = (await text(createReadStream(path, { end: FIRST_LINE.length - 1 }))) === FIRST_LINE;
      const source = createReadStream(path, { start: FIRST_LINE.length });
      const pieces = createZstdDecompress({ chunkSize: PIECE_BYTES });
      if (isTar) await pipeline(source, pieces, unpackTar(folder, { strict: true, filter: admit }), { signal });
      else await pipeline(source, pieces, (content) => unpackFormat1(content, folder, admit), { signal });
    }
  } catch (cause) {
    const where = dirname(dirname(folder));
    throw new Error(`the compiled packages cannot be unpacked in ${where}: ${(cause as Error).message}`, { cause });
  }
}
