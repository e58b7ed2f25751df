// Packs and unpacks the archives in which compiled packages travel.
//
// Such packages are large, so an archive is compressed, and neither side holds its unpacked content in memory. It begins
// with `ARCHIVE_MARK`. The rest is Zstandard: a line of JSON with each name, size and mode, followed by the contents.

import { createReadStream, statSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { createZstdCompress, createZstdDecompress } from "node:zlib";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { isPackedName } from "../../plan/own-files.ts";

/** An agent receives a file before the plan that names it, and knows by this that the file belongs on its disk. */
export const ARCHIVE_MARK = Buffer.from("loadswarm archive 1\n");
/** Files are read and written in pieces of this size. Smaller ones would cost the agent more turns. */
const PIECE_BYTES = 256 * 1024;
/** This allows for the most files that a run may have, with long names. */
const MAX_INDEX_BYTES = 16 * 1024 * 1024;

type Entry = readonly [name: string, sizeBytes: number, isExecutable: boolean];
type Room = { bytes: number; files: number };

/** Each file is given by its path or its content. A link becomes a copy. @throws LoadswarmError PLAN_UNREADABLE */
export async function archiveOf(files: readonly (readonly [string, string | Uint8Array])[]): Promise<Uint8Array> {
  async function* content(): AsyncGenerator<Uint8Array> {
    const index = files.map(([name, source]): Entry => {
      if (typeof source !== "string") return [name, source.length, false];
      const { size, mode } = statSync(source);
      return [name, size, (mode & 0o100) !== 0];
    });
    yield Buffer.from(`${JSON.stringify(index)}\n`);
    for (const [, source] of files)
      yield* typeof source === "string" ? createReadStream(source, { highWaterMark: PIECE_BYTES }) : [source];
  }
  try {
    return Buffer.concat([ARCHIVE_MARK, await pipeline(content, createZstdCompress(), buffer)]);
  } catch (error) {
    const message = `cannot read ${(error as NodeJS.ErrnoException).path}: ${fileReason(error, "read")}`;
    throw new LoadswarmError("PLAN_UNREADABLE", message, "The agents lack it.", error);
  }
}

/** @throws Error if an archive is damaged, if they exceed the limits together, or if the disk is full */
export async function unpackArchives(paths: readonly string[], folder: string, signal: AbortSignal): Promise<void> {
  const room = { bytes: LIMITS.compiledBytes, files: LIMITS.packedFiles };
  for (const path of paths) {
    const source = createReadStream(path, { start: ARCHIVE_MARK.length });
    const pieces = createZstdDecompress({ chunkSize: PIECE_BYTES });
    source.on("error", (error) => pieces.destroy(error)).pipe(pieces);
    try {
      await unpack(pieces[Symbol.asyncIterator](), folder, room, signal);
    } catch (cause) {
      const where = dirname(dirname(folder));
      throw new Error(`the compiled packages cannot be unpacked in ${where}: ${(cause as Error).message}`, { cause });
    } finally {
      source.destroy();
      pieces.destroy();
    }
  }
}

async function unpack(pieces: AsyncIterator<Buffer>, folder: string, room: Room, signal: AbortSignal): Promise<void> {
  let rest: Buffer = Buffer.alloc(0);
  const next = async (): Promise<Buffer> => {
    const { done, value } = await pieces.next();
    if (done) throw new Error("an archive ends too early");
    return value;
  };
  async function* take(sizeBytes: number): AsyncGenerator<Buffer> {
    for (let left = sizeBytes; left > 0;) {
      if (rest.length === 0) rest = await next();
      const piece = rest.subarray(0, left);
      rest = rest.subarray(piece.length);
      left -= piece.length;
      yield piece;
    }
  }
  while (!rest.includes("\n") && rest.length < MAX_INDEX_BYTES) rest = Buffer.concat([rest, await next()]);
  const line = rest.subarray(0, rest.indexOf("\n") + 1);
  rest = rest.subarray(line.length);
  const made = new Set<string>();
  for (const [name, sizeBytes, isExecutable] of indexOf(line.toString(), room)) {
    const path = join(folder, name);
    if (!made.has(dirname(path))) await mkdir(dirname(path), { recursive: true });
    made.add(dirname(path));
    await writeFile(path, take(sizeBytes), { mode: isExecutable ? 0o755 : 0o644, signal });
  }
}

function indexOf(line: string, room: Room): Entry[] {
  const index: unknown = JSON.parse(line);
  const isEntry = (entry: unknown): boolean =>
    Array.isArray(entry) && isPackedName(entry[0]) && Number.isInteger(entry[1]) && entry[1] >= 0;
  if (!Array.isArray(index) || !index.every(isEntry)) throw new Error("an archive has an invalid name or size");
  room.files -= index.length;
  room.bytes -= index.reduce((sum, [, sizeBytes]) => sum + sizeBytes, 0);
  if (room.files < 0 || room.bytes < 0)
    throw new Error(`they have more than ${LIMITS.compiledBytes / 2 ** 20} MiB or ${LIMITS.packedFiles} files`);
  return index;
}
