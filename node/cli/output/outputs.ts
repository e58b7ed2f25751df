// Writes a run's summary as text, and optionally as JSON, JUnit XML or HTML to files or stdout.

import { closeSync, openSync, realpathSync, rmSync, statSync, writeFileSync } from "node:fs";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { junit } from "../../summary/junit.ts";
import { summaryText } from "../../summary/text.ts";
import { type Io, wantsColour } from "../io.ts";

/** Each option names the file to write. `-` means stdout, and null means that the format is not wanted. */
export interface OutputOptions {
  readonly json: string | null;
  readonly junit: string | null;
  readonly html: string | null;
}

const FORMATS = {
  json: (summary) => `${JSON.stringify(summary, null, 2)}\n`,
  junit,
  // The HTML renderer is imported on demand, so that it does not delay the start of a run.
  html: async (summary) => (await import("../../summary/page.ts")).summaryPage(summary),
} as const satisfies Record<keyof OutputOptions, (summary: Summary) => string | Promise<string>>;

/** Returns the requested formats, each with its file. */
function requested(options: OutputOptions): [format: keyof OutputOptions, file: string][] {
  const formats = Object.keys(FORMATS) as (keyof OutputOptions)[];
  return formats.flatMap((format) => (options[format] === null ? [] : [[format, options[format]]]));
}

/**
 * Returns the stream for human-readable text, which is stderr if stdout carries data.
 * @throws LoadswarmError USAGE if several outputs use stdout
 */
export function textStream(options: OutputOptions, io: Io): Io["stdout"] {
  const onStdout = requested(options).filter(([, file]) => file === "-").length;
  if (onStdout > 1) {
    throw new LoadswarmError("USAGE", "only one output can go to stdout", "Give the others a file name instead of -.");
  }
  return onStdout === 1 ? io.stderr : io.stdout;
}

/** Writes the text summary and then each requested format. @throws LoadswarmError OUTPUT_FAILED */
export async function writeOutputs(summary: Summary, options: OutputOptions, io: Io): Promise<void> {
  const text = textStream(options, io);
  text.write(summaryText(summary, wantsColour(text, io.env)));
  for (const [format, file] of requested(options)) write(format, file, await FORMATS[format](summary), io);
}

function write(format: string, file: string, content: string, io: Io): void {
  if (file === "-") {
    io.stdout.write(content);
    return;
  }
  try {
    writeFileSync(file, content);
  } catch (error) {
    throw failed(format, file, error);
  }
}

/** Checks that the output files are writable, before a run that may take hours. @throws LoadswarmError OUTPUT_FAILED */
export function checkOutputs(options: OutputOptions): void {
  for (const [format, file] of requested(options)) {
    if (file === "-") continue;
    try {
      const known = statSync(file, { throwIfNoEntry: false });
      // Opening and closing a pipe would signal end-of-file to its reader.
      if (known !== undefined && !known.isFile() && !known.isDirectory()) continue;
      closeSync(openSync(file, "a"));
      // If the path is a dangling symlink, the open created the link's target, so the target is what must be removed.
      if (known === undefined) rmSync(realpathSync(file));
    } catch (error) {
      throw failed(format, file, error);
    }
  }
}

function failed(format: string, file: string, cause: unknown): LoadswarmError {
  const hint = `Give another file; --${format} - prints to stdout instead.`;
  return new LoadswarmError("OUTPUT_FAILED", `cannot write ${file}: ${fileReason(cause, "write")}`, hint, cause);
}
