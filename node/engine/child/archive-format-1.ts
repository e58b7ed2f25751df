// Unpacks the archives of release 0.10: a line of JSON with each name, size and mode, followed by the contents.
//
// Only a run that goes on during the upgrade from 0.10 has one, and none is stored. Delete this file in 0.12.

import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

/** This allows for the most files that a run may have, with long names. */
const MAX_INDEX_BYTES = 16 * 1024 * 1024;

/** `admit` throws for a file that must not be written. */
export async function unpackFormat1(
  content: AsyncIterable<Buffer>,
  folder: string,
  admit: (file: { name: unknown; size: number }) => void,
): Promise<void> {
  const pieces = content[Symbol.asyncIterator]();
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
  for (const [name, size, isExecutable] of JSON.parse(line.toString())) {
    admit({ name, size });
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), take(size), { mode: isExecutable ? 0o755 : 0o644 });
  }
}
