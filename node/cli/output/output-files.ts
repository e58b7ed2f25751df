// Checks a command's output files before the command starts. Later it writes them, continuing if one of them fails.

import { LoadswarmError, usageError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { Io } from "../../common/io.ts";
import { orElse } from "../../common/or-else.ts";
import { isSameFile, standardStream, statsOf } from "../../common/standard-stream.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { headOf } from "../../loader/files/bounded-file.ts";
import { checkWritable, type Destination, destinationOf, writeAtomically } from "./atomic-file.ts";
import { forPrograms } from "./guarded-stream.ts";

/** A swarm key or operator key file can be recognised from this many bytes at its start. */
const KEY_HEAD_BYTES = 512;
const KEY_HEAD = /^(\/key\/swarm\/psk\/|-----BEGIN [A-Z ]*PRIVATE KEY-----)/m;

export interface OutputFile {
  /** The option that requested the output, such as `--json`. */
  readonly flag: string;
  /** `-` means stdout. */
  readonly file: string;
  /** The value that makes `flag` print to stdout, if it is not `-`. */
  readonly toStdout?: string;
}

export interface Output extends OutputFile {
  render(): string | Promise<string>;
}

/** Keeps the outputs for which the user gave a file. */
export function wantedOutputs(outputs: readonly (Omit<Output, "file"> & { readonly file: string | null })[]): Output[] {
  return outputs.flatMap(({ file, ...output }) => (file === null ? [] : [{ ...output, file }]));
}

/**
 * Checks the outputs before work that may take hours. `inputs` are the files that the command reads, with `-` for stdin.
 * @throws LoadswarmError USAGE if an output cannot be written, or would overwrite an input, a key or another output
 */
export function checkFiles(outputs: readonly OutputFile[], inputs: readonly string[], io: Io): void {
  const earlier: (OutputFile & Destination)[] = [];
  for (const output of outputs) {
    if (standardStream(output.file, io) !== null) continue;
    try {
      const destination = destinationOf(output.file);
      const victim = overwritten(destination, inputs, earlier);
      if (victim !== null) {
        const message = `${output.flag} ${output.file} would overwrite ${victim}`;
        throw usageError(message, `Give ${output.flag} a file of its own.`);
      }
      checkWritable(destination);
      earlier.push({ ...output, ...destination });
    } catch (error) {
      if (error instanceof LoadswarmError) throw error;
      const hint = `Give another file; ${output.flag} ${output.toStdout ?? "-"} prints to stdout instead.`;
      throw usageError(cannotWrite(output.file, error), hint, error);
    }
  }
}

/** Returns a description of the file that writing would destroy, or null if writing is safe. */
function overwritten(
  { path, stats }: Destination,
  inputs: readonly string[],
  earlier: readonly (OutputFile & Destination)[],
): string | null {
  if (stats?.isCharacterDevice()) return null;
  const other = earlier.find((each) => each.path === path || isSameFile(each.stats, stats));
  if (other !== undefined) return `the output of ${other.flag} ${other.file}`;
  if (!stats?.isFile()) return null;
  const input = inputs.find((each) => isSameFile(stats, statsOf(each === "-" ? 0 : each)));
  if (input !== undefined) return `${input === "-" ? "the file on stdin" : input}, which this command reads`;
  // A lost key cannot be recovered, so protect key files even if this command does not use them.
  return isKey(path) ? "a key file" : null;
}

function isKey(path: string): boolean {
  // A file may be writable without being readable.
  return orElse(() => KEY_HEAD.test(decodeText(headOf(path, KEY_HEAD_BYTES))), false);
}

/**
 * Writes every output, and calls `printText` to print the text summary. Regular files come first, because a pipe may
 * block forever. If an output fails, `onFailures` is called and the regular files are written again, so that they can
 * mention the failure.
 * @throws LoadswarmError OUTPUT_FAILED, which names every output that failed
 */
export async function writeFiles(
  outputs: readonly Output[],
  printText: () => void,
  io: Io,
  onFailures?: (messages: readonly string[]) => void,
): Promise<void> {
  const failures: { file: string; message: string; cause: unknown }[] = [];
  const attempt = async (file: string, write: () => unknown): Promise<void> => {
    try {
      await write();
    } catch (cause) {
      failures.push({ file, message: cannotWrite(file, cause), cause });
    }
  };
  const streams = new Map<Output, (content: string) => unknown>();
  const writeOrdinary = async (): Promise<void> => {
    // A signal must not end the process between two files, or while a temporary file exists.
    const undo = io.onInterrupt(() => undefined);
    for (const output of outputs.filter(({ file }) => !failures.some((failure) => failure.file === file))) {
      await attempt(output.file, async () => {
        const stream = standardStream(output.file, io);
        if (stream !== null) return streams.set(output, (content) => forPrograms(stream).write(content));
        const destination = destinationOf(output.file);
        const write = (content: string): void => writeAtomically(destination, content);
        return destination.isStream ? streams.set(output, write) : write(await output.render());
      });
    }
    undo();
  };
  let told = 0;
  const tellFailures = async (): Promise<void> => {
    if (onFailures === undefined) return;
    while (told < failures.length) {
      told = failures.length;
      onFailures(failures.map(({ message }) => message));
      await writeOrdinary();
    }
  };
  await writeOrdinary();
  await tellFailures();
  await attempt("the text", printText);
  for (const [{ file, render }, write] of streams) await attempt(file, async () => write(await render()));
  await tellFailures();
  if (failures.length === 0) return;
  const message = failures.map((failure) => failure.message).join("; ");
  const hint = failures.length < outputs.length ? "The other outputs were written." : "Give another file.";
  throw new LoadswarmError("OUTPUT_FAILED", message, hint, failures[0]!.cause);
}

function cannotWrite(file: string, cause: unknown): string {
  return `cannot write ${file}: ${fileReason(cause, "write")}`;
}
