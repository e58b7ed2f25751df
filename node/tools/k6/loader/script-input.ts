// Gets the script from the command's argument, which may be a file, stdin, a URL or an archive.

import { LoadswarmError, usageError } from "../../../common/errors.ts";
import { fileReason } from "../../../common/file-errors.ts";
import { MAX_FILES_BYTES } from "../../../loader/files/blobs.ts";
import type { Input } from "../../../loader/files/input.ts";
import type { Origin } from "../../../loader/source.ts";
import type { K6Command } from "../flags.ts";
import { isK6Archive } from "./archive-paths.ts";
import type { LoadOptions } from "./load-script.ts";
import { moduleExporting } from "./remote-script.ts";

/** A script to load. Disposing of this object deletes the files of an unpacked archive. */
export interface ScriptInput extends Disposable {
  readonly file: string;
  readonly loadOptions: Pick<LoadOptions, "text" | "archive">;
}

/** @throws LoadswarmError PLAN_UNREADABLE, PLAN_TOO_LARGE, PLAN_INVALID */
export async function scriptIn(input: Input, type: K6Command["type"], origin: Origin = "user"): Promise<ScriptInput> {
  const plain = (file: string, text?: Uint8Array): ScriptInput => ({
    file,
    loadOptions: text === undefined ? {} : { text },
    [Symbol.dispose]() {},
  });
  if (input.url !== null) return plain("remote.js", moduleExporting(input.url));
  // Leave a script file to the compiler, which reads it and reports any read error.
  const isScript = (head: () => Uint8Array): boolean => type === "js" || (type === null && !isK6Archive(head()));
  if (input.isFile && isScript(() => input.head())) return plain(input.name);
  const bytes = bytesOf(input);
  if (isScript(() => bytes)) return plain("-", bytes);
  // Refuse an uploaded archive, because its files would bypass the checks that uploads get before compilation.
  if (origin === "upload") {
    const hint = "Upload the script with its files, or use `loadswarm k6 run ARCHIVE --to URL`.";
    throw usageError("an archive of k6 cannot be uploaded", hint);
  }
  const archive = await (await import("./archive.ts")).unpack(bytes, input.name === "-" ? "stdin" : input.name);
  return { file: input.name, loadOptions: { archive }, [Symbol.dispose]: () => archive.remove() };
}

function bytesOf(input: Input): Buffer {
  let bytes: Buffer | null;
  try {
    bytes = input.bytes(MAX_FILES_BYTES);
  } catch (error) {
    const message = `The script ${input.name} cannot be read, because ${fileReason(error, "read")}.`;
    throw new LoadswarmError("PLAN_UNREADABLE", message, "Check the path.", error);
  }
  if (bytes !== null) return bytes;
  const hint = `A script with its files may have ${MAX_FILES_BYTES / 2 ** 20} MiB. Give a large archive by its path.`;
  throw new LoadswarmError("PLAN_TOO_LARGE", `${input.name === "-" ? "stdin" : input.name} is too large`, hint);
}
